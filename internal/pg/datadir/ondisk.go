package datadir

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/pg/walfile"
)

// WALPositionOnDisk returns the WAL position of an instance that is down or cannot be queried, from pg_control and by
// reading pg_wal to its end. WAL that a crashed server had not replayed counts. Replayed is what the data files are
// known to contain. If LocalEnd does not get to the end, Read is false and End is as far as it got.
//
// A running standby keeps receiving WAL unless its receiver was halted.
func (d *Dir) WALPositionOnDisk(ctx context.Context) (WALPosition, error) {
	c, err := d.Control(ctx)
	if err != nil {
		return WALPosition{}, err
	}
	return d.WALPositionOf(ctx, c)
}

// WALPositionOf reads pg_wal from the position in pg_control. A base backup has the pg_control of its source server,
// but its WAL is read the same way.
func (d *Dir) WALPositionOf(ctx context.Context, c ControlData) (WALPosition, error) {
	if err := c.CheckSegmentSize(); err != nil {
		return WALPosition{}, err
	}
	s := WALPosition{System: c.SystemIdentifier, End: c.Replayed(), Replayed: c.Replayed()}
	s.End, s.Read = d.LocalEnd(ctx, s, c.Segment)
	_, s.Unreplayed = d.copiedBeyond(s.Replayed.LSN) // only SQL could show that it is replayed
	if s.End.LSN == c.Checkpoint {                   // nothing could be read, but the checkpoint record itself exists
		s.End.LSN++
	}
	return s, nil
}

// EndAfter returns how far the local WAL continues after the fork point from, diverging from theirs, as far as it can
// be read in time. It returns from if nothing follows.
func (d *Dir) EndAfter(ctx context.Context, from wal.Position, theirs wal.History) wal.Position {
	c, err := d.Control(ctx)
	if err != nil {
		return from
	}
	end, _ := d.EndAfterFork(ctx, from, theirs, c.Segment)
	return end
}

// EndAfterFork is EndAfter, and also reports whether it is certain if something follows. WAL that a standby has
// received on their next timeline has the same LSNs and is no divergence.
func (d *Dir) EndAfterFork(
	ctx context.Context, fork wal.Position, theirs wal.History, segmentBytes uint64,
) (end wal.Position, known bool) {
	end, err := d.localEndBy(ctx, walfile.Dir.EndAfter, WALPosition{End: fork, Replayed: fork}, segmentBytes)
	if end.Timeline != fork.Timeline && theirs.Contains(end) {
		return fork, true
	}
	return end, errors.Is(err, walfile.ErrEnd) || end != fork
}

// CrashEnd returns where a crash recovery would end. It reads pg_wal the same way: from the REDO location of the last
// checkpoint, record by record, up to the first one that is not valid. No process of the server may run.
func (d *Dir) CrashEnd(ctx context.Context, c ControlData) (found walfile.CrashEnd, err error) {
	system, err := strconv.ParseUint(c.SystemIdentifier, 10, 64)
	if err != nil || c.Redo == 0 || c.CheckSegmentSize() != nil {
		return found, fmt.Errorf("%s does not say where a replay begins", d.Path(ControlFile))
	}
	history, err := d.KnownHistory(c.LatestTimeline())
	if err != nil {
		return found, err
	}
	err = d.AsUser(func() (err error) {
		found, err = d.walDir(history, c.Segment).CrashEnd(ctx, system, c.Redo)
		return err
	})
	found.End.Timeline = history.Timeline
	return found, err
}
