package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/pg"
	"pgsqlms/metadata"
)

// StartStandby sets the instance up as a standby, starts it, and waits until it accepts connections.
func (srv *Server) StartStandby(ctx context.Context) error {
	_, err := srv.startStandby(ctx, replayWait)
	return err
}

// StartAfterCrash is StartStandby for the start action. replaying reports that the server accepts no connections yet, and
// makes progress. With handover, the start does not wait for the end of a replay at all.
func (srv *Server) StartAfterCrash(ctx context.Context, handover bool) (replaying bool, err error) {
	if handover {
		return srv.startStandby(ctx, 0)
	}
	return srv.startStandby(ctx, replayWait)
}

// startStandby starts the instance as a standby. In the start action it waits only as long as wait for a crash recovery that
// makes progress, and then returns replaying.
//
// It refuses to act as anybody but system_user, also in a demotion, which validates nothing: the data directory may have
// changed its owner since the last start (see config.Config.StartRefusal). A user that could not be looked up in time does not
// ban the node.
func (srv *Server) startStandby(ctx context.Context, wait time.Duration) (replaying bool, err error) {
	if srv.conf.StartRefusal != nil {
		return false, srv.req.SoftenIfLate(srv.conf.StartRefusal)
	}
	if err := srv.setStandby(ctx); err != nil {
		return false, err
	}
	failpoint.Hit("start-signal")
	starter := srv.withOutput()
	replaying, killed, err := starter.launchStandby(ctx, wait)
	if errors.Is(err, errArchiveHangs) {
		srv.log.Warnf("the start of %s is held up by restore_command, which has brought nothing for %s: it is started without it",
			srv.conf.DataDir, RestoreCommandTimeout)
		return starter.restartAs(ctx, starter.withoutArchive(), wait)
	}
	if err != nil && killed {
		// Often the kernel has killed it for lack of memory. A failed start would keep the instance off this node until an
		// administrator cleans up (start-failure-is-fatal).
		srv.log.Warnf("%v: it is started once more", err)
		if err := srv.EndOrphans(ctx); err != nil {
			return false, err
		}
		replaying, _, err = starter.launchStandby(ctx, wait)
	}
	if err != nil {
		return false, reason.Start.Because(err, srv.conf.DataDir)
	}
	srv.claim.EnsureWatcher(ctx)
	return replaying, nil
}

// setStandby creates standby.signal, and turns a failure into an exit reason.
func (srv *Server) setStandby(ctx context.Context) error {
	switch err := srv.db.SetStandby(ctx); {
	case err == nil:
		return nil
	case errors.Is(err, pg.ErrNotRegular):
		return reason.StandbySignalNotRegular.Because(err)
	case errors.Is(err, fs.ErrPermission):
		return reason.StandbySignalDenied.Because(err)
	default:
		return reason.Start.Because(err, srv.conf.DataDir)
	}
}

// withOutput creates the file that a new postmaster writes to, owned by its user, and returns the Server that is to launch it.
// Without the file PostgreSQL's output is lost, which is no reason not to start.
func (srv *Server) withOutput() *Server {
	err := srv.host.PrepareLog(srv.conf.LogPath, srv.conf.User)
	if err == nil {
		return srv
	}
	srv.log.Warnf("PostgreSQL's output goes to /dev/null: %v", err)
	conf := *srv.conf
	conf.LogPath = ""
	return srv.withConfig(conf)
}

// clearStaleLock takes away a postmaster.pid that would keep PostgreSQL from starting:
// after a reboot its process number may be that of another instance's process.
func (srv *Server) clearStaleLock() {
	cleared, err := srv.db.ClearStalePidFile()
	switch {
	case err != nil:
		srv.log.Warnf("postmaster.pid is left as it is: %v", err)
	case cleared:
		srv.log.Warnf("removed a postmaster.pid in %s whose postmaster is gone", srv.conf.DataDir)
	}
}

// launchStandby starts the postmaster and waits as awaitStandby does. killed reports that a signal has ended the postmaster.
func (srv *Server) launchStandby(ctx context.Context, wait time.Duration) (replaying, killed bool, err error) {
	srv.clearStaleLock()
	launch, err := srv.launch(ctx)
	if err != nil {
		return false, false, err
	}
	failpoint.Hit("start-launched")
	replaying, err = srv.awaitStandby(ctx, launch, wait)
	return replaying, launch.postmaster.Killed(), err
}

// awaitStandby waits until postmaster.pid says that the server accepts connections, and then verifies that it is a standby.
// It returns earlier, with replaying, when replayMoves allows that.
func (srv *Server) awaitStandby(ctx context.Context, launch Launch, wait time.Duration) (replaying bool, err error) {
	moves, hangs := srv.replayMoves(wait), srv.archiveHangs()
	err = timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		if err := launch.exitError(); err != nil {
			return false, err
		}
		if hangs() {
			return false, errArchiveHangs
		}
		ready := srv.db.PostmasterStatus() == pg.StatusReady
		replaying = !ready && moves()
		return ready || replaying, nil
	})
	switch {
	case replaying, errors.Is(err, errArchiveHangs):
		return replaying, err
	case errors.Is(err, context.DeadlineExceeded):
		return false, fmt.Errorf("postmaster %d was still not ready after %s, and replays nothing",
			launch.postmaster.Pid(), srv.req.Timeout)
	case err != nil:
		return false, fmt.Errorf("%w (postmaster %d)", err, launch.postmaster.Pid())
	}
	status, err := srv.StatusOrRole(ctx)
	if err == nil && !status.InRecovery {
		err = errors.New("the server came up as a primary, in spite of standby.signal")
	}
	return false, err
}

// replayMoves is asked again and again by a start. It says whether the server has been seen to go from one file of the
// log to another, and the start need not wait any longer. For a demotion, whose server was shut down, and for
// a person, it never says so.
func (srv *Server) replayMoves(wait time.Duration) func() bool {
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
		return time.Since(began) >= wait && file != "" && file != first
	}
}

// Launch is a postmaster that has been started, and may not accept connections yet.
type Launch struct {
	postmaster system.Launched
	logPath    string // where its output goes; empty for nowhere
}

func (srv *Server) launch(ctx context.Context) (Launch, error) {
	postmaster, err := srv.db.Launch(ctx)
	return Launch{postmaster: postmaster, logPath: srv.conf.LogPath}, err
}

// exitError returns nil while the postmaster runs. After that it says why it has exited, and where to read more.
func (l Launch) exitError() error {
	ended, how := l.postmaster.Exited()
	if !ended {
		return nil
	}
	if startup := (*pg.StartupError)(nil); errors.As(how, &startup) {
		return fmt.Errorf("%w; PostgreSQL's messages are in %s", how, l.logPath)
	}
	if how == nil {
		how = errors.New("exited with code 0")
	}
	return fmt.Errorf("PostgreSQL %w, its messages are in %s", how, cmp.Or(l.logPath, "/dev/null"))
}
