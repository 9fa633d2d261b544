package readiness

import (
	"context"
	"slices"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
)

// Needs are what the databases need of a node. The catalogs are the same on all nodes, so the local server can tell.
type Needs struct {
	Libraries map[string][]string // the databases, by library; an empty name stands for a role's sessions in all
	Providers []Provider          // of the collations by which a database or an index sorts

	Unsearched int // how many databases were not opened, and may need more
}

const databasesSQL = `
SELECT datname, CASE WHEN to_jsonb(d) ->> 'datlocprovider' <> 'c' THEN to_jsonb(d) ->> 'datlocprovider'
    WHEN datcollate !~* '` + bytewise + `' THEN 'c' END
FROM pg_database d WHERE datallowconn ORDER BY datname`

const usedSQL = `
SELECT probin, '' FROM pg_proc WHERE prolang = (SELECT oid FROM pg_language WHERE lanname = 'c')
UNION
SELECT '', collprovider::text FROM pg_collation
WHERE oid IN (SELECT unnest(indcollation::oid[]) FROM pg_index)
    AND (collprovider = 'i' OR collcollate !~* '` + bytewise + `')`

// mostSearched is how many databases ReadNeeds opens, so that its time does not grow with their number.
const mostSearched = 10

// ReadNeeds opens databases, so it is only for nodes that differ. It skips a database that the server refuses to open:
// that one is being dropped, or lacks its locale or a preloaded library, which the shared catalogs show.
func ReadNeeds(ctx context.Context, i *pg.Instance) (Needs, error) {
	needs := Needs{Libraries: map[string][]string{}}
	preloaded, err := rowsIn(ctx, i, "", preloadedSQL, 2)
	if err != nil {
		return needs, err
	}
	for _, r := range preloaded {
		needs.add(r[0], r[1], "")
	}
	databases, err := rowsIn(ctx, i, "", databasesSQL, 2)
	for n, database := range databases {
		needs.add(database[0], "", Provider(database[1]))
		if n >= mostSearched {
			needs.Unsearched++
			continue
		}
		used, err := rowsIn(ctx, i, database[0], usedSQL, 2)
		if err != nil && (!query.IsServerError(err) || query.IsTransient(err) || query.IsAuth(err)) {
			return needs, err
		}
		for _, r := range used {
			needs.add(database[0], r[0], Provider(r[1]))
		}
	}
	return needs, err
}

func (n *Needs) add(database, file string, provider Provider) {
	if name := libraryName(file); file != "" && !slices.Contains(n.Libraries[name], database) {
		n.Libraries[name] = append(n.Libraries[name], database)
	}
	if provider != "" && !slices.Contains(n.Providers, provider) {
		n.Providers = append(n.Providers, provider)
	}
}

// rowsIn runs one query in a database of the local server; in the usual one if the name is empty.
func rowsIn(ctx context.Context, i *pg.Instance, database, sql string, columns int) ([][]string, error) {
	conn, err := i.InDatabase(database).Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.Rows(ctx, sql, columns)
}
