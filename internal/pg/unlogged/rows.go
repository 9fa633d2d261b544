package unlogged

import (
	"context"
	"os"
	"path"
	"path/filepath"
	"slices"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
)

// A table's file grows with its first row, before any page is written. So a table with an empty file has no rows, and
// that can be seen without a lock, and from any database. One whose rows were deleted counts as filled until VACUUM
// has truncated it. Only a table has an empty init fork: that of an index or a sequence has a page.

// Files are a primary's unlogged relations, by their paths as pg_relation_filepath gives them. Nil means unknown.
type Files map[string]file

type file struct{ table, empty bool }

const filesSQL = `
WITH tablespaces(dir) AS (
	SELECT 'base' UNION ALL
	SELECT 'pg_tblspc/' || link || '/' || own
	FROM pg_catalog.pg_ls_dir('pg_tblspc', true, false) AS link,
	     pg_catalog.pg_ls_dir(CASE WHEN link ~ '^[0-9]+$' THEN 'pg_tblspc/' || link END, true, false) AS own
	WHERE own ~ ('^PG_' || pg_catalog.current_setting('server_version_num')::int / 10000 || '_'))
SELECT main, (pg_catalog.pg_stat_file(main || '_init', true)).size = 0, (pg_catalog.pg_stat_file(main, true)).size = 0
FROM (SELECT dir || '/' || db || '/' || pg_catalog.split_part(name, '_', 1)
	FROM tablespaces, pg_catalog.pg_ls_dir(dir, true, false) AS db,
	     pg_catalog.pg_ls_dir(CASE WHEN db ~ '^[0-9]+$' THEN dir || '/' || db END, true, false) AS name
	WHERE name ~ '^[0-9]+_init$') AS forks(main)`

// ReadFiles asks a primary. The role needs pg_ls_dir and pg_stat_file, as for pg_rewind. A standby has no rows, and
// gives nil.
func ReadFiles(ctx context.Context, conn *query.Conn) (Files, error) {
	if inRecovery, err := conn.InRecovery(ctx); err != nil || inRecovery {
		return nil, err
	}
	rows, err := conn.Rows(ctx, filesSQL, 3)
	if err != nil {
		return nil, err
	}
	files := Files{}
	for _, r := range rows {
		files[r[0]] = file{table: r[1] == "t", empty: r[2] == "t"}
	}
	return files, nil
}

// in returns the paths of the relations of the database with this OID.
func (f Files) in(oid string) (paths []string) {
	for name := range f {
		if path.Base(path.Dir(name)) == oid {
			paths = append(paths, name)
		}
	}
	return paths
}

// HaveRows reports whether an instance may have rows in unlogged tables, in place or kept for its promotion.
func HaveRows(ctx context.Context, i *pg.Instance) (filled bool, err error) {
	if kept, err := Look(i); err != nil || kept.Usable() {
		return true, err
	}
	found, err := scanInstance(ctx, i)
	if err != nil {
		return true, err
	}
	err = runner.AsUser(i.Config().User, func() error {
		filled = slices.ContainsFunc(found, database.hasRows)
		return nil
	})
	return filled, err
}

// hasRows reports whether a table's file is not known to be empty.
func (d database) hasRows() bool {
	return slices.ContainsFunc(d.files, func(name string) bool {
		if !isNumber(name) {
			return false
		}
		fresh, err := os.Lstat(filepath.Join(d.dir, name+initFork))
		main, unread := os.Lstat(filepath.Join(d.dir, name))
		return err != nil || unread != nil || fresh.Size() == 0 && main.Size() > 0
	})
}
