package readiness

import (
	"context"
	"maps"
	"slices"

	"pgsqlms/internal/pg/query"
)

// Provider is the library that implements a collation, as in pg_collation.collprovider.
type Provider string

// The providers whose sort order depends on the node.
const (
	Libc Provider = "c"
	ICU  Provider = "i"
)

// Locales is what a node has of the locales that the databases use.
type Locales struct {
	Missing  map[string][]string `json:"missing,omitempty"`  // the databases that cannot be opened, by locale
	Versions map[Provider]string `json:"versions,omitempty"` // of the collations; that of Libc since PostgreSQL 13
}

// bytewise matches the locales that sort by code point, under every version.
const bytewise = `^(c|posix)([.]|$)`

const localesSQL = `
SELECT DISTINCT locale, datname FROM pg_database, unnest(ARRAY[datcollate::text, datctype::text]) AS locale
WHERE datallowconn AND locale NOT IN ('C', 'POSIX') ORDER BY datname`

// versionsSQL takes one collation of each provider, as they all share the library's version.
const versionsSQL = `
SELECT collprovider, pg_collation_actual_version(min(oid)) FROM pg_collation
WHERE collname = 'und-x-icu' OR collprovider = 'c' AND collcollate !~* '` + bytewise + `' GROUP BY collprovider`

// databaseVersionSQL is for a locale that was installed after initdb, and so has no row in pg_collation.
const databaseVersionSQL = `;
SELECT 'c', pg_database_collation_actual_version(oid) FROM pg_database WHERE datlocprovider = 'c'
    AND datcollate !~* '` + bytewise + `' LIMIT 1`

// databaseVersionMajor is the first version that has that function.
const databaseVersionMajor = 15

// ReadLocales asks a server of that major version, as any role. It has the session switch to each locale, which calls
// setlocale as a login to the database does. So the role needs no access to the databases.
func ReadLocales(ctx context.Context, conn *query.Conn, major int) (Locales, error) {
	l := Locales{Missing: map[string][]string{}, Versions: map[Provider]string{}}
	used, err := conn.Rows(ctx, localesSQL, 2)
	if err != nil {
		return l, err
	}
	for _, r := range used {
		l.Missing[r[0]] = append(l.Missing[r[0]], r[1])
	}
	for _, locale := range slices.Sorted(maps.Keys(l.Missing)) {
		if _, err := conn.Rows(ctx, "SELECT set_config('lc_numeric', "+query.Literal(locale)+", true)", 1); err == nil {
			delete(l.Missing, locale)
		} else if !query.IsInvalidValue(err) {
			return l, err
		}
	}
	sql := versionsSQL
	if major >= databaseVersionMajor {
		sql += databaseVersionSQL
	}
	versions, err := conn.Rows(ctx, sql, 2)
	for _, r := range versions {
		if r[1] != "" {
			l.Versions[Provider(r[0])] = r[1]
		}
	}
	return l, err
}
