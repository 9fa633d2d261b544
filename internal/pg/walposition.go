package pg

import (
	"context"
	"slices"
	"time"

	"pgsqlms/internal/command"
	"pgsqlms/internal/wal"
)

// WALPosition is how much WAL an instance holds, which it must report before a promotion.
type WALPosition struct {
	// System is the system identifier of the data.
	System string

	// End is the end of the WAL on disk: a primary's flush position, or the larger of a standby's receive and replay positions.
	// Unless Complete or Read is set it may be too low, but never too high.
	End wal.Position

	// Replayed is how much of it has been replayed.
	Replayed wal.Position

	// Complete is set if PostgreSQL knows its end of WAL. A standby does not until it has replayed all that pg_wal and the
	// archive held at its start.
	Complete bool

	// Read is set if End was read from pg_wal instead, up to the end of what is there. Only an archive could hold more.
	Read bool

	// Unreplayed is set if package walcopy has added WAL that is not replayed yet. End includes it, but a promotion might not.
	Unreplayed bool

	// Closed is set for a standby that accepts no connections. Replayed is then where the replay of its local WAL ends.
	Closed Closed
	// Primary is set if the instance is not in recovery.
	Primary bool

	// Known is the primary's write position as last reported to this standby's WAL receiver; zero on a primary or without a
	// receiver.
	Known wal.LSN
}

// EndKnown reports whether End is the true end of the WAL, as far as this node can know. Otherwise there may be more.
func (s WALPosition) EndKnown() bool { return s.Complete || s.Read }

// WALPosition returns how much WAL the running instance holds. It runs no checkpoint.
//
// SQL gives the LSNs, and IDENTIFY_SYSTEM the replay timeline, which pg_control may show late. Without a free WAL sender or the
// replication privilege, the timeline comes from pg_control and the files in pg_wal.
//
// A standby requests streaming only when it has replayed all it can find (WaitForWALToBecomeAvailable in PostgreSQL's
// xlogrecovery.c, in xlog.c until 14), and pg_last_wal_receive_lsn() is NULL until then. Without primary_conninfo it never
// does; the startup process's wait event then shows the same. Until that point the rest of the WAL is read from pg_wal, for at
// most localEndWait.
func (i *Instance) WALPosition(ctx context.Context) (WALPosition, error) {
	w, replaying, err := i.walEnds(ctx)
	if err != nil {
		return WALPosition{}, err
	}
	return i.walPosition(ctx, w, replaying)
}

func (i *Instance) walPosition(ctx context.Context, w walEnds, replaying wal.Position) (s WALPosition, err error) {
	if !w.inRecovery {
		return WALPosition{System: w.system, End: w.current, Replayed: w.current, Complete: true, Primary: true}, nil
	}
	s = WALPosition{System: w.system, Complete: w.complete, Known: w.known}
	if s.Replayed, err = i.replayedPosition(w, replaying); err != nil {
		return WALPosition{}, err
	}
	if s.End, err = i.endPosition(w, replaying, s.Replayed); err != nil {
		return WALPosition{}, err
	}
	s.End, s.Unreplayed = i.withCopied(ctx, s.Replayed, s.End, w.segmentBytes)
	if !s.Complete {
		s.End, s.Read = i.localEnd(ctx, s, w.segmentBytes)
	}
	return s, nil
}

// ReplayedLocalWAL reports whether the running instance has replayed all WAL that it had at its start. It gives the Complete flag
// without reading any WAL.
func (i *Instance) ReplayedLocalWAL(ctx context.Context) (bool, error) {
	w, _, err := i.walEnds(ctx)
	return err == nil && (w.complete || !w.inRecovery), err
}

// positionTimeout limits the query for an instance's WAL position. A failover waits for all promotable nodes; one that does not
// answer in this time counts as absent.
const positionTimeout = 3 * time.Second

// walEnds queries the LSNs and then the replay timeline, within positionTimeout. In that order the timeline may be newer than
// the replay position but never older, and its history shows which ancestor the position is on. replaying is zero if it could
// not be queried.
func (i *Instance) walEnds(ctx context.Context) (w walEnds, replaying wal.Position, err error) {
	ctx, cancel := command.WithTimeout(ctx, positionTimeout)
	defer cancel()
	c, err := i.connect(ctx, map[string]string{"replication": "database"})
	alone := IsTooManyConnections(err) || IsNoPrivilege(err) || IsAuth(err)
	if alone {
		c, err = i.Connect(ctx)
	}
	if err != nil {
		return walEnds{}, wal.Position{}, err
	}
	defer c.Close()
	w, err = c.walEnds(ctx)
	if err == nil && w.inRecovery && !alone {
		_, replaying, err = c.identify(ctx)
	}
	return w, replaying, err
}

func (i *Instance) replayedPosition(w walEnds, replaying wal.Position) (_ wal.Position, err error) {
	if replaying.Timeline == 0 {
		if replaying.Timeline, err = i.replayTimelineFromFiles(w); err != nil {
			return wal.Position{}, err
		}
	}
	return i.positionInHistory(replaying.Timeline, w.replay)
}

// endPosition returns the end of the WAL with its timeline. IDENTIFY_SYSTEM covers WAL received on the replay timeline, but not
// unreplayed WAL of a newer one. A receive position beyond the replay position counts even on a timeline that the standby
// cannot follow, because it may have confirmed commits there.
func (i *Instance) endPosition(w walEnds, replaying, replayed wal.Position) (wal.Position, error) {
	switch {
	case w.receive <= w.replay:
		return replayed, nil
	case w.receive <= replaying.LSN:
		return i.positionInHistory(replaying.Timeline, w.receive)
	}
	stored, err := i.storedTimelines(w.receive, w.segmentBytes)
	if err != nil {
		return wal.Position{}, err
	}
	return i.positionInHistory(slices.Max(append(stored, replaying.Timeline, w.receiver, w.control.Timeline)), w.receive)
}
