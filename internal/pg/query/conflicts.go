package query

import (
	"context"
	"strconv"
	"time"
)

// Session is a client's session that keeps a standby from replaying.
type Session struct {
	PID     int
	User    string
	Name    string // application_name
	Address string // empty for a Unix socket
	Active  bool   // it runs a query; otherwise it is idle in a transaction
	Since   time.Duration
}

const barrierSQL = `EXISTS (
	SELECT FROM pg_catalog.pg_stat_activity WHERE backend_type = 'startup' AND wait_event = 'ProcSignalBarrier')`

// WaitsAtBarrier reports whether the startup process waits until every other process has answered a signal. It does so
// to replay DROP DATABASE and, from PostgreSQL 19 on, at the end of each promotion. A process cannot answer while it
// waits for its client to read, or for archive_command.
func (c *Conn) WaitsAtBarrier(ctx context.Context) (bool, error) {
	r, err := c.Single(ctx, "SELECT "+barrierSQL, 1)
	return err == nil && r.Bool(0), err
}

// conflictsSQL finds the sessions that hold a lock that replay waits for, or else all sessions with a snapshot older
// than the wait: PostgreSQL does not show which of them sees the rows to be removed. The manual calls these
// "conflicting queries". At a barrier it finds the sessions whose clients do not read.
const conflictsSQL = `
WITH blocking AS (
	SELECT pg_catalog.unnest(pg_catalog.pg_blocking_pids(pid)) AS pid FROM pg_catalog.pg_stat_activity
	  WHERE backend_type = 'startup')
SELECT pid, usename, application_name, pg_catalog.host(client_addr), state = 'active',
       extract(epoch FROM pg_catalog.clock_timestamp() - xact_start)
FROM pg_catalog.pg_stat_activity
WHERE CASE WHEN ` + barrierSQL + ` THEN wait_event = 'ClientWrite'
ELSE backend_type = 'client backend' AND pid <> pg_catalog.pg_backend_pid()
  AND (pid IN (SELECT pid FROM blocking)
    OR NOT EXISTS (SELECT FROM blocking) AND backend_xmin IS NOT NULL
       AND pg_catalog.clock_timestamp() - xact_start > `

// Conflicts returns the sessions that have blocked a standby's replay for that long.
func (c *Conn) Conflicts(ctx context.Context, waited time.Duration) ([]Session, error) {
	tables, err := c.Query(ctx, conflictsSQL+strconv.FormatFloat(waited.Seconds(), 'f', 3, 64)+
		" * interval '1 second') END")
	if err != nil || len(tables) != 1 {
		return nil, err
	}
	var all []Session
	for _, r := range tables[0] {
		s := Session{User: r.Text(1), Name: r.Text(2), Address: r.Text(3), Active: r.Bool(4)}
		if s.PID, err = strconv.Atoi(r.Text(0)); err != nil {
			return nil, err
		}
		if d := duration(r, 5); d != nil {
			s.Since = *d
		}
		all = append(all, s)
	}
	return all, nil
}

// EndConflict cancels a session's query, or terminates the session: an idle transaction has nothing to cancel, and a
// query can catch the cancellation.
func (c *Conn) EndConflict(ctx context.Context, s Session, session bool) error {
	function := "pg_cancel_backend"
	if session || !s.Active {
		function = "pg_terminate_backend"
	}
	_, err := c.Query(ctx, "SELECT pg_catalog."+function+"("+strconv.Itoa(s.PID)+")")
	return err
}
