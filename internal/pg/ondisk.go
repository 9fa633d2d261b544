package pg

import (
	"context"
	"fmt"
	"strconv"

	"pgsqlms/internal/wal"
)

// StandingOnDisk is Standing of an instance that cannot be asked, or does not run: from pg_control, and from pg_wal up to the
// end of what is there. What a crashed server had not replayed counts. Replayed is what the data are known to hold; Whole is
// false if there is more WAL than can be read in localEndWait, and End then a place in it.
//
// A running standby goes on receiving in the meantime, unless its receiver was halted.
func (i *Instance) StandingOnDisk(ctx context.Context) (Standing, error) {
	c, err := i.Control(ctx)
	if err != nil {
		return Standing{}, err
	}
	return i.walPositionOf(ctx, c)
}

// walPositionOf goes on from what pg_control says. A base backup has the pg_control of the server that it was taken from, but its
// WAL is read in the same way.
func (i *Instance) walPositionOf(ctx context.Context, c ControlData) (Standing, error) {
	if wal.SegmentSuffix(0, c.Segment) == "" {
		return Standing{}, fmt.Errorf("%s does not say how large a WAL segment is", i.path("global/pg_control"))
	}
	from := wal.Position{Timeline: c.Timeline, LSN: c.Checkpoint}
	if c.MinRecovery.LSN > from.LSN {
		from = c.MinRecovery
	}
	s := Standing{End: from, Replayed: from}
	s.End, s.Read = i.localEnd(ctx, s, c.Segment)
	if s.End.LSN == c.Checkpoint { // nothing of it could be read; the checkpoint's own record is there
		s.End.LSN++
	}
	return s, nil
}

// EndAfter returns how far pg_wal goes on from a fork in another way than theirs, as far as that is read in time. It is the
// fork where nothing follows.
func (i *Instance) EndAfter(ctx context.Context, from wal.Position, theirs wal.History) wal.Position {
	c, err := i.Control(ctx)
	if err != nil {
		return from
	}
	end, _ := i.endAfter(ctx, from, theirs, c.Segment)
	return end
}

// endAfter also says whether it is known that something follows, or that nothing does. What a standby has received of their
// next timeline stands at the same places, and is no sign of a divergence.
func (i *Instance) endAfter(ctx context.Context, fork wal.Position, theirs wal.History, segmentBytes uint64) (end wal.Position, known bool) {
	end, read := i.localEnd(ctx, Standing{End: fork, Replayed: fork}, segmentBytes)
	if end.Timeline != fork.Timeline && theirs.Contains(end) {
		return fork, true
	}
	return end, read || end != fork
}

// AskPrimaryFirst is AskPrimary for an instance that does not run: it asks whether the WAL on its disk is on the timelines of
// the server that the configuration names as its primary, before it connects to that by itself. held is StandingOnDisk. It does
// not ask to stream.
func (i *Instance) AskPrimaryFirst(ctx context.Context, held Standing) (Upstream, error) {
	f, err := i.offlineStandbyState(ctx, held)
	if err != nil {
		return Upstream{}, err
	}
	return i.askAs(ctx, f)
}

func (i *Instance) offlineStandbyState(ctx context.Context, held Standing) (standbyState, error) {
	settings, err := i.Settings(ctx, "primary_conninfo")
	if err != nil {
		return standbyState{}, err
	}
	c, err := i.Control(ctx)
	if err != nil {
		return standbyState{}, err
	}
	return standbyState{ // it will have replayed all of it before it connects
		conninfo: settings["primary_conninfo"], systemIdentifier: c.SystemIdentifier, segment: c.Segment,
		replayed: held.End, end: held.End, complete: held.Read, offline: true,
	}, nil
}

// CrashEnd reads pg_wal as a crash recovery does: from the REDO location of the last checkpoint, record by record, up to the
// first one that is not valid. No process of the server may run.
func (i *Instance) CrashEnd(ctx context.Context, c ControlData) (found CrashEnd, err error) {
	system, err := strconv.ParseUint(c.SystemIdentifier, 10, 64)
	if err != nil || c.Redo == 0 || wal.SegmentSuffix(0, c.Segment) == "" {
		return found, fmt.Errorf("%s does not say where a replay begins", i.path("global/pg_control"))
	}
	history, err := i.knownHistory(c.LatestTimeline())
	if err != nil {
		return found, err
	}
	err = i.asUser(func() (err error) {
		found, err = i.walDir(history, c.Segment).CrashEnd(ctx, system, c.Redo)
		return err
	})
	found.End.Timeline = history.Timeline
	return found, err
}
