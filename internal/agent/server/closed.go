package server

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// A standby that has replayed its local WAL may still accept no connections, until a primary has sent it more; see pg.Closed. It is a
// standby like any other. Status, WALPosition and AskPrimary answer for it from its files and processes, so that their callers need
// no rules of their own.

// closedWait is how long a start waits for such a standby to open. As a rule it does so at once.
const closedWait = time.Second

// errReplays means that a server which accepts no connections has not come to the end of its local WAL, or is no standby.
var errReplays = errors.New("it still replays its WAL")

// HasEnded reports whether a standby has come to the end of the WAL that it was started with, and does not hang: its startup process
// waits for more, or makes progress with that.
func (r *Replay) HasEnded(ctx context.Context) bool {
	_, ended := r.ended(ctx)
	return ended
}

func (r *Replay) ended(ctx context.Context) (pg.Recovery, bool) {
	now, err := r.db.Recovery()
	if err != nil || now.Startup == 0 || r.db.PostmasterStatus() == pg.StatusStopping {
		return now, false
	}
	if standby, err := r.db.StandbySignal(); err != nil || !standby {
		return now, false
	}
	switch known := r.state.Get().ReplayEndedPID == now.Startup; {
	case now.Waits, now.Receiver && !known:
		r.state.Update(func(m *State) { m.ReplayEndedPID, m.ReplayFileSince = now.Startup, r.host.Now() })
		return now, true
	case known:
		return now, r.Advances(ctx, 0)
	}
	return now, false
}

// replayable returns how far a replay of the local WAL gets. It reads on from where it has stopped before, so that no amount of WAL is
// too much, and WAL that has arrived since is included.
func (r *Replay) replayable(ctx context.Context, control pg.ControlData, startup int) (wal.Position, error) {
	from, m := wal.Position{Timeline: control.Timeline, LSN: control.Redo}, r.state.Get()
	if last, err := wal.ParsePosition(m.ReadTo); err == nil && startup != 0 && m.ReadToPID == startup && last.LSN > from.LSN {
		from = last
	}
	end, err := r.db.ReplayEnd(ctx, control, from)
	r.state.Update(func(m *State) { m.ReadTo, m.ReadToPID = end.String(), startup })
	return end, err
}

// closedStandby is what the files and processes show of a standby that accepts no connections.
type closedStandby struct {
	pg.WALPosition
	control pg.ControlData
	streams bool
}

// closed examines a server that accepts no connections. It fails unless HasEnded is true, and the WAL could be read to its end.
func (r *Replay) closed(ctx context.Context) (s closedStandby, err error) {
	now, ended := r.ended(ctx)
	if !ended {
		return s, errReplays
	}
	if s.control, err = r.db.Control(ctx); err != nil {
		return s, err
	}
	if s.control.State != pg.StateArchiveRecovery {
		return s, errReplays
	}
	end, err := r.replayable(ctx, s.control, now.Startup)
	if err != nil {
		return s, err
	}
	s.WALPosition, s.streams = pg.WALPosition{System: s.control.SystemIdentifier, End: end, Read: true}, now.Streams
	s.Closed, s.Unreplayed = pg.LacksSnapshot, r.db.HasCopiedWAL(s.control.Replayed().LSN)
	if end.LSN < s.control.Replayed().LSN || s.control.BackupStart != 0 {
		s.WALPosition, err = r.db.WALPositionOnDisk(ctx) // the data files may be further than the WAL
		s.Closed = pg.Inconsistent
	}
	s.Replayed = end
	return s, err
}

// closedStatus returns the status of a standby that accepts no connections. The end of its WAL may not be flushed yet, so the only LSN
// that counts as held is the minimum recovery point.
func (v *View) closedStatus(ctx context.Context) (pg.Status, error) {
	s, err := v.Replay.closed(ctx)
	if err != nil {
		return pg.Status{}, err
	}
	status, err := v.db.ConfiguredStatus(ctx)
	if err != nil {
		return pg.Status{}, err
	}
	if status.Closed = s.Closed; s.Closed != pg.Inconsistent {
		status.Replay = &s.control.MinRecovery.LSN
	}
	if s.streams {
		status.Receiver = &pg.Receiver{Status: "streaming", Timeline: s.Replayed.Timeline, End: &s.Replayed.LSN}
	}
	return status, nil
}

// AskPrimary asks the primary what this standby's WAL receiver would ask; see pg.Instance.AskPrimary.
func (v *View) AskPrimary(ctx context.Context) (pg.Upstream, error) {
	up, err := v.db.AskPrimary(ctx)
	if !pg.IsStartingUp(err) || !v.isStartingUp(ctx) { // the primary may have said that
		return up, err
	}
	s, closedErr := v.Replay.closed(ctx)
	if closedErr != nil {
		return up, err
	}
	return v.db.AskPrimaryClosed(ctx, s.WALPosition)
}

func (v *View) isStartingUp(ctx context.Context) bool {
	conn, err := v.db.Connect(ctx)
	if err == nil {
		conn.Close()
	}
	return pg.IsStartingUp(err)
}
