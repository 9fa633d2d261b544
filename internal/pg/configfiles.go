package pg

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
)

// ConfigurationFile is one of a server's configuration files.
type ConfigurationFile struct {
	Path    string
	Content string // may hold a password
}

const (
	configurationFilesFunction = "pgsqlms.configuration_files()"

	hasFilesFunctionSQL = `EXISTS (SELECT FROM pg_catalog.pg_proc p JOIN pg_catalog.pg_namespace n ON n.oid = p.pronamespace
WHERE n.nspname = 'pgsqlms' AND p.proname = 'configuration_files')`

	// configurationFilesSQL needs a superuser. pg_hba_file_rules has the column file_name since PostgreSQL 16.
	configurationFilesSQL = `  SELECT path, pg_read_binary_file(path, 0, 1048577, true) FROM (
    SELECT setting FROM pg_settings WHERE name IN ('config_file', 'hba_file', 'ident_file')
    UNION SELECT sourcefile FROM pg_file_settings
    UNION SELECT to_jsonb(r) ->> 'file_name' FROM pg_hba_file_rules r) f (path) WHERE path IS NOT NULL`

	maxConfigurationFile = 1 << 20
)

// ConfigurationFiles returns the files from which the server reads its settings and access rules. It needs ReplicationRole or
// a superuser; see IsNoPrivilege.
func (c *Conn) ConfigurationFiles(ctx context.Context) (files []ConfigurationFile, err error) {
	r, err := c.single(ctx, "SELECT "+hasFilesFunctionSQL, 1)
	if err != nil {
		return nil, err
	}
	from := "(" + configurationFilesSQL + ")"
	if r.bool(0) {
		from = configurationFilesFunction
	}
	tables, err := c.query(ctx, "SELECT path, pg_catalog.encode(content, 'hex') FROM "+from+" AS f (path, content) WHERE content IS NOT NULL ORDER BY 1")
	if err != nil {
		return nil, err
	}
	for _, r := range tables[0] {
		content, err := hex.DecodeString(r.text(1))
		if err != nil || len(content) > maxConfigurationFile {
			return nil, fmt.Errorf("%s: expected a configuration file of at most %d bytes", r.text(0), maxConfigurationFile)
		}
		files = append(files, ConfigurationFile{Path: r.text(0), Content: string(content)})
	}
	return files, nil
}

// ConfigurationErrors returns the places in the configuration files at which the next start would fail, as in
// "/etc/postgresql/15/main/pg_hba.conf:7". It leaves out the server's words, which may quote a password.
func (c *Conn) ConfigurationErrors(ctx context.Context) ([]string, error) {
	return c.column(ctx, `SELECT coalesce(to_jsonb(r) ->> 'file_name', current_setting('hba_file')) || coalesce(':' || line_number, '')
FROM pg_catalog.pg_hba_file_rules r WHERE error IS NOT NULL`)
}

// Tablespaces returns the directories of the tablespaces that are outside the data directory.
func (c *Conn) Tablespaces(ctx context.Context) ([]string, error) {
	return c.column(ctx, "SELECT l FROM pg_catalog.pg_tablespace, pg_catalog.pg_tablespace_location(oid) l WHERE l LIKE '/%' ORDER BY 1")
}

// SlotNames returns the names of the server's replication slots.
func (c *Conn) SlotNames(ctx context.Context) ([]string, error) {
	return c.column(ctx, "SELECT slot_name FROM pg_catalog.pg_replication_slots ORDER BY 1")
}

// CurrentSetting returns the value of a setting that is in effect. It may hold a password, as primary_conninfo does.
func (c *Conn) CurrentSetting(ctx context.Context, name string) (string, error) {
	r, err := c.single(ctx, "SELECT pg_catalog.current_setting("+Literal(name)+")", 1)
	return r.text(0), err
}

// column returns the first column of a query's rows.
func (c *Conn) column(ctx context.Context, sql string) ([]string, error) {
	rows, err := c.Rows(ctx, sql, 1)
	return slices.Concat(rows...), err
}
