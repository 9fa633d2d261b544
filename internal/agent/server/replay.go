package server

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
	"pgsqlms/metadata"
)

// A server that replays after a crash accepts no connections, for minutes if max_wal_size is large. To end it would
// only begin the same replay again. So a start succeeds as soon as the replay is seen to make progress, and the
// monitors go on looking. Meanwhile the node votes with what its files hold, and is not promoted.

const (
	// replayHere is how long a start waits for the replay to end. A failover takes a few seconds, too.
	replayHere = 5 * time.Second

	// replayLook is the pause between two looks at what is replayed.
	replayLook = 200 * time.Millisecond

	// replayStands is how long the replay may stay at one file of the log. A file has 16 MB as a rule.
	replayStands = 2 * time.Minute

	// ReplayWatchTimeout is how long a process of its own waits for the end of a replay, and ConnectSoon the pause
	// between its attempts to connect. The monitors go on after that.
	ReplayWatchTimeout = time.Hour
	ConnectSoon        = 500 * time.Millisecond
)

// replayMoves is asked again and again by a start. It says whether the server has been seen to go from one file of the
// log to another, and the start need not wait any longer. For a demotion, whose server was shut down, and for
// a person, it never says so.
func (srv *Server) replayMoves() func() bool {
	began, looked, first := time.Now(), time.Time{}, ""
	return func() bool {
		if srv.req.Action != metadata.Start || srv.req.Node() == "" || time.Since(looked) < replayLook {
			return false
		}
		looked = time.Now()
		file, _ := srv.db.Replaying()
		if first == "" {
			first = file
		}
		return (srv.handover || time.Since(began) >= replayHere) && file != "" && file != first
	}
}

// WALEnd is where the log ends in pg_wal, or roughly the end of its last file. No more comes while a server replays.
func (srv *Server) WALEnd(ctx context.Context, roughly bool) (wal.Position, error) {
	startup, _ := srv.StartupProcess()
	if m := srv.state.Get(); m.ReplayEnd != "" && m.ReplayEndPID == startup.PID && startup.PID != 0 {
		return wal.ParsePosition(m.ReplayEnd)
	}
	if !roughly {
		wait, cancel := timing.Part(ctx, endPart)
		defer cancel()
		if s, err := srv.db.WALPositionOnDisk(wait); err == nil && s.Read {
			srv.state.Update(func(m *State) { m.ReplayEnd, m.ReplayEndPID = s.End.String(), startup.PID })
			return s.End, nil
		}
	}
	control, err := srv.db.Control(ctx)
	if err != nil {
		return wal.Position{}, err
	}
	end, _, err := srv.db.Backlog(ctx, control)
	return end, err
}

// IsReplaying says whether the instance was left replaying, and accepts no connections yet.
func (srv *Server) IsReplaying() bool {
	return srv.state.Get().ReplayFile != "" && srv.db.PostmasterStatus() == pg.StatusStarting
}

// ReplayAdvances says whether a server that starts up has gone on since it was last looked at, or has
// not stood for long.
func (srv *Server) ReplayAdvances(ctx context.Context, segment uint64) bool {
	file, err := srv.db.Replaying()
	if err != nil {
		return false
	}
	m := srv.state.Get()
	if file == "" { // no file of the log is open during the checkpoint that ends a replay
		return system.Within(srv.host, m.ReplayFileSince, replayStands) || srv.RestartedWithin(replayStands)
	}
	if file == m.ReplayFile && !m.ReplayFileSince.IsZero() {
		return system.Within(srv.host, m.ReplayFileSince, replayStands)
	}
	now := srv.host.Now()
	if m.ReplayFirstSeen.IsZero() && !filepath.IsAbs(file) {
		m.ReplayFirstSeen = now
		m.ReplayBytesAtFirst, _ = srv.db.ToReplay(ctx, file, segment)
	}
	srv.state.Update(func(r *State) {
		r.ReplayFile, r.ReplayFileSince, r.ReplayFirstSeen, r.ReplayBytesAtFirst = file, now, m.ReplayFirstSeen, m.ReplayBytesAtFirst
	})
	return true
}

// DescribeReplay says how far the replay is, and how long it will still take at the pace it had.
func (srv *Server) DescribeReplay(ctx context.Context, segment uint64) string {
	m := srv.state.Get()
	if filepath.IsAbs(m.ReplayFile) {
		return "replays its WAL when all files are written to the disk, now " + m.ReplayFile
	}
	left, err := srv.db.ToReplay(ctx, m.ReplayFile, segment)
	if err != nil {
		return fmt.Sprintf("replays its WAL, now %s", m.ReplayFile)
	}
	text := fmt.Sprintf("replays its WAL, now %s: %d MB are left", m.ReplayFile, left>>20)
	if done := m.ReplayBytesAtFirst - left; m.ReplayBytesAtFirst > left && done > 0 {
		text += fmt.Sprintf(", about %d s", int(srv.host.Now().Sub(m.ReplayFirstSeen).Seconds()*float64(left)/float64(done)))
	}
	return text
}

// ForgetReplay records that the server accepts connections.
func (srv *Server) ForgetReplay() {
	srv.state.Update(func(m *State) {
		m.ReplayFile, m.ReplayFileSince, m.ReplayBytesAtFirst, m.ReplayFirstSeen, m.ReplayEnd = "", time.Time{}, 0, time.Time{}, ""
	})
}

// NoteReplaying records that a start leaves the server replaying.
func (srv *Server) NoteReplaying() {
	file, _ := srv.db.Replaying()
	srv.state.Update(func(m *State) { m.ReplayFile, m.ReplayFileSince = file, srv.host.Now() })
	srv.log.Infof("PostgreSQL recovers from a crash, is at %s and goes on with that: the start has succeeded", file)
}

// LeftToReplay returns the bytes of WAL after the file that the server was last seen to replay.
func (srv *Server) LeftToReplay(ctx context.Context, segment uint64) (uint64, error) {
	return srv.db.ToReplay(ctx, srv.state.Get().ReplayFile, segment)
}

// endPart is the part of a vote's time that reading the files to the end of the log may take.
const endPart = 0.5
