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
)

// StartStandby sets the instance up as a standby, starts it and waits until it
// answers. At its return the instance runs, in recovery.
//
// It never does so as somebody else than the system user, whom the data may have been
// taken from, or given to, by now: see actAs. A user that could not be looked up in time
// bans no node here either, where a demotion comes by.
func (srv *Server) StartStandby(ctx context.Context) error {
	if srv.conf.StartRefusal != nil {
		return srv.req.SoftenIfLate(srv.conf.StartRefusal)
	}
	if err := srv.db.SetStandby(ctx); err != nil {
		if errors.Is(err, pg.ErrNotRegular) {
			return reason.StandbySignalNotRegular.Because(err)
		}
		if !errors.Is(err, fs.ErrPermission) {
			return reason.Start.Because(err, srv.conf.DataDir)
		}
		return reason.StandbySignalDenied.Because(err)
	}
	failpoint.Hit("start-signal")
	srv.prepareOutput()
	again, err := srv.launchStandby(ctx)
	if errors.Is(err, errArchiveHangs) {
		return srv.startWithoutArchive(ctx)
	}
	if err != nil && again {
		srv.log.Warnf("%v: it is started once more", err)
		if err := srv.EndOrphans(ctx); err != nil {
			return err
		}
		_, err = srv.launchStandby(ctx)
	}
	if err != nil {
		return reason.Start.Because(err, srv.conf.DataDir)
	}
	srv.claim.EnsureWatcher(ctx)
	return nil
}

// launchStandby starts the server and waits until it is up. again says that another
// attempt makes sense: somebody killed the postmaster, often the kernel for want of
// memory. PostgreSQL itself would have come back from that in a moment; a start that
// fails makes Pacemaker keep the instance off the node until a person comes
// (start-failure-is-fatal).
func (srv *Server) launchStandby(ctx context.Context) (again bool, err error) {
	srv.clearStaleLock()
	server, err := srv.db.Launch(ctx)
	if err != nil {
		return false, err
	}
	failpoint.Hit("start-launched")
	err = srv.awaitStandby(ctx, server)
	return server.Killed(), err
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

// awaitStandby waits until the instance takes connections, by the status that the
// postmaster writes into postmaster.pid, and asks it for its role.
func (srv *Server) awaitStandby(ctx context.Context, server system.Launched) error {
	moves, hangs := srv.replayMoves(), srv.archiveHangs()
	err := timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		if ended, how := server.Exited(); ended {
			return false, srv.ended(how)
		}
		if hangs() {
			return false, errArchiveHangs
		}
		ready := srv.db.PostmasterStatus() == pg.StatusReady
		srv.replays = !ready && moves()
		return ready || srv.replays, nil
	})
	if srv.replays || errors.Is(err, errArchiveHangs) {
		return err
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("postmaster %d was still not ready after %s, and replays nothing",
			server.Pid(), srv.req.Timeout)
	}
	if err != nil {
		return fmt.Errorf("%w (postmaster %d)", err, server.Pid())
	}
	status, err := srv.StatusOrRole(ctx)
	if err == nil && !status.InRecovery {
		err = fmt.Errorf("the server came up as a primary, in spite of standby.signal")
	}
	return err
}

// ended says why the postmaster gave up, and where to read more.
func (srv *Server) ended(how error) error {
	if said := (*pg.StartupError)(nil); errors.As(how, &said) {
		return fmt.Errorf("%w; PostgreSQL's messages are in %s", how, srv.conf.LogPath)
	}
	if how == nil {
		how = errors.New("exited with code 0")
	}
	return fmt.Errorf("PostgreSQL %w, its messages are in %s", how, cmp.Or(srv.conf.LogPath, "/dev/null"))
}

// WasPrimary says whether the instance, which is down, was a primary when it last ran. A
// base backup was none: it has the pg_control of the primary that it was taken from. Nor
// is one believed to be when its backup_label cannot be read.
func (srv *Server) WasPrimary(state pg.State) bool {
	return !srv.MayBeBackup() && state != pg.StateShutDownRecovery && state != pg.StateArchiveRecovery
}

// MayBeBackup says whether pg_control may be that of the server from which the data were
// copied: there is a backup_label, or nobody can tell.
func (srv *Server) MayBeBackup() bool {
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
func (srv *Server) PromotedAt() time.Time { return srv.state.Get().Promoted }

// PromotedBy returns the nodes that voted in this server's promotion.
func (srv *Server) PromotedBy() []string { return srv.state.Get().Voters }

// StartAfterCrash is StartStandby for the start action. replaying reports that the server accepts no connections yet, and
// makes progress. With handover, the start does not wait for the end of a replay at all.
func (srv *Server) StartAfterCrash(ctx context.Context, handover bool) (replaying bool, err error) {
	srv.handover = handover
	err = srv.StartStandby(ctx)
	return srv.replays, err
}

func (srv *Server) openInstance() { srv.db = srv.open(srv.conf.Instance()) }
