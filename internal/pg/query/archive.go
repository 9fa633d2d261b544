package query

import (
	"context"
	"strconv"
)

const archivesSQL = `SELECT pg_catalog.current_setting('archive_mode') = 'on' AND pg_catalog.concat(
  pg_catalog.current_setting('archive_command', true), pg_catalog.current_setting('archive_library', true)) <> ''`

// Archives reports whether the server is configured to archive as a primary but not as a standby.
func (c *Conn) Archives(ctx context.Context) (bool, error) {
	r, err := c.Single(ctx, archivesSQL, 1)
	return r.Bool(0), err
}

// Archived counts the successes and failures of a server's archiver.
type Archived struct {
	Files, Failures int
	LastFailed      string // name of the file that failed last
}

// Archived queries pg_stat_archiver.
func (c *Conn) Archived(ctx context.Context) (a Archived, err error) {
	r, err := c.Single(ctx, "SELECT archived_count, failed_count, last_failed_wal FROM pg_catalog.pg_stat_archiver", 3)
	if err != nil {
		return a, err
	}
	a.LastFailed = r.Text(2)
	if a.Files, err = strconv.Atoi(r.Text(0)); err == nil {
		a.Failures, err = strconv.Atoi(r.Text(1))
	}
	return a, err
}
