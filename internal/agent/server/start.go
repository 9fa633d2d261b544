package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/pg"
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

// WasPrimary says whether the instance, which is down, was a primary when it last ran. A
// base backup was none: it has the pg_control of the primary that it was taken from. Nor
// is one believed to be when its backup_label cannot be read.
func (srv *View) WasPrimary(state pg.State) bool {
	return !srv.MayBeBackup() && state != pg.StateShutDownRecovery && state != pg.StateArchiveRecovery
}

// MayBeBackup says whether pg_control may be that of the server from which the data were
// copied: there is a backup_label, or nobody can tell.
func (srv *View) MayBeBackup() bool {
	backup, err := srv.db.BackupLabel()
	return err != nil || backup
}

// State is what is remembered of the running server.
type State struct {
	// The last promotion on this node, and who voted in it. Voters keep a score until
	// they have had the time to connect.
	Promoted time.Time `json:"promoted,omitzero"`
	Voters   []string  `json:"voters,omitempty"`

	// The replay of a server that accepts no connections yet: its WAL file and since when it is at that file;
	// when a monitor first saw it replay, and how many bytes were left then.
	ReplayFile         string    `json:"replays,omitempty"`
	ReplayFileSince    time.Time `json:"moved,omitzero"`
	ReplayFirstSeen    time.Time `json:"began,omitzero"`
	ReplayBytesAtFirst uint64    `json:"leftOnce,omitempty"`

	ReplayEnd    string `json:"logEnd,omitempty"`   // where the WAL ends that it replays, and
	ReplayEndPID int    `json:"logEndOf,omitempty"` // the startup process that replays it
}

// NotePromotion records that this server has just been promoted, and who has voted.
func (srv *Server) NotePromotion() {
	srv.state.Update(func(m *State) { m.Promoted, m.Voters = srv.host.Now(), srv.req.Transition().Voters })
}

// PromotedAt returns when this server was promoted; zero if that is not known.
func (srv *View) PromotedAt() time.Time { return srv.state.Get().Promoted }

// PromotedBy returns the nodes that voted in this server's promotion.
func (srv *View) PromotedBy() []string { return srv.state.Get().Voters }
