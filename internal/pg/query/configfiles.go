package query

import (
	"context"
	"encoding/hex"
	"fmt"
	"path/filepath"
	"slices"

	"pgsqlms/internal/pg/datadir"
)

const (
	configurationFilesFunction = "pgsqlms.configuration_files()"

	// filesFunctionBodySQL is NULL if the function does not exist.
	filesFunctionBodySQL = `(SELECT prosrc FROM pg_catalog.pg_proc p ` +
		`JOIN pg_catalog.pg_namespace n ON n.oid = p.pronamespace
WHERE n.nspname = 'pgsqlms' AND p.proname = 'configuration_files' AND p.pronargs = 0)`

	// FilesFunctionSQL creates or updates the function by which ReplicationRole reads the configuration. An update
	// keeps its grants.
	FilesFunctionSQL = `CREATE OR REPLACE FUNCTION ` + configurationFilesFunction +
		` RETURNS TABLE (path text, content bytea)
  LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET jit = off ` +
		`AS $$` + configurationFilesSQL + `$$;
`

	// configurationFilesSQL needs a superuser. No view names a file that only includes others, or an @file, so the
	// query follows these references itself. It takes no path from its caller, who must not read other files.
	// pg_hba_file_rules has the column file_name since PostgreSQL 16.
	//
	// The LIMIT is for the planner, which otherwise expects 1.9 billion rows. PostgreSQL 19 sizes the hash table of a
	// recursive UNION by that estimate alone, at 32 GiB.
	configurationFilesSQL = `
  WITH RECURSIVE files (path, has_rules) AS (
    SELECT setting, name <> 'config_file' FROM pg_settings WHERE name IN ('config_file', 'hba_file', 'ident_file')
    UNION SELECT current_setting('data_directory') || '/postgresql.auto.conf', false
    UNION SELECT sourcefile, false FROM pg_file_settings
    UNION SELECT to_jsonb(r) ->> 'file_name', true FROM pg_hba_file_rules r
    UNION (SELECT named.path COLLATE "default", has_rules FROM files,
      encode(pg_read_binary_file(files.path, 0, 1048577, true), 'escape') AS body,
      LATERAL (` + referencesSQL + `) AS reference (directive, escaped),
      convert_from(decode(escaped, 'escape'), getdatabaseencoding()) AS target,
      LATERAL (` + absoluteSQL + `) AS absolute (path),
      LATERAL (
        SELECT absolute.path WHERE directive !~* 'include_dir'
        UNION ALL SELECT absolute.path || '/' || name
        FROM pg_ls_dir(CASE WHEN directive ~* 'include_dir' THEN absolute.path END, true, false) AS name
        WHERE CASE WHEN name ~ '^[^.].*[.]conf$' ` +
		`THEN NOT (pg_stat_file(absolute.path || '/' || name, true)).isdir END) AS named (path)
      LIMIT 10000))
  SELECT path, pg_read_binary_file(path, 0, 1048577, true) FROM (SELECT path FROM files
    UNION SELECT regexp_replace(current_setting('config_file'), '[^/]*$', '` + datadir.EnvironmentName + `')) AS f
  WHERE path IS NOT NULL `

	// referencesSQL finds the directives and @files in body. Among rules it matches comments and all other tokens too,
	// to skip them.
	referencesSQL = `
        SELECT m[1], coalesce(replace(m[2], $r$''$r$, $r$'$r$), m[3])
        FROM regexp_matches(body, $r$^[ \t]*(include(?:_if_exists|_dir)?)(?=[ \t='])[ \t=]*` +
		`(?:'((?:[^']|'')+)'|([^\s#'=]+))$r$, 'gin') AS m
        WHERE NOT has_rules
        UNION ALL SELECT m[1], replace(m[2], '"', '')
        FROM regexp_matches(regexp_replace(body, $r$\\\\\r?\n$r$, '', 'g'),
          $r$#.*|(^[ \t]*include(?:_if_exists|_dir)?[ \t]+|@|)((?:"[^"]*"|[^\s,"#])+)$r$, 'gn') AS m
        WHERE has_rules AND m[1] <> ''`

	// absoluteSQL turns target into an absolute path. Like AbsoluteConfigLocation, it removes ".." without following
	// links.
	absoluteSQL = `
        WITH RECURSIVE shortened (path) AS (
          SELECT CASE WHEN target LIKE '/%' THEN '' ELSE files.path || '/../' END || target || '/'
          UNION SELECT regexp_replace(path, '/([.]?|(?![.][.]?/)[^/]+/[.][.])/', '/') FROM shortened)
        SELECT rtrim(path, '/') FROM shortened ORDER BY length(path) LIMIT 1`

	// lowEstimateSQL does for the rest of a transaction what the LIMIT does, since the function that is stored in a
	// database may lack that.
	lowEstimateSQL = `SELECT pg_catalog.set_config(name, min_val, true) FROM pg_catalog.pg_settings WHERE name = ` +
		`'recursive_worktable_factor';`

	maxConfigurationFile = 1 << 20
)

