package query

import (
	"context"
	"strconv"

	"pgsqlms/internal/pg/wal"
)

// ArchiveSlot is the slot by which a standby keeps the WAL that the archive lacks. No node's name begins with an
// underscore, so it is no member's.
const ArchiveSlot = wal.AgentSlotPrefix + "_archive"

// Archiving is how a server is set up to archive.
type Archiving struct {
	On         bool   // archive_mode is "on": it archives as a primary, but not as a standby
	HasCommand bool   // archive_command or archive_library is set
	Library    bool   // archive_library is set, which no other process can call
	HasSlot    bool   // it has ArchiveSlot
	Recycles   bool   // wal_recycle is on
	Segment    uint64 // the size of a segment in bytes
}

// Archives reports whether the server archives as a primary, and only then.
func (a Archiving) Archives() bool { return a.On && a.HasCommand }

const archivingSQL = `SELECT pg_catalog.current_setting('archive_mode') = 'on',
  pg_catalog.concat(pg_catalog.current_setting('archive_command', true),
    pg_catalog.current_setting('archive_library', true)) <> '',
  EXISTS (SELECT FROM pg_catalog.pg_replication_slots WHERE slot_name = '` + ArchiveSlot + `'),
  pg_catalog.pg_size_bytes(pg_catalog.current_setting('wal_segment_size')),
  pg_catalog.current_setting('archive_library', true) <> '',
  pg_catalog.current_setting('wal_recycle') = 'on'`

// Archiving queries how the server is set up to archive.
func (c *Conn) Archiving(ctx context.Context) (Archiving, error) {
	r, err := c.Single(ctx, archivingSQL, 6)
	if err != nil {
		return Archiving{}, err
	}
	segment, err := strconv.ParseUint(r.Text(3), 10, 64)
	return Archiving{
		On: r.Bool(0), HasCommand: r.Bool(1), HasSlot: r.Bool(2), Segment: segment, Library: r.Bool(4),
		Recycles: r.Bool(5),
	}, err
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
