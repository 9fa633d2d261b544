package query

import (
	"context"
	"strconv"

	"pgsqlms/internal/pg/wal"
)

// switchSegmentSQL makes no switch if its record of 24 bytes would just fill the segment. PostgreSQL then takes the
// record to end after the next segment's header, and its WAL writer panics (seen on 15.18). A restore point does not
// fit there, and so begins the next segment, too.
const switchSegmentSQL = `SELECT CASE WHEN is_safe THEN pg_catalog.pg_switch_wal()
  ELSE pg_catalog.pg_create_restore_point('pgsqlms') END
FROM (SELECT (pg_catalog.pg_current_wal_insert_lsn() - '0/0' + 24) %
  pg_catalog.pg_size_bytes(pg_catalog.current_setting('wal_segment_size')) <> 0 AS is_safe) AS place`

// SwitchSegment makes a primary switch to the next WAL segment.
func (c *Conn) SwitchSegment(ctx context.Context) error {
	_, err := c.Query(ctx, switchSegmentSQL)
	return err
}

// keepsSegments is the SQL condition that a primary retains older segments for its standbys.
const keepsSegments = `(COALESCE(pg_catalog.current_setting('wal_keep_size', true),
    pg_catalog.current_setting('wal_keep_segments', true)) <> '0'
       OR EXISTS (SELECT FROM pg_catalog.pg_replication_slots WHERE slot_type = 'physical'
         AND restart_lsn IS NOT NULL))`

// SwitchSegmentIfSynchronous switches the segment if commits wait for standbys and older segments are retained for
// them. Without retention, the next checkpoint would remove the segment that a standby still needs.
func (c *Conn) SwitchSegmentIfSynchronous(ctx context.Context) error {
	_, err := c.Query(ctx, switchSegmentSQL+`
WHERE pg_catalog.current_setting('synchronous_standby_names') <> ''
  AND `+keepsSegments)
	return err
}

// EndSegment makes an archiving primary switch away from the segment with an LSN, if it still writes to it.
// It does so only if standbys can get that segment afterwards, from the primary or the archive.
// restores means that there is a restore_command.
func (c *Conn) EndSegment(ctx context.Context, at wal.LSN, restores bool) error {
	// Before PostgreSQL 17, pg_walfile_name assigns a segment's first byte to the previous segment.
	_, err := c.Query(ctx, switchSegmentSQL+`
WHERE pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_insert_lsn()) =
    pg_catalog.pg_walfile_name(`+Literal((at+1).String())+`)
  AND (`+strconv.FormatBool(restores)+" OR "+keepsSegments+")")
	return err
}
