// Package replay follows the replay of a server that accepts no connections, by its files and processes. It owns State.
package replay

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

// A server in crash recovery accepts no connections, for minutes if max_wal_size is large. Stopping it would only begin
// the same replay again. So a start succeeds as soon as the replay is seen to make progress, and the monitors keep
// checking it. Meanwhile the node votes with the WAL in its files, and is not promoted.

const (
	// StallTimeout is how long the replay may stay at one WAL file. That of a standby may take longer while it reads
	// on.
	StallTimeout = 2 * time.Minute

	// WatchTimeout is how long a background process waits for the end of a replay. The monitors continue after that.
	WatchTimeout = time.Hour
)

// walEndShare is the share of a vote's time that reading the WAL to its end may take.
const walEndShare = 0.5

// Tracker tracks the crash recovery of a server that accepts no connections yet.
type Tracker struct {
	action.Env
	State           state.Section[State]
	RestartedWithin func(time.Duration) bool // whether the primary was restarted in place so recently
}

// State is the package's part of the state file.
type State struct {
	// The replay of a server that accepts no connections yet: its current WAL file and since when it has been at that
	// file; when a monitor first saw the replay, and how many bytes were left then.
	ReplayFile         string    `json:"replays,omitempty"`
	ReplayFileSince    time.Time `json:"moved,omitzero"`
	ReplayFirstSeen    time.Time `json:"began,omitzero"`
	ReplayBytesAtFirst uint64    `json:"leftOnce,omitempty"`

	BytesRead uint64 `json:"replayRead,omitempty"` // by the startup process, at the last call of ReadsOn

	ReplayEndedPID int `json:"replayEndedOf,omitempty"` // the startup process that was seen at the end of its local WAL

	ReadTo    string `json:"readTo,omitempty"`   // how far the WAL of such a server has been read
	ReadToPID int    `json:"readToOf,omitempty"` // the startup process for which that was done
}

// Record notes that a start leaves the server replaying.
func (r *Tracker) Record() {
	file, _ := r.DB.Replaying()
	r.State.Update(func(m *State) { m.ReplayFile, m.ReplayFileSince = file, r.Host.Now() })
	r.Log.Infof("PostgreSQL recovers from a crash, is at %s and goes on with that: the start has succeeded", file)
}

// Forget notes that the server accepts connections.
func (r *Tracker) Forget() {
	r.State.Update(func(m *State) {
		m.ReplayFile, m.ReplayFileSince, m.ReplayBytesAtFirst, m.ReplayFirstSeen = "", time.Time{}, 0, time.Time{}
		m.ReplayEndedPID, m.ReadTo, m.ReadToPID, m.BytesRead = 0, "", 0, 0
	})
}

// IsRecorded reports whether a start or a monitor has seen the server replay, and no monitor has had an answer since.
func (r *Tracker) IsRecorded() bool { return r.State.Get().ReplayFile != "" }

// InProgress reports whether the server was left replaying, and has not come to the end of its local WAL.
func (r *Tracker) InProgress(ctx context.Context) bool {
	return r.IsRecorded() && r.DB.PostmasterStatus() == pg.StatusStarting && !r.HasEnded(ctx)
}

// IsCrashRecovery reports whether such a server was a primary, and so cannot have had a WAL receiver yet.
func (r *Tracker) IsCrashRecovery(ctx context.Context) bool {
	if !r.InProgress(ctx) {
		return false
	}
	control, err := r.DB.Control(ctx)
	return err == nil && control.State != datadir.StateArchiveRecovery
}

// ReadsOn reports whether the startup process has read more since the last call, and does not merely wait for WAL. With
// a cold cache and slow storage, one WAL file can take many minutes, and a restart would begin that replay again.
func (r *Tracker) ReadsOn() (readsOn bool) {
	now, _ := r.DB.Recovery()
	r.State.Update(func(m *State) {
		readsOn = !now.Waits && m.BytesRead != 0 && now.BytesRead > m.BytesRead
		m.BytesRead = now.BytesRead
	})
	return readsOn
}

// standbyReadsOn is ReadsOn for a standby. Clients wait for a primary, so one that stays at a WAL file has failed, and
// another node can take over.
func (r *Tracker) standbyReadsOn() bool {
	standby, err := r.DB.StandbySignal()
	return (err != nil || standby) && r.ReadsOn()
}

