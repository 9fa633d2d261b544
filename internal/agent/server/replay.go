package server

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// A server in crash recovery accepts no connections, for minutes if max_wal_size is large. Stopping it would only begin the same
// replay again. So a start succeeds as soon as the replay is seen to make progress, and the monitors keep checking it. Meanwhile
// the node votes with the WAL in its files, and is not promoted.

const (
	// replayWait is how long a start waits for the replay to end. A failover takes a few seconds, too.
	replayWait = 5 * time.Second

	// replayCheckInterval is the pause between two checks of which file is being replayed.
	replayCheckInterval = 200 * time.Millisecond

	// replayStallTimeout is how long the replay may stay at one WAL file, which usually has 16 MB.
	replayStallTimeout = 2 * time.Minute

	// ReplayWatchTimeout is how long a background process waits for the end of a replay. The monitors continue after that.
	ReplayWatchTimeout = time.Hour
)

// walEndShare is the share of a vote's time that reading the WAL to its end may take.
const walEndShare = 0.5

// Replay tracks the crash recovery of a server that accepts no connections yet.
type Replay struct {
	log       *ocf.Logger
	db        Postgres
	host      Host
	state     state.Section[State]
	restarted restartMark
}

// Record notes that a start leaves the server replaying.
func (r *Replay) Record() {
	file, _ := r.db.Replaying()
	r.state.Update(func(m *State) { m.ReplayFile, m.ReplayFileSince = file, r.host.Now() })
	r.log.Infof("PostgreSQL recovers from a crash, is at %s and goes on with that: the start has succeeded", file)
}

// Forget notes that the server accepts connections.
func (r *Replay) Forget() {
	r.state.Update(func(m *State) {
		m.ReplayFile, m.ReplayFileSince, m.ReplayBytesAtFirst, m.ReplayFirstSeen = "", time.Time{}, 0, time.Time{}
		m.ReplayEndedPID, m.ReadTo, m.ReadToPID = 0, "", 0
	})
}

// isRecorded reports whether a start or a monitor has seen the server replay, and no monitor has had an answer since.
func (r *Replay) isRecorded() bool { return r.state.Get().ReplayFile != "" }

// InProgress reports whether the server was left replaying, and has not come to the end of its local WAL.
func (r *Replay) InProgress(ctx context.Context) bool {
	return r.isRecorded() && r.db.PostmasterStatus() == pg.StatusStarting && !r.HasEnded(ctx)
}

// IsCrashRecovery reports whether such a server was a primary, and so cannot have had a WAL receiver yet.
func (r *Replay) IsCrashRecovery(ctx context.Context) bool {
	if !r.InProgress(ctx) {
		return false
	}
	control, err := r.db.Control(ctx)
	return err == nil && control.State != pg.StateArchiveRecovery
}

// Advances reports whether a starting server has moved on to another file since the last check, or has stayed at one for less
// than replayStallTimeout. segment is the size of a WAL segment, or zero if no time is to be estimated.
func (r *Replay) Advances(ctx context.Context, segment uint64) bool {
	file, err := r.db.Replaying()
	if err != nil {
		return false
	}
	m := r.state.Get()
	if file == "" { // no WAL file is open during the end-of-recovery checkpoint
		return system.Within(r.host, m.ReplayFileSince, replayStallTimeout) || r.restarted.within(replayStallTimeout)
	}
	if file == m.ReplayFile && !m.ReplayFileSince.IsZero() {
		return system.Within(r.host, m.ReplayFileSince, replayStallTimeout)
	}
	now := r.host.Now()
	if m.ReplayFirstSeen.IsZero() && segment != 0 && !filepath.IsAbs(file) {
		m.ReplayFirstSeen = now
		m.ReplayBytesAtFirst, _ = r.db.ToReplay(ctx, file, segment)
	}
	r.state.Update(func(next *State) {
		next.ReplayFile, next.ReplayFileSince = file, now
		next.ReplayFirstSeen, next.ReplayBytesAtFirst = m.ReplayFirstSeen, m.ReplayBytesAtFirst
	})
	return true
}

// Describe returns how far the replay is, and how long it will take at its rate so far.
func (r *Replay) Describe(ctx context.Context, segment uint64) string {
	m := r.state.Get()
	if filepath.IsAbs(m.ReplayFile) {
		return "replays its WAL when all files are written to the disk, now " + m.ReplayFile
	}
	left, err := r.db.ToReplay(ctx, m.ReplayFile, segment)
	if err != nil {
		return fmt.Sprintf("replays its WAL, now %s", m.ReplayFile)
	}
	text := fmt.Sprintf("replays its WAL, now %s: %d MB are left", m.ReplayFile, left>>20)
	if done := m.ReplayBytesAtFirst - left; m.ReplayBytesAtFirst > left && done > 0 {
		text += fmt.Sprintf(", about %d s", int(r.host.Now().Sub(m.ReplayFirstSeen).Seconds()*float64(left)/float64(done)))
	}
	return text
}

// BytesLeft returns the bytes of WAL after the file that the server was last seen to replay.
func (r *Replay) BytesLeft(ctx context.Context, segment uint64) (uint64, error) {
	return r.db.ToReplay(ctx, r.state.Get().ReplayFile, segment)
}

// WALEnd returns a position that covers all WAL which the server may have confirmed. With roughly, or if that cannot be read in time, it
// is the end of the last file.
func (r *Replay) WALEnd(ctx context.Context, roughly bool) (wal.Position, error) {
	control, err := r.db.Control(ctx)
	if err != nil {
		return wal.Position{}, err
	}
	if !roughly {
		wait, cancel := timing.Part(ctx, walEndShare)
		defer cancel()
		if end, known := r.exactEnd(wait, control); known {
			return end, nil
		}
	}
	end, _, err := r.db.Backlog(ctx, control)
	return end, err
}

// exactEnd returns where the WAL ends. Copied data may never have had the WAL up to their minimum recovery point. Other data have, so
// their WAL is damaged if a replay ends before that, and what follows the damage counts, too.
func (r *Replay) exactEnd(ctx context.Context, control pg.ControlData) (end wal.Position, known bool) {
	now, _ := r.db.Recovery()
	end, err := r.replayable(ctx, control, now.Startup)
	if err != nil || end.LSN >= control.Replayed().LSN {
		return end, err == nil
	}
	held, err := r.db.WALPositionOnDisk(ctx)
	if err != nil || held.Read {
		return held.End, err == nil
	}
	return end, control.BackupStart != 0 && ctx.Err() == nil
}
