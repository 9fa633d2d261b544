package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/textparse"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/pg/walfile"
)

// RejoinControl holds the fields of pg_control that a rejoin needs. Its system identifier, segment size, checksums and
// minimum recovery point are always known.
type RejoinControl struct {
	ControlData
	Hints bool // wal_log_hints was on
}

// Clean reports whether the instance was shut down cleanly.
func (c RejoinControl) Clean() bool {
	return c.State == StateShutDown || c.State == StateShutDownRecovery
}

// NeedsRecovery reports whether pg_rewind needs a crash recovery of the data first. Until PostgreSQL 15 it takes their
// timeline from the last checkpoint, and cannot read the WAL of a later one. The recovery ends with a checkpoint there.
func (c RejoinControl) NeedsRecovery() bool { return !c.Clean() || c.MinRecovery.Timeline > c.Timeline }

// Rewindable reports whether the WAL records every changed page, as pg_rewind requires.
func (c RejoinControl) Rewindable() bool { return c.Hints || c.Checksums }

// ErrDamaged means that a file of the data is missing or has invalid contents. Any other read failure says nothing
// about the data: they may be intact on a disk that is slow, failing or not mounted.
var ErrDamaged = errors.New("the data are damaged")

// damage marks an error as ErrDamaged and keeps its message.
type damage struct{ error }

func (d damage) Is(target error) bool { return target == ErrDamaged }

func (d damage) Unwrap() error { return d.error }

// RejoinVersion is Version, but its error wraps ErrDamaged if PG_VERSION or the directory is missing or is not
// PostgreSQL's.
func (d *Dir) RejoinVersion() (int, error) {
	major, err := d.Version()
	if errors.Is(err, ErrDataDirMissing) || errors.Is(err, ErrVersionMissing) || errors.Is(err, ErrVersionGarbage) {
		err = damage{err}
	}
	return major, err
}

// ControlSize is the size of pg_control in bytes, from 12 to 19 (PG_CONTROL_FILE_SIZE in pg_control.h).
const ControlSize = 8192

// markControlDamage marks an error of Control as ErrDamaged if the file itself is bad and not merely unreadable.
// pg_controldata's exit code is the same for both.
func (d *Dir) markControlDamage(err error) error {
	if errors.Is(err, ErrControlCRC) {
		return damage{err}
	}
	if !errors.Is(err, ErrControlUnreadable) {
		return err
	}
	text, readErr := d.ReadFile(ControlFile, safefile.MaxSmall)
	if errors.Is(readErr, fs.ErrNotExist) || readErr == nil && len(text) != ControlSize {
		return damage{err}
	}
	return err
}

// RejoinControl runs pg_controldata as Control does. Its errors also wrap ErrDamaged if the file itself is bad.
func (d *Dir) RejoinControl(ctx context.Context) (RejoinControl, error) {
	basic, output, err := d.controlWithOutput(ctx)
	if err != nil {
		return RejoinControl{}, d.markControlDamage(err)
	}
	return parseRejoinControl(basic, output)
}

// parseRejoinControl adds wal_log_hints to basic, and requires the lines that are optional for ParseControlData.
func parseRejoinControl(basic ControlData, output string) (RejoinControl, error) {
	r := labelReader{values: textparse.Labelled(output)}
	r.text(labelSystem)
	c := RejoinControl{ControlData: basic, Hints: r.text(labelHints) == "on"}
	r.text(labelChecksums)
	if r.lsn(labelRecovery) != 0 {
		r.timeline(labelRecoveryTLI)
	}
	if c.Segment == 0 {
		r.fail(labelSegment, "expected a number")
	}
	if r.err != nil {
		return RejoinControl{}, fmt.Errorf("%w: %w", ErrControlUnreadable, r.err)
	}
	return c, nil
}

// StoppedEnd returns the replay position and the end of the WAL in pg_wal for a stopped instance. Its only error is a
// timeout, after which end is as far as it got.
func (d *Dir) StoppedEnd(ctx context.Context, c RejoinControl) (replayed, end wal.Position, err error) {
	end, err = d.localEndBy(ctx, walfile.Dir.End, WALPosition{Replayed: c.Replayed(), End: c.Replayed()}, c.Segment)
	if !errors.Is(err, context.DeadlineExceeded) {
		err = nil
	}
	return c.ReplayedBeforeStreaming(end), end, err
}

// HasCommit reports whether the WAL in pg_wal has a commit between an LSN and its end.
func (d *Dir) HasCommit(ctx context.Context, c ControlData, after wal.LSN, end wal.Position) (found bool, err error) {
	history, err := d.History(end.Timeline)
	if err := cmp.Or(err, c.CheckSegmentSize()); err != nil {
		return false, err
	}
	err = d.AsUser(func() error {
		found, err = d.walDir(history, c.Segment).HasCommit(ctx, after, end.LSN)
		return err
	})
	return found, err
}

// ReplayedBeforeStreaming returns the replay position of a stopped instance whose WAL ends at end. After a crash it
// will replay all of that WAL before anything else, so that counts as replayed.
func (c RejoinControl) ReplayedBeforeStreaming(end wal.Position) wal.Position {
	if c.State == StateShutDownRecovery {
		return c.Replayed()
	}
	return end
}
