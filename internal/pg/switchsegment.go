package pg

import "context"

const switchSegmentSQL = "SELECT pg_catalog.pg_switch_wal()"

// SwitchSegment has a primary begin the next segment.
func (c *Conn) SwitchSegment(ctx context.Context) error {
	_, err := c.query(ctx, switchSegmentSQL)
	return err
}

// SwitchSegmentIfSynchronous does that where commits wait for standbys, and older segments are kept for them. Where nothing keeps
// them, the next checkpoint would remove the one that a standby still needs.
func (c *Conn) SwitchSegmentIfSynchronous(ctx context.Context) error {
	_, err := c.query(ctx, switchSegmentSQL+`
WHERE pg_catalog.current_setting('synchronous_standby_names') <> ''
  AND (COALESCE(pg_catalog.current_setting('wal_keep_size', true), pg_catalog.current_setting('wal_keep_segments', true)) <> '0'
       OR EXISTS (SELECT FROM pg_catalog.pg_replication_slots WHERE slot_type = 'physical' AND restart_lsn IS NOT NULL))`)
	return err
}
