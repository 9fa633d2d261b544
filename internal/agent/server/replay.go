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

// A server that replays after a crash accepts no connections, for minutes if max_wal_size is large. To end it would
// only begin the same replay again. So a start succeeds as soon as the replay is seen to make progress, and the
// monitors go on looking. Meanwhile the node votes with what its files hold, and is not promoted.

const (
	// replayWait is how long a start waits for the replay to end. A failover takes a few seconds, too.
	replayWait = 5 * time.Second

	// replayLook is the pause between two looks at what is replayed.
	replayLook = 200 * time.Millisecond

	// replayStands is how long the replay may stay at one file of the log. A file has 16 MB as a rule.
	replayStands = 2 * time.Minute

	// ReplayWatchTimeout is how long a process of its own waits for the end of a replay, and ConnectSoon the pause
	// between its attempts to connect. The monitors go on after that.
	ReplayWatchTimeout = time.Hour
)

// endPart is the part of a vote's time that reading the files to the end of the log may take.
const endPart = 0.5

// Replay tracks the crash recovery of a server that accepts no connections yet.
type Replay struct {
	log       *ocf.Logger
	db        Postgres
	host      Host
	state     state.Section[State]
	restarted restartMark
}

// Record records that a start leaves the server replaying.
func (r *Replay) Record() {
	file, _ := r.db.Replaying()
	r.state.Update(func(m *State) { m.ReplayFile, m.ReplayFileSince = file, r.host.Now() })
	r.log.Infof("PostgreSQL recovers from a crash, is at %s and goes on with that: the start has succeeded", file)
}

// Forget records that the server accepts connections.
func (r *Replay) Forget() {
	r.state.Update(func(m *State) {
		m.ReplayFile, m.ReplayFileSince, m.ReplayBytesAtFirst, m.ReplayFirstSeen, m.ReplayEnd = "", time.Time{}, 0, time.Time{}, ""
	})
}

// isRecorded reports whether a start or a monitor has seen the server replay, and no monitor has had an answer since.
func (r *Replay) isRecorded() bool { return r.state.Get().ReplayFile != "" }

// InProgress says whether the instance was left replaying, and accepts no connections yet.
func (r *Replay) InProgress() bool {
	return r.isRecorded() && r.db.PostmasterStatus() == pg.StatusStarting
}

// Advances says whether a server that starts up has gone on since it was last looked at, or has
// not stood for long.
func (r *Replay) Advances(ctx context.Context, segment uint64) bool {
	file, err := r.db.Replaying()
	if err != nil {
		return false
	}
	m := r.state.Get()
	if file == "" { // no file of the log is open during the checkpoint that ends a replay
		return system.Within(r.host, m.ReplayFileSince, replayStands) || r.restarted.within(replayStands)
	}
	if file == m.ReplayFile && !m.ReplayFileSince.IsZero() {
		return system.Within(r.host, m.ReplayFileSince, replayStands)
	}
	now := r.host.Now()
	if m.ReplayFirstSeen.IsZero() && !filepath.IsAbs(file) {
		m.ReplayFirstSeen = now
		m.ReplayBytesAtFirst, _ = r.db.ToReplay(ctx, file, segment)
	}
	r.state.Update(func(next *State) {
		next.ReplayFile, next.ReplayFileSince = file, now
		next.ReplayFirstSeen, next.ReplayBytesAtFirst = m.ReplayFirstSeen, m.ReplayBytesAtFirst
	})
	return true
}

// Describe says how far the replay is, and how long it will still take at the pace it had.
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

// WALEnd is where the log ends in pg_wal, or roughly the end of its last file. No more comes while a server replays.
func (r *Replay) WALEnd(ctx context.Context, roughly bool) (wal.Position, error) {
	startup, _ := startupProcess(r.db)
	if m := r.state.Get(); m.ReplayEnd != "" && m.ReplayEndPID == startup.PID && startup.PID != 0 {
		return wal.ParsePosition(m.ReplayEnd)
	}
	if !roughly {
		wait, cancel := timing.Part(ctx, endPart)
		defer cancel()
		if s, err := r.db.WALPositionOnDisk(wait); err == nil && s.Read {
			r.state.Update(func(m *State) { m.ReplayEnd, m.ReplayEndPID = s.End.String(), startup.PID })
			return s.End, nil
		}
	}
	control, err := r.db.Control(ctx)
	if err != nil {
		return wal.Position{}, err
	}
	end, _, err := r.db.Backlog(ctx, control)
	return end, err
}