// Advances reports whether a starting server has moved on to another file within StallTimeout, or has read on as a
// standby. segment is the size of a WAL segment, or zero if no time is to be estimated.
func (r *Tracker) Advances(ctx context.Context, segment uint64) bool {
	file, err := r.DB.Replaying()
	if err != nil {
		return false
	}
	m := r.State.Get()
	if file == "" { // no WAL file is open during the end-of-recovery checkpoint
		return system.Within(r.Host, m.ReplayFileSince, StallTimeout) || r.RestartedWithin(StallTimeout)
	}
	if file == m.ReplayFile && !m.ReplayFileSince.IsZero() && !r.standbyReadsOn() {
		return system.Within(r.Host, m.ReplayFileSince, StallTimeout)
	}
	now := r.Host.Now()
	if m.ReplayFirstSeen.IsZero() && segment != 0 && !filepath.IsAbs(file) {
		m.ReplayFirstSeen = now
		m.ReplayBytesAtFirst, _ = r.DB.ToReplay(ctx, file, segment)
	}
	r.State.Update(func(next *State) {
		next.ReplayFile, next.ReplayFileSince = file, now
		next.ReplayFirstSeen, next.ReplayBytesAtFirst = m.ReplayFirstSeen, m.ReplayBytesAtFirst
	})
	return true
}

// Describe returns how far the replay is, and how long it will take at its rate so far.
func (r *Tracker) Describe(ctx context.Context, segment uint64) string {
	m := r.State.Get()
	if filepath.IsAbs(m.ReplayFile) {
		return "replays its WAL when all files are written to the disk, now " + m.ReplayFile
	}
	left, err := r.DB.ToReplay(ctx, m.ReplayFile, segment)
	if err != nil {
		return fmt.Sprintf("replays its WAL, now %s", m.ReplayFile)
	}
	text := fmt.Sprintf("replays its WAL, now %s: %d MB are left", m.ReplayFile, left>>20)
	if done := m.ReplayBytesAtFirst - left; m.ReplayBytesAtFirst > left && done > 0 {
		text += fmt.Sprintf(", about %d s",
			int(r.Host.Now().Sub(m.ReplayFirstSeen).Seconds()*float64(left)/float64(done)))
	}
	return text
}

// BytesLeft returns the bytes of WAL after the file that the server was last seen to replay.
func (r *Tracker) BytesLeft(ctx context.Context, segment uint64) (uint64, error) {
	return r.DB.ToReplay(ctx, r.State.Get().ReplayFile, segment)
}

// WALEnd returns a position that covers all WAL which the server may have confirmed. It is the end of the last file if
// the WAL cannot be read in time, or if roughly is set and no reading has begun.
//
// An election may rely on the result of an earlier reading. Example: n1 and n2 replay, and n3 is nominated because it
// has as much WAL as they have. If both then voted for the end of their last file, n3 would not be promoted.
func (r *Tracker) WALEnd(ctx context.Context, roughly bool) (wal.Position, error) {
	control, err := r.DB.Control(ctx)
	if err != nil {
		return wal.Position{}, err
	}
	if !roughly || r.State.Get().ReadTo != "" {
		wait, cancel := timing.Part(ctx, walEndShare)
		defer cancel()
		if end, known := r.ExactEnd(wait, control); known {
			return end, nil
		}
	}
	end, _, err := r.DB.Backlog(ctx, control)
	return end, err
}

// ExactEnd returns where the WAL ends. Copied data may never have had the WAL up to their minimum recovery point. Other
// data have, so their WAL is damaged if a replay ends before that, and what follows the damage counts, too.
//
// A copy thus votes for the WAL that it has, since it has acknowledged no more. What follows damaged WAL was
// acknowledged.
func (r *Tracker) ExactEnd(ctx context.Context, control datadir.ControlData) (end wal.Position, known bool) {
	now, _ := r.DB.Recovery()
	end, err := r.replayable(ctx, control, now.Startup)
	if err != nil || end.LSN >= control.Replayed().LSN {
		return end, err == nil
	}
	held, err := r.DB.WALPositionOnDisk(ctx)
	if err != nil || held.Read {
		return held.End, err == nil
	}
	return end, control.BackupStart != 0 && ctx.Err() == nil
}
