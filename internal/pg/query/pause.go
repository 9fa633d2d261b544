package query

import "context"

// IsReplayPaused reports whether the server is in recovery, and has paused that.
func (c *Conn) IsReplayPaused(ctx context.Context) (bool, error) {
	rows, err := c.Rows(ctx, "SELECT 1 WHERE CASE WHEN pg_catalog.pg_is_in_recovery() THEN pg_catalog.pg_is_wal_replay_paused() END", 1)
	return len(rows) > 0, err
}

// ResumeReplaySQL ends a pause. At the recovery target, that ends the recovery.
const ResumeReplaySQL = "SELECT pg_catalog.pg_wal_replay_resume()"
