package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/server/tablespace"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/sys/failpoint"
	"pgsqlms/metadata"
)

const (
	// replayWait is how long a start waits for the replay to end. A failover takes a few seconds, too.
	replayWait = 5 * time.Second

	// slowReplayWait is how long it waits for a replay that stays at its first WAL file.
	slowReplayWait = 3 * replayWait

	// replayCheckInterval is the pause between two checks of which file is being replayed.
	replayCheckInterval = 200 * time.Millisecond
)

// errNotReady means that the time has run out while the postmaster was starting.
var errNotReady = errors.New("still not ready")

// StartStandby sets the instance up as a standby, starts it, and waits until it accepts connections or needs a primary
// for that.
func (s *Server) StartStandby(ctx context.Context) error {
	_, err := s.startStandby(ctx, replayWait)
	return err
}

// StartAfterCrash is StartStandby for the start action. replaying reports that the server accepts no connections yet,
// and makes progress. With failover, the start does not wait for the end of a replay at all.
func (s *Server) StartAfterCrash(ctx context.Context, failover bool) (replaying bool, err error) {
	if failover {
		return s.startStandby(ctx, 0)
	}
	return s.startStandby(ctx, replayWait)
}

// startStandby starts the instance as a standby. In the start action it waits only as long as wait for a crash recovery
// that makes progress, and then returns replaying.
func (s *Server) startStandby(ctx context.Context, wait time.Duration) (replaying bool, err error) {
	if err := s.createStandbySignal(ctx); err != nil {
		return false, err
	}
	failpoint.Hit("start-signal")
	if err := s.completeForksForStart(ctx); err != nil {
		return false, reason.Start.Because(err, s.Conf.DataDir)
	}
	s.raiseMinRecovery(ctx)
	s.Templates.Keep(ctx)
	s.Settings.BeforeStart(ctx)
	s.keepUnarchived(ctx)
	starter := s.withOutput().keepingUnlogged(ctx)
	replaying, killed, err := starter.launchStandby(ctx, wait)
	if errors.Is(err, errArchiveHangs) {
		return starter.bypassArchive(ctx, wait)
	}
	mended := false
	if err != nil && !killed { // it may have received a CREATE TABLESPACE meanwhile
		var refusal error
		if mended, refusal = tablespace.Make(ctx, s.Env); refusal != nil {
			return false, refusal
		}
	}
	if err != nil && (killed || mended) {
		// Often the kernel has killed it for lack of memory. A failed start would keep the instance off this node until
		// an administrator cleans up (start-failure-is-fatal).
		s.Log.Warnf("%v: it is started once more", err)
		if err := s.EndOrphans(ctx); err != nil {
			return false, err
		}
		replaying, _, err = starter.launchStandby(ctx, wait)
	}
	if err != nil {
		return false, reason.Start.Because(err, s.Conf.DataDir)
	}
	s.Claim.EnsureWatcher(ctx)
	s.Settings.AfterStart(ctx)
	return replaying, nil
}

// createStandbySignal creates standby.signal, and turns a failure into an exit reason.
//
// It refuses to act as anybody but system_user, also in a demotion, which validates nothing: the data directory may
// have changed its owner since the last start (see action.Config.StartRefusal). A user that could not be looked up in
// time does not ban the node.
func (s *Server) createStandbySignal(ctx context.Context) error {
	if s.Conf.StartRefusal != nil {
		return s.Req.SoftenIfLate(s.Conf.StartRefusal)
	}
	switch err := s.DB.SetStandby(ctx); {
	case err == nil:
		return nil
	case errors.Is(err, pg.ErrNotRegular):
		return reason.StandbySignalNotRegular.Because(err)
	case errors.Is(err, fs.ErrPermission):
		return reason.StandbySignalDenied.Because(err)
	default:
		return reason.Start.Because(err, s.Conf.DataDir)
	}
}

// raiseMinRecovery has a crashed new primary replay all its WAL before it counts as consistent; see
// datadir.Dir.RaiseMinRecovery. A failure is no reason not to start, because most starts succeed without that.
func (s *Server) raiseMinRecovery(ctx context.Context) {
	switch raised, err := s.DB.RaiseMinRecovery(ctx); {
	case err != nil:
		s.Log.Warnf("the minimum recovery point in pg_control is left as it is: %v", err)
	case raised != 0:
		s.Log.Infof("this instance has crashed before its first checkpoint as a primary: its minimum recovery point "+
			"is raised to the end of its WAL, %s", raised)
	}
}

// withOutput creates the file that a new postmaster writes to, owned by its user, and returns the Server that is to
// launch it. Without the file PostgreSQL's output is lost, which is no reason not to start.
func (s *Server) withOutput() *Server {
	err := s.Host.PrepareLog(s.Conf.LogPath, s.Conf.User)
	if err == nil {
		return s
	}
	s.Log.Warnf("PostgreSQL's output goes to /dev/null: %v", err)
	conf := *s.Conf
	conf.LogPath = ""
	return s.withConfig(conf)
}

// clearStalePidFile removes a postmaster.pid that would keep PostgreSQL from starting: after a reboot its PID may
// belong to a process of another instance.
func (s *Server) clearStalePidFile() {
	cleared, err := s.DB.ClearStalePidFile()
	switch {
	case err != nil:
		s.Log.Warnf("postmaster.pid is left as it is: %v", err)
	case cleared:
		s.Log.Warnf("removed a postmaster.pid in %s whose postmaster is gone", s.Conf.DataDir)
	}
}

