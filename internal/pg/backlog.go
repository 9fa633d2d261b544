package pg

import (
	"context"
	"strconv"
	"time"
)

// Backlog is what the archiver of a server has not got away yet.
type Backlog struct {
	Files int
	Since time.Duration // for which the first of them has waited
	Fails bool          // archive_command fails, so that a shutdown does not wait for it

	Oldest string // the first segment among them; empty without any
}

// backlogWait bounds the question: where a million files wait, PostgreSQL looks at each.
const backlogWait = 400 * time.Millisecond

const backlogSQL = `
SELECT pg_catalog.count(*), extract(epoch FROM pg_catalog.clock_timestamp() - pg_catalog.min(modification)),
       (SELECT last_failed_time > COALESCE(last_archived_time, '-infinity') FROM pg_catalog.pg_stat_archiver),
       pg_catalog.left(pg_catalog.min(name COLLATE "C") FILTER (WHERE name ~ '^[0-9A-F]{24}[.]ready$'), 24)
FROM pg_catalog.pg_ls_archive_statusdir()
WHERE name LIKE '%.ready' AND pg_catalog.current_setting('archive_mode') <> 'off'`

// backlog asks a primary for it; nil where the role may not know it, or that takes too long. Then the connection may be closed.
func (c *Conn) backlog(ctx context.Context) *Backlog {
	ctx, cancel := context.WithTimeout(ctx, backlogWait)
	defer cancel()
	r, err := c.single(ctx, backlogSQL, 4)
	if err != nil {
		return nil
	}
	b := Backlog{Fails: r.bool(2), Oldest: r.text(3)}
	b.Files, _ = strconv.Atoi(r.text(0))
	if since := duration(r, 1); since != nil {
		b.Since = *since
	}
	return &b
}
