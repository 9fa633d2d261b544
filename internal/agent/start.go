package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/metadata"
)

// start brings the instance up, always as a standby: who is the primary is decided by
// a promotion and by nothing else. A crashed primary replays its own WAL first.
func (a *agent) start(ctx context.Context) (ocf.ExitCode, error) {
	failpoint.Hit("start-begin")
	a.recallConstraints(ctx)
	a.crashes.letStart(ctx)
	if err := a.storage.refuseHung(); err != nil {
		return refuse(err)
	}
	warnOf(a.log, a.conf.ignored)
	if err := a.validator.checkAll(ctx); err != nil {
		return refuse(err)
	}
	processes, _, err := a.server.findProcesses(ctx)
	if err != nil {
		return refuse(reasonAsk.Because(err, a.conf.DataDir))
	}
	if processes.Postmaster != 0 {
		return a.startRunning(ctx)
	}
	if err := a.server.endOrphans(ctx); err != nil {
		return refuse(err)
	}
	control, err := a.db.Control(ctx)
	if err != nil {
		return refuse(a.req.softenIfLate(reasonControl.Because(err, a.conf.DataDir)))
	}
	wasPrimary := a.server.wasPrimary(control.State)
	a.records.storeSeen(ctx, func(s election.Stored) election.Stored { return s.Of(control.SystemIdentifier) })
	a.receiver.drop()
	if err := a.divergence.refuseLeft(ctx); err != nil {
		return refuse(err)
	}
	if err := a.divergence.refuseOldPrimary(ctx, control); err != nil {
		return refuse(err)
	}
	a.ballots.clearOfflineLSN(ctx)
	handover := a.crashes.handsOver(ctx, control)
	replaying, err := a.server.startAfterCrash(ctx, handover)
	if err != nil {
		return refuse(err)
	}
	failpoint.Hit("start-up")
	a.forget()
	if replaying {
		a.leaveReplaying(ctx, wasPrimary)
		return ocf.Success, nil
	}
	if err := a.divergence.refuseDiverged(ctx); err != nil {
		return refuse(err)
	}
	if handover && a.conf.AfterCrash == metadata.AfterCrashFailover {
		a.standby.noteNotStreaming()
		a.voter.yieldAfterCrash(ctx)
		return ocf.Success, nil
	}
	a.scores.retryPromotion(ctx)
	a.voter.nominateAfterStart(ctx, wasPrimary)
	return ocf.Success, nil
}

// retryPromotion is for an instance whose promotion has failed when no other node had a score. Pacemaker starts it again without
// promoting it, and looks anew only when something changes. So its score does.
func (sc *scoreKeeper) retryPromotion(ctx context.Context) {
	n, self := sc.req.Notify, sc.req.Node()
	if !slices.Contains(n.Promoted, self) || len(n.Promote) > 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	scores, err := sc.read(ctx, n.Active)
	if err == nil && scores[self] == election.ScorePrimary && !anyPositiveBeside(scores, self) {
		err = sc.crm.SetScore(ctx, self, sc.req.Instance, election.ScoreFirstStart)
	}
	if err != nil {
		sc.log.Infof("Pacemaker may not try another promotion until the monitors ask for one: %v", err)
	}
}

// startRunning is start on an instance that is up: success when it is a standby, and is
// to stay one.
func (a *agent) startRunning(ctx context.Context) (ocf.ExitCode, error) {
	status, err := a.server.statusOrRole(ctx)
	switch {
	case err != nil:
		return refuse(reasonAsk.Because(err, a.conf.DataDir))
	case !status.InRecovery:
		return refuse(reasonStartPrimary.With(a.conf.DataDir))
	}
	promoting, err := a.server.isPromoting(ctx)
	switch {
	case err != nil:
		return refuse(reasonAsk.Because(err, a.conf.DataDir))
	case promoting:
		return refuse(reasonStartPromoting.With(a.conf.DataDir))
	}
	status, err = a.server.statusOrRole(ctx)
	if err != nil || !status.InRecovery { // the order has been carried out meanwhile
		return refuse(reasonStartPrimary.With(a.conf.DataDir))
	}
	if !status.Streams() {
		if err := a.divergence.refuseDiverged(ctx); err != nil {
			return refuse(err)
		}
	}
	return ocf.Success, nil
}

// startStandby sets the instance up as a standby, starts it and waits until it
// answers. At its return the instance runs, in recovery.
//
// It never does so as somebody else than the system user, whom the data may have been
// taken from, or given to, by now: see actAs. A user that could not be looked up in time
// bans no node here either, where a demotion comes by.
func (srv *serverControl) startStandby(ctx context.Context) error {
	if srv.conf.noStart != nil {
		return srv.req.softenIfLate(srv.conf.noStart)
	}
	if err := srv.db.SetStandby(ctx); err != nil {
		if errors.Is(err, pg.ErrNotRegular) {
			return reasonSignalFile.Because(err)
		}
		if !errors.Is(err, fs.ErrPermission) {
			return reasonStart.Because(err, srv.conf.DataDir)
		}
		return reasonStandbySignal.Because(err)
	}
	failpoint.Hit("start-signal")
	srv.prepareOutput()
	again, err := srv.launchStandby(ctx)
	if errors.Is(err, errArchiveHangs) {
		return srv.startWithoutArchive(ctx)
	}
	if err != nil && again {
		srv.log.Warnf("%v: it is started once more", err)
		if err := srv.endOrphans(ctx); err != nil {
			return err
		}
		_, err = srv.launchStandby(ctx)
	}
	if err != nil {
		return reasonStart.Because(err, srv.conf.DataDir)
	}
	srv.claim.ensureWatcher(ctx)
	return nil
}

