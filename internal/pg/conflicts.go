package pg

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
	Active  bool   // it runs a query; else its transaction is open, and does nothing
	Since   time.Duration
}

// conflictsSQL finds those that hold a lock which replay waits for, or else all with a snapshot
// that is older than the wait: which of them sees rows that are to be removed, PostgreSQL does
// not tell. Session is what recovery conflicts call "conflicting queries" in the manual.
const conflictsSQL = `
WITH blocking AS (
	SELECT pg_catalog.unnest(pg_catalog.pg_blocking_pids(pid)) AS pid FROM pg_catalog.pg_stat_activity WHERE backend_type = 'startup')
SELECT pid, usename, application_name, pg_catalog.host(client_addr), state = 'active',
       extract(epoch FROM pg_catalog.clock_timestamp() - xact_start)
FROM pg_catalog.pg_stat_activity
WHERE backend_type = 'client backend' AND pid <> pg_catalog.pg_backend_pid()
  AND (pid IN (SELECT pid FROM blocking)
    OR NOT EXISTS (SELECT FROM blocking) AND backend_xmin IS NOT NULL
       AND pg_catalog.clock_timestamp() - xact_start > `

// Conflicts returns the sessions for which a standby's replay has waited that long.
func (c *Conn) Conflicts(ctx context.Context, waited time.Duration) ([]Session, error) {
	tables, err := c.query(ctx, conflictsSQL+strconv.FormatFloat(waited.Seconds(), 'f', 3, 64)+" * interval '1 second')")
	if err != nil || len(tables) != 1 {
		return nil, err
	}
	var all []Session
	for _, r := range tables[0] {
		s := Session{User: r.text(1), Name: r.text(2), Address: r.text(3), Active: r.bool(4)}
		if s.PID, err = strconv.Atoi(r.text(0)); err != nil {
			return nil, err
		}
		if d := duration(r, 5); d != nil {
			s.Since = *d
		}
		all = append(all, s)
	}
	return all, nil
}

// EndConflict cancels a session's query, or ends the session: an open transaction has nothing
// to cancel, and a query may be caught and go on.
func (c *Conn) EndConflict(ctx context.Context, s Session, session bool) error {
	function := "pg_cancel_backend"
	if session || !s.Active {
		function = "pg_terminate_backend"
	}
	_, err := c.query(ctx, "SELECT pg_catalog."+function+"("+strconv.Itoa(s.PID)+")")
	return err
}
