package unlogged

import (
	"context"
	"slices"
	"sync"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
)

// MaxListed is how many relations a List names.
const MaxListed = 100

// connections is how many databases are asked at a time.
const connections = 4

// Relation is an unlogged table, or an unlogged sequence that belongs to no such table. The names may hold any
// character.
type Relation struct {
	Database, Schema, Name string
	Kind                   string // table or sequence
}

// List holds the unlogged relations of all databases.
type List struct {
	Count      int
	Relations  []Relation   // the first MaxListed, sorted
	Unanswered []Unanswered // the databases that may have more
}

// Unanswered is a database that could not be asked.
type Unanswered struct {
	Database string
	Cause    string
}

const (
	// A datconnlimit of -2 marks a database whose DROP was interrupted.
	databasesSQL = `SELECT oid, datname, datallowconn FROM pg_catalog.pg_database WHERE datconnlimit <> -2 ORDER BY ` +
		`datname`

	// The kind is empty for what is not listed: an index, a TOAST table, and a sequence of an unlogged table.
	relationsSQL = `
SELECT n.nspname, c.relname, CASE WHEN c.relkind = 'r' THEN 'table' WHEN c.relkind = 'S' AND NOT EXISTS (
	SELECT FROM pg_catalog.pg_depend d JOIN pg_catalog.pg_class t ON t.oid = d.refobjid
	WHERE d.classid = c.tableoid AND d.objid = c.oid AND d.refclassid = t.tableoid AND t.relpersistence = 'u'
	  AND t.relkind = 'r') THEN 'sequence' ELSE '' END, pg_catalog.pg_relation_filepath(c.oid)
FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
WHERE c.relpersistence = 'u' ORDER BY 1, 2`
)

// ListLocal lists the relations by the catalogs of this node's instance, which may be a standby. It leaves out the
// tables that files shows as empty. It connects only to the databases that have an init fork, so without unlogged
// relations it opens no connection.
//
// A plan asks this instance rather than the primary, whose pg_hba.conf may open only one database to this node.
func ListLocal(ctx context.Context, i *pg.Instance, files Files) (List, error) {
	connect := func(name string) (*query.Conn, error) {
		return i.InDatabase(name).Connect(ctx)
	}
	if files != nil {
		return files.list(ctx, connect)
	}
	found, err := scanInstance(ctx, i)
	if err != nil || len(found) == 0 {
		return List{}, err
	}
	return list(ctx, connect, nil, func(oid, _ string, _ bool) bool {
		return slices.ContainsFunc(found, func(d database) bool { return d.oid() == oid })
	})
}

// ListAt is ListLocal for another server. Without files, it asks each database but the closed template0.
func ListAt(ctx context.Context, i *pg.Instance, at pg.Conninfo, files Files) (List, error) {
	connect := func(name string) (*query.Conn, error) {
		return i.InDatabase(name).ConnectRemote(ctx, at)
	}
	if files != nil {
		return files.list(ctx, connect)
	}
	return list(ctx, connect, nil, func(_, name string, open bool) bool { return open || name != "template0" })
}

// list asks the databases that have files.
func (f Files) list(ctx context.Context, connect connector) (List, error) {
	if len(f) == 0 {
		return List{}, nil
	}
	return list(ctx, connect, f, func(oid, _ string, _ bool) bool { return len(f.in(oid)) > 0 })
}

// connector opens a connection to a database; to the usual one if the name is empty.
type connector func(database string) (*query.Conn, error)

func (connect connector) rows(ctx context.Context, database, sql string, columns int) ([][]string, error) {
	conn, err := connect(database)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.Rows(ctx, sql, columns)
}

func list(
	ctx context.Context, connect connector, files Files, wanted func(oid, name string, open bool) bool,
) (all List, err error) {
	databases, err := connect.rows(ctx, "", databasesSQL, 3)
	if err != nil {
		return List{}, err
	}
	databases = slices.DeleteFunc(databases, func(d []string) bool { return !wanted(d[0], d[1], d[2] == "t") })
	lists, turns := make([]List, len(databases)), make(chan struct{}, connections)
	var asked sync.WaitGroup
	for n, d := range databases {
		turns <- struct{}{}
		asked.Go(func() {
			defer func() { <-turns }()
			lists[n] = listDatabase(ctx, connect, files, d[0], d[1])
		})
	}
	asked.Wait()
	for _, one := range lists {
		all.Count += one.Count
		all.Relations = append(all.Relations, one.Relations[:min(len(one.Relations), MaxListed-len(all.Relations))]...)
		all.Unanswered = append(all.Unanswered, one.Unanswered...)
	}
	return all, nil
}

func listDatabase(ctx context.Context, connect connector, files Files, oid, name string) (l List) {
	rows, err := connect.rows(ctx, name, relationsSQL, 4)
	if err != nil {
		return List{Unanswered: []Unanswered{{name, runner.FirstLine(err.Error())}}}
	}
	named := map[string]bool{}
	for _, r := range rows {
		if named[r[3]] = true; r[2] != "" && !files[r[3]].empty {
			l.Relations = append(l.Relations, Relation{Database: name, Schema: r[0], Name: r[1], Kind: r[2]})
		}
	}
	l.Count = len(l.Relations)
	unseen := func(path string) bool { return files[path].table && !files[path].empty && !named[path] }
	if slices.ContainsFunc(files.in(oid), unseen) {
		l.Unanswered = []Unanswered{{name, "a table with rows is not committed yet, or not replayed on this node"}}
	}
	return l
}
