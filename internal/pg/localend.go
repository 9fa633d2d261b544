package pg

import (
	"context"
	"errors"
	"slices"
	"time"

	"pgsqlms/internal/pg/walfile"
	"pgsqlms/internal/wal"
)

// localEndWait limits the reading of what was not replayed. A vote waits for it, and in that time some gigabytes are read where
// the disk is quick.
const localEndWait = 5 * time.Second

// shutdownEndWait limits the reading of one segment, of 16 MB mostly, which was written a moment ago. If it does not suffice
// the instance tells the same a little later, once it runs.
const shutdownEndWait = 500 * time.Millisecond

// localEnd returns the end of the WAL that pg_wal holds beyond what is known so far, read from there record by record, along
// the newest timeline that goes on from what was replayed, and whether it came to that end. Should the time not suffice it is
// how far that came; where nothing can be read, it is what was known before.
func (i *Instance) localEnd(ctx context.Context, known Standing, segmentBytes uint64) (end wal.Position, read bool) {
	ctx, cancel := context.WithTimeout(ctx, localEndWait)
	defer cancel()
	end = known.End
	if wal.SegmentSuffix(0, segmentBytes) == "" {
		return end, false
	}
	err := i.asUser(func() error {
		found, err := i.walDir(i.newestFrom(known.Replayed), segmentBytes).End(ctx, known.Replayed.LSN)
		if found.LSN > end.LSN {
			end = found
		}
		return err
	})
	return end, errors.Is(err, walfile.ErrEnd)
}

// ShutdownEnd returns where the WAL of a primary ends that was shut down: behind the record of its last checkpoint, as pg_wal
// has it. ok is false if that cannot be read.
func (i *Instance) ShutdownEnd(ctx context.Context, c ControlData) (end wal.Position, ok bool) {
	if c.State != StateShutDown || wal.SegmentSuffix(0, c.Segment) == "" {
		return wal.Position{}, false
	}
	ctx, cancel := context.WithTimeout(ctx, shutdownEndWait)
	defer cancel()
	err := i.asUser(func() error {
		var err error
		end, err = i.walDir(wal.History{Timeline: c.Timeline}, c.Segment).End(ctx, c.Checkpoint)
		return err
	})
	return end, errors.Is(err, walfile.ErrEnd) && end.LSN > c.Checkpoint
}

// newestFrom returns the history of the newest timeline in pg_wal that goes on from p.
func (i *Instance) newestFrom(p wal.Position) wal.History {
	known, _ := i.historyFiles() // without, p's own timeline it is
	for _, t := range slices.Backward(known) {
		if h, err := i.History(t); err == nil && h.Contains(p) {
			return h
		}
	}
	return wal.History{Timeline: p.Timeline}
}

// walDir returns the instance's pg_wal, to be read along history h.
func (i *Instance) walDir(h wal.History, segment uint64) walfile.Dir {
	return walfile.Dir{Path: i.path("pg_wal"), Segment: segment, History: h}
}
