package query

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"
)

// Backlog describes the WAL files that wait for a server's archiver.
type Backlog struct {
	Off   bool // archive_mode is off
	Files int
	Since time.Duration // how long the oldest file has waited
	Fails bool          // archive_command fails or is empty, so a shutdown does not wait for it
	Empty bool          // it is empty, as when archiving is being turned off and the restart is pending

	Oldest string // the oldest waiting segment; empty if there is none
}

// backlogWait limits the query: PostgreSQL stats every waiting file, and there may be a million.
const backlogWait = 400 * time.Millisecond

// ErrArchiveFails is wrapped in the error for a backlog that could not be counted, if archive_command fails.
var ErrArchiveFails = errors.New("archive_command fails")

// archiverSQL asks whether archiving is on and failing. It needs no privileges, and its cost does not depend on the
// number of files.
const archiverSQL = `
SELECT pg_catalog.current_setting('archive_mode') <> 'off',
    last_failed_time > COALESCE(last_archived_time, '-infinity'),
       pg_catalog.concat(pg_catalog.current_setting('archive_command'),
         pg_catalog.current_setting('archive_library', true)) = ''
FROM pg_catalog.pg_stat_archiver`

const backlogSQL = `
SELECT pg_catalog.count(*), extract(epoch FROM pg_catalog.clock_timestamp() - pg_catalog.min(modification)),
       pg_catalog.left(pg_catalog.min(name COLLATE "C") FILTER (WHERE name ~ '^[0-9A-F]{24}[.]ready$'), 24)
FROM pg_catalog.pg_ls_archive_statusdir()
WHERE name LIKE '%.ready'`

// backlog queries a primary's archive backlog. On a timeout the connection may be closed.
func (c *Conn) backlog(ctx context.Context) (Backlog, error) {
	archiver, err := c.Single(ctx, archiverSQL, 3)
	if err != nil || !archiver.Bool(0) {
		return Backlog{Off: err == nil}, err
	}
	ctx, cancel := context.WithTimeout(ctx, backlogWait)
	defer cancel()
	var b Backlog
	r, err := c.Single(ctx, backlogSQL, 3)
	switch {
	case err == nil:
		b, err = readBacklog(r)
	case ctx.Err() != nil:
		err = fmt.Errorf("counting the files that wait takes more than %s, so they may be very many (%w)",
			backlogWait, ctx.Err())
	}
	b.Empty = archiver.Bool(2)
	if b.Fails = archiver.Bool(1) || b.Empty; err != nil && b.Fails {
		err = fmt.Errorf("%w; %w", ErrArchiveFails, err)
	}
	return b, err
}

func readBacklog(r Row) (Backlog, error) {
	files, err := strconv.Atoi(r.Text(0))
	since := duration(r, 1)
	if err != nil || files > 0 && since == nil {
		return Backlog{}, fmt.Errorf("the server has counted %q files that wait for %q seconds, expected two numbers",
			r.Text(0), r.Text(1))
	}
	b := Backlog{Files: files, Oldest: r.Text(2)}
	if since != nil {
		b.Since = *since
	}
	return b, nil
}
