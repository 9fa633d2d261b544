package datadir

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"os"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
)

// RaiseMinRecovery prepares a primary that has crashed before the end of its first checkpoint for a start as a standby:
// it sets the minimum recovery point to the end of the WAL, and returns that LSN. It leaves all other data alone, and
// returns zero.
//
// A crashed primary's data files are consistent only at the end of its WAL. PostgreSQL replays that far first, and then
// sets the minimum recovery point there (SwitchIntoArchiveRecovery in xlog.c), but only if pg_control has none. A
// promotion leaves one, until a checkpoint ends some minutes later (CreateEndOfRecoveryRecord).
//
// Example: n2 changes a table at LSN 50, is promoted at LSN 100, drops the table at LSN 200, and crashes. As a standby,
// it takes its data for consistent at LSN 100. The table's pages are missing there, so every start ends with "WAL
// contains references to invalid pages". Without the drop, queries would see pages that are ahead of the replay.
//
// No program of PostgreSQL makes just this change. A crash recovery as a primary writes WAL that no other node has, and
// ignore_invalid_pages also hides real damage.
func (d *Dir) RaiseMinRecovery(ctx context.Context) (wal.LSN, error) {
	before, err := d.ReadFile(ControlFile, ControlSize)
	if err != nil || !controlImage(before).isOfCrashedPrimary() {
		return 0, err
	}
	c, err := d.Control(ctx)
	if err != nil || c.MinRecovery.IsZero() {
		return 0, err
	}
	if isBackup, err := d.BackupLabel(); err != nil || isBackup { // the label says where a backup is consistent
		return 0, err
	}
	end, err := d.flushTail(ctx, c)
	if err != nil || end <= c.MinRecovery.LSN {
		return 0, err
	}
	after, err := controlImage(before).withMinRecovery(c.MinRecovery, end)
	if err != nil {
		return 0, err
	}
	if err := d.replaceControl(before, after); err != nil {
		return 0, err
	}
	return end, nil
}

// flushTail returns the end of a crashed primary's WAL. The WAL is flushed before pg_control names that end, or a power
// loss could leave a standby that never becomes consistent.
func (d *Dir) flushTail(ctx context.Context, c ControlData) (end wal.LSN, err error) {
	if err := c.CheckSegmentSize(); err != nil {
		return 0, err
	}
	history, err := d.KnownHistory(c.MinRecovery.Timeline)
	if err != nil {
		return 0, err
	}
	err = d.AsUser(func() (err error) {
		end, err = d.walDir(history, c.Segment).FlushTail(ctx, c.MinRecovery.LSN)
		return err
	})
	return end, err
}

// errControlInUse means that somebody has started the server by hand.
var errControlInUse = errors.New("PostgreSQL was started meanwhile")

// replaceControl overwrites pg_control in place, as PostgreSQL does: that is atomic, and works on a full disk.
func (d *Dir) replaceControl(before, after controlImage) error {
	if running, err := d.processes.Processes(); err != nil || running.Running() {
		return cmp.Or(err, errControlInUse)
	}
	if now, err := d.ReadFile(ControlFile, ControlSize); err != nil || !bytes.Equal(now, before) {
		return cmp.Or(err, errControlInUse)
	}
	return d.AsUser(func() error {
		f, err := safefile.Open(d.Path(ControlFile), os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		_, err = f.Write(after)
		return errors.Join(err, f.Sync(), f.Close())
	})
}