// launchStandby starts the postmaster and waits as awaitStandby does. killed reports that a signal has ended the
// postmaster.
func (s *Server) launchStandby(ctx context.Context, wait time.Duration) (replaying, killed bool, err error) {
	s.clearStalePidFile()
	launch, err := s.launch(ctx)
	if err != nil {
		return false, false, err
	}
	failpoint.Hit("start-launched")
	replaying, err = s.awaitStandby(ctx, launch, wait)
	return replaying, launch.postmaster.Killed(), err
}

// awaitStandby waits until postmaster.pid says that the server accepts connections, and then verifies that it is a
// standby. It returns earlier if the standby stays closed at the end of its WAL, and with replaying when replayProgress
// allows that.
func (s *Server) awaitStandby(ctx context.Context, launch Launch, wait time.Duration) (replaying bool, err error) {
	progresses, hangs, staysClosed, closed := s.replayProgress(wait), s.archiveHangs(), s.staysClosed(ctx), false
	err = timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		if err := launch.exitError(); err != nil {
			return false, err
		}
		if hangs() {
			return false, errArchiveHangs
		}
		ready := s.DB.PostmasterStatus() == pg.StatusReady
		closed = !ready && staysClosed()
		replaying = !ready && !closed && progresses()
		return ready || closed || replaying, nil
	})
	switch {
	case closed:
		s.Log.Infof("PostgreSQL has replayed its WAL, and accepts no connections until a primary has sent more: it " +
			"runs as a standby")
		return false, nil
	case replaying, errors.Is(err, errArchiveHangs):
		return replaying, err
	case errors.Is(err, context.DeadlineExceeded):
		return false, s.notReadyInTime(launch.postmaster.Pid())
	case err != nil:
		return false, fmt.Errorf("%w (postmaster %d)", err, launch.postmaster.Pid())
	}
	status, err := s.StatusOrRole(ctx)
	if err == nil && !status.InRecovery {
		err = errors.New("the server came up as a primary, in spite of standby.signal")
	}
	return false, err
}

// notReadyInTime returns the error for a postmaster that accepts no connections when the action's time is over.
func (s *Server) notReadyInTime(pid int) error {
	if s.Req.Action != metadata.Start { // only a start follows the replay
		return fmt.Errorf("postmaster %d was %w when the time for %s ran out", pid, errNotReady, s.Req.Action)
	}
	return fmt.Errorf("postmaster %d was %w after %s, and replays nothing", pid, errNotReady, s.Req.Timeout)
}

// staysClosed returns a function for a start to poll. It reports whether the replay has ended closedWait ago.
func (s *Server) staysClosed(ctx context.Context) func() bool {
	checkedAt, endedAt := time.Now(), time.Time{}
	return func() bool {
		if time.Since(checkedAt) < replayCheckInterval {
			return false
		}
		if checkedAt = time.Now(); endedAt.IsZero() && s.Replay.HasEnded(ctx) {
			endedAt = checkedAt
		}
		return !endedAt.IsZero() && time.Since(endedAt) >= closedWait
	}
}

// replayProgress returns a function for a start to poll. It reports whether the start may return: wait is over and the
// server has moved on to another WAL file, or slowReplayWait is over and it still reads on in the first one. It is
// always false outside the start action, and when a person runs that.
func (s *Server) replayProgress(wait time.Duration) func() bool {
	began, checkedAt, first := time.Now(), time.Time{}, ""
	return func() bool {
		if s.Req.Action != metadata.Start || s.Req.Node() == "" || time.Since(checkedAt) < replayCheckInterval {
			return false
		}
		checkedAt = time.Now()
		file, _ := s.DB.Replaying()
		if first == "" {
			first = file
		}
		if file == "" || time.Since(began) < wait {
			return false
		}
		return file != first || time.Since(began) >= slowReplayWait && s.Replay.ReadsOn()
	}
}

// Launch is a postmaster that has been started, and may not accept connections yet.
type Launch struct {
	postmaster system.Launched
	logPath    string // where its output goes; empty for nowhere
}

func (s *Server) launch(ctx context.Context) (Launch, error) {
	db, err := s.launcher()
	if err != nil {
		return Launch{}, err
	}
	postmaster, err := db.Launch(ctx)
	if err != nil {
		return Launch{}, err
	}
	for _, cause := range postmaster.Unapplied() {
		s.Log.Warnf("PostgreSQL runs without a setting of its own service: %v", cause)
	}
	return Launch{postmaster: postmaster, logPath: s.Conf.LogPath}, nil
}

// exitError returns nil while the postmaster runs. After that it says why it has exited, and where to read more.
func (l Launch) exitError() error {
	ended, how := l.postmaster.Exited()
	if !ended {
		return nil
	}
	if startup := (*datadir.StartupError)(nil); errors.As(how, &startup) {
		return fmt.Errorf("%w; PostgreSQL's messages are in %s", how, l.logPath)
	}
	if how == nil {
		how = errors.New("exited with code 0")
	}
	return fmt.Errorf("PostgreSQL %w, its messages are in %s", how, cmp.Or(l.logPath, "/dev/null"))
}
