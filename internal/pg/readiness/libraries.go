package readiness

import (
	"context"
	"path"
	"slices"
	"strings"

	"pgsqlms/internal/pg/query"
)

// preloadedSQL lists the libraries that a database or a role loads at each login. The name of a role's database is
// empty.
const preloadedSQL = `
SELECT COALESCE(d.datname, '') AS datname, btrim(library, ' "') AS library
FROM pg_db_role_setting s LEFT JOIN pg_database d ON d.oid = s.setdatabase, unnest(s.setconfig) AS setting,
     unnest(string_to_array(substr(setting, strpos(setting, '=') + 1), ',')) AS library
WHERE split_part(setting, '=', 1) IN ('session_preload_libraries', 'local_preload_libraries')`

// installedSQL lists the files in the directories from which the server loads libraries, and the preloaded ones that
// lie elsewhere.
const installedSQL = `
SELECT file
FROM pg_config,
    unnest(string_to_array(current_setting('dynamic_library_path') || ':$libdir/plugins', ':') || '$libdir'::text)
      AS directory,
     pg_ls_dir(replace(NULLIF(directory, ''), '$libdir', setting), true, false) AS file
WHERE name = 'PKGLIBDIR' AND file LIKE '%.so'
UNION
SELECT library FROM (` + preloadedSQL + `) AS preloaded, unnest(ARRAY['', '.so']) AS suffix
WHERE CASE WHEN library LIKE '/%' THEN NOT (pg_stat_file(library || suffix, true)).isdir END`

// libraryName returns the name of a library without its directory and suffix.
func libraryName(file string) string { return strings.TrimSuffix(path.Base(file), ".so") }

// installedLibraries returns the sorted names of the libraries that the server can load.
func installedLibraries(ctx context.Context, conn *query.Conn) (names []string, err error) {
	found, err := conn.Rows(ctx, installedSQL, 1)
	for _, r := range found {
		names = append(names, libraryName(r[0]))
	}
	slices.Sort(names)
	return slices.Compact(names), err
}