// launchStandby starts the server and waits until it is up. again says that another
// attempt makes sense: somebody killed the postmaster, often the kernel for want of
// memory. PostgreSQL itself would have come back from that in a moment; a start that
// fails makes Pacemaker keep the instance off the node until a person comes
// (start-failure-is-fatal).
func (srv *serverControl) launchStandby(ctx context.Context) (again bool, err error) {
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
func (srv *serverControl) clearStaleLock() {
	cleared, err := srv.db.ClearStaleLock()
	switch {
	case err != nil:
		srv.log.Warnf("postmaster.pid is left as it is: %v", err)
	case cleared:
		srv.log.Warnf("removed a postmaster.pid in %s whose postmaster is gone", srv.conf.DataDir)
	}
}

// awaitStandby waits until the instance takes connections, by the status that the
// postmaster writes into postmaster.pid, and asks it for its role.
func (srv *serverControl) awaitStandby(ctx context.Context, server system.Launched) error {
	moves, hangs := srv.replayMoves(), srv.archiveHangs()
	err := poll(ctx, pollInterval, func() (bool, error) {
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
	status, err := srv.statusOrRole(ctx)
	if err == nil && !status.InRecovery {
		err = fmt.Errorf("the server came up as a primary, in spite of standby.signal")
	}
	return err
}

// ended says why the postmaster gave up, and where to read more.
func (srv *serverControl) ended(how error) error {
	if said := (*pg.GaveUpError)(nil); errors.As(how, &said) {
		return fmt.Errorf("%w; PostgreSQL's messages are in %s", how, srv.conf.logPath)
	}
	if how == nil {
		how = errors.New("exited with code 0")
	}
	return fmt.Errorf("PostgreSQL %w, its messages are in %s", how, cmp.Or(srv.conf.logPath, os.DevNull))
}

// wasPrimary says whether the instance, which is down, was a primary when it last ran. A
// base backup was none: it has the pg_control of the primary that it was taken from. Nor
// is one believed to be when its backup_label cannot be read.
func (srv *serverControl) wasPrimary(state pg.State) bool {
	return !srv.mayBeBackup() && state != pg.StateShutDownRecovery && state != pg.StateArchiveRecovery
}

// mayBeBackup says whether pg_control may be that of the server from which the data were
// copied: there is a backup_label, or nobody can tell.
func (srv *serverControl) mayBeBackup() bool {
	backup, err := srv.db.BackupLabel()
	return err != nil || backup
}

// nominateAfterStart finds out who is to be promoted, when nobody has a promotion score: at the
// first start of a cluster, after all of it was down, and when an election waited for
// this node. An instance is up here and so is consistent: PostgreSQL takes no connection
// before.
func (vt *electionVoter) nominateAfterStart(ctx context.Context, wasPrimary bool) {
	n := vt.req.Notify
	if len(without(n.Promoted, vt.req.Node())) > 0 && len(n.Demote) == 0 {
		return // there is a primary, and it stays one
	}
	if !wasPrimary && (!n.Present() || len(n.Promoted) > 0) {
		return // there is a primary
	}
	ctx, cancel := context.WithTimeout(ctx, 3*attrdTimeout)
	defer cancel()
	if wasPrimary { // the monitors ask again, should this fail
		vt.state.update(func(m *voteState) { m.WasPrimary = true })
	}
	if len(n.Promote) > 0 {
		return // by this very transition
	}
	result, err := vt.nominate(ctx, occasion{patient: true})
	if err != nil {
		vt.log.Warnf("it is not known whether this node should be promoted first: %v", err)
	}
	if result.waiting.text != "" {
		vt.log.Infof("%s", result.waiting.text)
	}
}

// serverState is what is remembered of the running server.
type serverState struct {
	// The last promotion on this node, and who voted in it. Voters keep a score until
	// they have had the time to connect.
	Promoted time.Time `json:"promoted,omitzero"`
	Voters   []string  `json:"voters,omitempty"`

	// The replay of a server that accepts no connections yet: its WAL file and since when it is at that file;
	// when a monitor first saw it replay, and how many bytes were left then.
	Replays         string    `json:"replays,omitempty"`
	ReplayFileSince time.Time `json:"moved,omitzero"`
	ReplayFirstSeen time.Time `json:"began,omitzero"`
	ReplayLeftFirst uint64    `json:"leftOnce,omitempty"`

	LogEnd   string `json:"logEnd,omitempty"`   // where the WAL ends that it replays, and
	LogEndOf int    `json:"logEndOf,omitempty"` // the startup process that replays it
}

// notePromotion records that this server has just been promoted, and who has voted.
func (srv *serverControl) notePromotion() {
	srv.state.update(func(m *serverState) { m.Promoted, m.Voters = srv.host.Now(), srv.req.transition().Voters })
}

// promotedAt returns when this server was promoted; zero if that is not known.
func (srv *serverControl) promotedAt() time.Time { return srv.state.get().Promoted }

// promotedBy returns the nodes that voted in this server's promotion.
func (srv *serverControl) promotedBy() []string { return srv.state.get().Voters }

// startAfterCrash is startStandby for the start action. replaying reports that the server accepts no connections yet, and
// makes progress. With handover, the start does not wait for the end of a replay at all.
func (srv *serverControl) startAfterCrash(ctx context.Context, handover bool) (replaying bool, err error) {
	srv.handover = handover
	err = srv.startStandby(ctx)
	return srv.replays, err
}