// ConfigurationFiles returns the files from which the server reads its settings, access rules and environment, by
// path. They may hold passwords. It needs ReplicationRole or a superuser; see IsNoPrivilege.
func (c *Conn) ConfigurationFiles(ctx context.Context) (map[string]string, error) {
	r, err := c.Single(ctx, "SELECT "+filesFunctionBodySQL, 1)
	if err != nil {
		return nil, err
	}
	from := "(" + configurationFilesSQL + ")"
	if !r.null(0) {
		from = configurationFilesFunction
	}
	tables, err := c.Query(ctx, lowEstimateSQL+"SELECT path, pg_catalog.encode(content, 'hex') FROM "+from+
		" AS f (path, content) WHERE content IS NOT NULL")
	if err != nil {
		return nil, err
	}
	files := map[string]string{}
	for _, r := range tables[1] {
		content, err := hex.DecodeString(r.Text(1))
		if err != nil || len(content) > maxConfigurationFile {
			return nil,
				fmt.Errorf("%s: expected a configuration file of at most %d bytes", r.Text(0), maxConfigurationFile)
		}
		files[filepath.Clean(r.Text(0))] = string(content)
	}
	return files, nil
}

// ConfigurationErrors returns the places in the configuration files at which the next start would fail, as in
// "/etc/postgresql/15/main/pg_hba.conf:7". It leaves out the server's words, which may quote a password.
func (c *Conn) ConfigurationErrors(ctx context.Context) ([]string, error) {
	return c.column(ctx, `SELECT coalesce(to_jsonb(r) ->> 'file_name', current_setting('hba_file'))
	  || coalesce(':' || line_number, '')
FROM pg_catalog.pg_hba_file_rules r WHERE error IS NOT NULL`)
}

// Tablespaces returns the directories of the tablespaces that are outside the data directory.
func (c *Conn) Tablespaces(ctx context.Context) ([]string, error) {
	return c.column(ctx, "SELECT l FROM pg_catalog.pg_tablespace, pg_catalog.pg_tablespace_location(oid) l WHERE l "+
		"LIKE '/%' ORDER BY 1")
}

// SlotNames returns the names of the server's replication slots.
func (c *Conn) SlotNames(ctx context.Context) ([]string, error) {
	return c.column(ctx, "SELECT slot_name FROM pg_catalog.pg_replication_slots ORDER BY 1")
}

// SendersWithoutSlot counts the WAL senders that use no slot.
func (c *Conn) SendersWithoutSlot(ctx context.Context) (int, error) {
	pids, err := c.column(ctx, "SELECT pid FROM pg_catalog.pg_stat_replication "+
		"EXCEPT SELECT active_pid FROM pg_catalog.pg_replication_slots")
	return len(pids), err
}

// RolesWithMD5 returns the roles that can log in, and whose password is stored as an MD5 hash. It needs a superuser.
func (c *Conn) RolesWithMD5(ctx context.Context) ([]string, error) {
	return c.column(ctx,
		"SELECT rolname FROM pg_catalog.pg_authid WHERE rolcanlogin AND rolpassword LIKE 'md5%' ORDER BY 1")
}

// CurrentSetting returns the value of a setting that is in effect. It may hold a password, as primary_conninfo does.
func (c *Conn) CurrentSetting(ctx context.Context, name string) (string, error) {
	r, err := c.Single(ctx, "SELECT pg_catalog.current_setting("+Literal(name)+")", 1)
	return r.Text(0), err
}

// SettingsOfMainFile returns the values in effect that the server has read from postgresql.conf itself. They may hold
// passwords.
func (c *Conn) SettingsOfMainFile(ctx context.Context) (map[string]string, error) {
	rows, err := c.Rows(ctx, "SELECT name, setting FROM pg_catalog.pg_settings WHERE sourcefile = "+
		"pg_catalog.current_setting('config_file')", 2)
	values := map[string]string{}
	for _, r := range rows {
		values[r[0]] = r[1]
	}
	return values, err
}

// column returns the first column of a query's rows.
func (c *Conn) column(ctx context.Context, sql string) ([]string, error) {
	rows, err := c.Rows(ctx, sql, 1)
	return slices.Concat(rows...), err
}

// ReadFile returns at most so many bytes of a file in the data directory; none if it is missing.
func (c *Conn) ReadFile(ctx context.Context, path string, most int) ([]byte, error) {
	r, err := c.Single(ctx, fmt.Sprintf("SELECT pg_catalog.encode(pg_catalog.pg_read_binary_file(%s, 0, "+
		"LEAST(%d, (pg_catalog.pg_stat_file(%[1]s, true)).size), true), 'hex')", Literal(path), most), 1)
	if err != nil {
		return nil, err
	}
	return hex.DecodeString(r.Text(0))
}
