package replay

import (
	"context"
	"errors"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

// errReplays means that a server which accepts no connections has not come to the end of its local WAL, or is no
// standby.
var errReplays = errors.New("it still replays its WAL")

// HasEnded reports whether a standby has come to the end of the WAL that it was started with, and does not hang: its
// startup process waits for more, or makes progress with that.
func (r *Tracker) HasEnded(ctx context.Context) bool {
	_, ended := r.ended(ctx)
	return ended
}

func (r *Tracker) ended(ctx context.Context) (pg.Recovery, bool) {
	now, err := r.DB.Recovery()
	if err != nil || now.Startup == 0 || r.DB.PostmasterStatus() == pg.StatusStopping {
		return now, false
	}
	if standby, err := r.DB.StandbySignal(); err != nil || !standby {
		return now, false
	}
	switch known := r.State.Get().ReplayEndedPID == now.Startup; {
	case now.Waits, now.Receiver && !known:
		r.State.Update(func(m *State) { m.ReplayEndedPID, m.ReplayFileSince = now.Startup, r.Host.Now() })
		return now, true
	case known:
		return now, r.Advances(ctx, 0)
	}
	return now, false
}

// replayable returns how far a replay of the local WAL gets. It reads on from where it has stopped before, so that no
// amount of WAL is too much, and WAL that has arrived since is included.
func (r *Tracker) replayable(ctx context.Context, control datadir.ControlData, startup int) (wal.Position, error) {
	from, m := wal.Position{Timeline: control.Timeline, LSN: control.Redo}, r.State.Get()
	if last, err := wal.ParsePosition(m.ReadTo); err == nil && startup != 0 && m.ReadToPID == startup &&
		last.LSN > from.LSN {
		from = last
	}
	end, err := r.DB.ReplayEnd(ctx, control, from)
	r.State.Update(func(m *State) { m.ReadTo, m.ReadToPID = end.String(), startup })
	return end, err
}

// ClosedStandby is what the files and processes show of a standby that accepts no connections.
type ClosedStandby struct {
	datadir.WALPosition
	Control datadir.ControlData
	Streams bool
}

// Closed examines a server that accepts no connections. It fails unless HasEnded is true, and the WAL could be read to
// its end.
func (r *Tracker) Closed(ctx context.Context) (s ClosedStandby, err error) {
	now, ended := r.ended(ctx)
	if !ended {
		return s, errReplays
	}
	if s.Control, err = r.DB.Control(ctx); err != nil {
		return s, err
	}
	if s.Control.State != datadir.StateArchiveRecovery {
		return s, errReplays
	}
	end, err := r.replayable(ctx, s.Control, now.Startup)
	if err != nil {
		return s, err
	}
	s.WALPosition, s.Streams = datadir.WALPosition{System: s.Control.SystemIdentifier, Read: true,
		Closed: datadir.LacksSnapshot}, now.Streams
	s.End, s.Unreplayed = r.DB.WithCopiedWAL(ctx, s.Control, end)
	if end.LSN < s.Control.Replayed().LSN || s.Control.BackupStart != 0 {
		s.WALPosition, err = r.DB.WALPositionOnDisk(ctx) // the data files may be further than the WAL
		s.Closed = datadir.Inconsistent
	}
	s.Replayed = end
	return s, err
}
