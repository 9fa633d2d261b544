package datadir

import (
	"context"
	"errors"
	"slices"
	"time"

	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/pg/walfile"
	"pgsqlms/internal/sys/runner"
)

// localEndWait limits reading the WAL that was not replayed. A vote waits for it; a fast disk delivers several
// gigabytes in that time.
const localEndWait = 5 * time.Second

// shutdownEndWait limits reading one recently written segment, usually of 16 MB. If that is not enough, the instance
// reports the same position a little later, once it runs.
const shutdownEndWait = 500 * time.Millisecond

// LocalEnd reads pg_wal record by record beyond the known position, along the newest timeline that continues from what
// was replayed. It returns the end of the WAL and whether it got there. On a timeout, at a segment whose restore is
// unfinished, or for a version that package walfile does not know, it returns how far it got; if nothing can be read,
// the known position.
//
// After a restart PostgreSQL reports only what it has replayed, so a standby may have more WAL than it reports.
// pg_waldump cannot find the end: it reads one timeline, takes old records in recycled segments for new ones, and does
// not say where the last record ends. WAL that is only in an archive is not seen.
func (d *Dir) LocalEnd(ctx context.Context, known WALPosition, segmentBytes uint64) (end wal.Position, read bool) {
	end, err := d.localEndBy(ctx, walfile.Dir.End, known, segmentBytes)
	return end, errors.Is(err, walfile.ErrEnd)
}

// endReader is a method of walfile.Dir that reads to the end of the WAL.
type endReader func(walfile.Dir, context.Context, wal.LSN) (wal.Position, error)

// localEndBy is LocalEnd with the given reader. It returns why the reader has stopped.
func (d *Dir) localEndBy(
	ctx context.Context, reader endReader, known WALPosition, segmentBytes uint64,
) (wal.Position, error) {
	ctx, cancel := runner.WithTimeout(ctx, localEndWait)
	defer cancel()
	end := known.End
	if wal.SegmentSuffix(0, segmentBytes) == "" {
		return end, walfile.ErrNoBeginning
	}
	err := d.AsUser(func() error {
		found, err := reader(d.walDir(d.newestFrom(known.Replayed), segmentBytes), ctx, known.Replayed.LSN)
		if found.LSN > end.LSN {
			end = found
		}
		return err
	})
	return end, err
}

// ShutdownEnd returns the end of a cleanly shut down primary's WAL: the end of its shutdown checkpoint record in
// pg_wal. ok is false if that cannot be read.
func (d *Dir) ShutdownEnd(ctx context.Context, c ControlData) (end wal.Position, ok bool) {
	if c.State != StateShutDown || c.CheckSegmentSize() != nil {
		return wal.Position{}, false
	}
	ctx, cancel := context.WithTimeout(ctx, shutdownEndWait)
	defer cancel()
	err := d.AsUser(func() error {
		var err error
		end, err = d.walDir(wal.History{Timeline: c.Timeline}, c.Segment).End(ctx, c.Checkpoint)
		return err
	})
	return end, errors.Is(err, walfile.ErrEnd) && end.LSN > c.Checkpoint
}

// newestFrom returns the history of the newest timeline in pg_wal that goes on from p.
func (d *Dir) newestFrom(p wal.Position) wal.History {
	known, _ := d.historyFiles() // on an error, fall back to p's timeline
	for _, t := range slices.Backward(known) {
		if h, err := d.History(t); err == nil && h.Contains(p) {
			return h
		}
	}
	return wal.History{Timeline: p.Timeline}
}

// walDir returns the instance's pg_wal, to be read along history h.
func (d *Dir) walDir(h wal.History, segment uint64) walfile.Dir {
	major, _ := d.Version() // the pages tell the version, too
	return walfile.Dir{Path: d.Path("pg_wal"), Segment: segment, History: h, Major: major}
}
