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
	a.letStart(ctx)
	if err := a.refuseHung(); err != nil {
		return refuse(err)
	}
	warnOf(a.log, a.conf.ignored)
	if err := a.validateAll(ctx); err != nil {
		return refuse(err)
	}
	processes, _, err := a.findServer(ctx)
	if err != nil {
		return refuse(reasonAsk.Because(err, a.conf.DataDir))
	}
	if processes.Postmaster != 0 {
		return a.startRunning(ctx)
	}
	if err := a.endOrphans(ctx); err != nil {
		return refuse(err)
	}
	control, err := a.db.Control(ctx)
	if err != nil {
		return refuse(a.orLate(reasonControl.Because(err, a.conf.DataDir)))
	}
	wasPrimary := a.wasPrimary(control.State)
	a.storeSeen(ctx, func(s election.Stored) election.Stored { return s.Of(control.SystemIdentifier) })
	a.dropPromise()
	if err := a.refuseLeft(ctx); err != nil {
		return refuse(err)
	}
	if err := a.refuseOldPrimary(ctx, control); err != nil {
		return refuse(err)
	}
	a.recant(ctx)
	handover := a.handsOver(ctx, control)
	replaying, err := a.startAfterCrash(ctx, handover)
	if err != nil {
		return refuse(err)
	}
	failpoint.Hit("start-up")
	a.forget()
	if replaying {
		a.leaveReplaying(ctx, wasPrimary)
		return ocf.Success, nil
	}
	if err := a.refuseDiverged(ctx); err != nil {
		return refuse(err)
	}
	if handover && a.conf.AfterCrash == metadata.AfterCrashFailover {
		a.noteNotStreaming()
		a.yield(ctx)
		return ocf.Success, nil
	}
	a.askAgain(ctx)
	a.firstScore(ctx, wasPrimary)
	return ocf.Success, nil
}

// askAgain is for an instance whose promotion has failed when no other node had a score. Pacemaker starts it again without
// promoting it, and looks anew only when something changes. So its score does.
func (a *agent) askAgain(ctx context.Context) {
	n, self := a.req.Notify, a.req.Node()
	if !slices.Contains(n.Promoted, self) || len(n.Promote) > 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, attributeWait)
	defer cancel()
	scores, err := a.readScores(ctx, n.Active)
	if err == nil && scores[self] == election.ScorePrimary && !anyPositiveBeside(scores, self) {
		err = a.crm.SetScore(ctx, self, a.req.Instance, election.ScoreFirstStart)
	}
	if err != nil {
		a.log.Infof("Pacemaker may not try another promotion until the monitors ask for one: %v", err)
	}
}

// startRunning is start on an instance that is up: success when it is a standby, and is
// to stay one.
func (a *agent) startRunning(ctx context.Context) (ocf.ExitCode, error) {
	status, err := a.lookAnyway(ctx)
	switch {
	case err != nil:
		return refuse(reasonAsk.Because(err, a.conf.DataDir))
	case !status.InRecovery:
		return refuse(reasonStartPrimary.With(a.conf.DataDir))
	}
	promoting, err := a.promotingAnyway(ctx)
	switch {
	case err != nil:
		return refuse(reasonAsk.Because(err, a.conf.DataDir))
	case promoting:
		return refuse(reasonStartPromoting.With(a.conf.DataDir))
	}
	status, err = a.lookAnyway(ctx)
	if err != nil || !status.InRecovery { // the order has been carried out meanwhile
		return refuse(reasonStartPrimary.With(a.conf.DataDir))
	}
	if !status.Streams() {
		if err := a.refuseDiverged(ctx); err != nil {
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
func (a *agent) startStandby(ctx context.Context) error {
	if a.conf.noStart != nil {
		return a.orLate(a.conf.noStart)
	}
	if err := a.db.SetStandby(ctx); err != nil {
		if errors.Is(err, pg.ErrNotRegular) {
			return reasonSignalFile.Because(err)
		}
		if !errors.Is(err, fs.ErrPermission) {
			return reasonStart.Because(err, a.conf.DataDir)
		}
		return reasonStandbySignal.Because(err)
	}
	failpoint.Hit("start-signal")
	a.prepareOutput()
	again, err := a.launchStandby(ctx)
	if errors.Is(err, errArchiveHangs) {
		return a.startWithoutArchive(ctx)
	}
	if err != nil && again {
		a.log.Warnf("%v: it is started once more", err)
		if err := a.endOrphans(ctx); err != nil {
			return err
		}
		_, err = a.launchStandby(ctx)
	}
	if err != nil {
		return reasonStart.Because(err, a.conf.DataDir)
	}
	a.watchPostmaster(ctx)
	return nil
}

// launchStandby starts the server and waits until it is up. again says that another
// attempt makes sense: somebody killed the postmaster, often the kernel for want of
// memory. PostgreSQL itself would have come back from that in a moment; a start that
// fails makes Pacemaker keep the instance off the node until a person comes
// (start-failure-is-fatal).
func (a *agent) launchStandby(ctx context.Context) (again bool, err error) {
	a.clearStaleLock()
	server, err := a.db.Launch(ctx)
	if err != nil {
		return false, err
	}
	failpoint.Hit("start-launched")
	err = a.awaitStandby(ctx, server)
	return server.Killed(), err
}

// clearStaleLock takes away a postmaster.pid that would keep PostgreSQL from starting:
// after a reboot its process number may be that of another instance's process.
func (a *agent) clearStaleLock() {
	cleared, err := a.db.ClearStaleLock()
	switch {
	case err != nil:
		a.log.Warnf("postmaster.pid is left as it is: %v", err)
	case cleared:
		a.log.Warnf("removed a postmaster.pid in %s whose postmaster is gone", a.conf.DataDir)
	}
}

// awaitStandby waits until the instance takes connections, by the status that the
// postmaster writes into postmaster.pid, and asks it for its role.
func (a *agent) awaitStandby(ctx context.Context, server system.Launched) error {
	moves, hangs := a.replayMoves(), a.archiveHangs()
	err := poll(ctx, pollEvery, func() (bool, error) {
		if ended, how := server.Exited(); ended {
			return false, a.ended(how)
		}
		if hangs() {
			return false, errArchiveHangs
		}
		ready := a.db.PostmasterStatus() == pg.StatusReady
		a.replays = !ready && moves()
		return ready || a.replays, nil
	})
	if a.replays || errors.Is(err, errArchiveHangs) {
		return err
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("postmaster %d was still not ready after %s, and replays nothing",
			server.Pid(), a.req.Timeout)
	}
	if err != nil {
		return fmt.Errorf("%w (postmaster %d)", err, server.Pid())
	}
	status, err := a.lookAnyway(ctx)
	if err == nil && !status.InRecovery {
		err = fmt.Errorf("the server came up as a primary, in spite of standby.signal")
	}
	return err
}

// ended says why the postmaster gave up, and where to read more.
func (a *agent) ended(how error) error {
	if said := (*pg.GaveUpError)(nil); errors.As(how, &said) {
		return fmt.Errorf("%w; PostgreSQL's messages are in %s", how, a.conf.logPath)
	}
	if how == nil {
		how = errors.New("exited with code 0")
	}
	return fmt.Errorf("PostgreSQL %w, its messages are in %s", how, cmp.Or(a.conf.logPath, os.DevNull))
}

// wasPrimary says whether the instance, which is down, was a primary when it last ran. A
// base backup was none: it has the pg_control of the primary that it was taken from. Nor
// is one believed to be when its backup_label cannot be read.
func (a *agent) wasPrimary(state pg.State) bool {
	return !a.mayBeBackup() && state != pg.StateShutDownRecovery && state != pg.StateArchiveRecovery
}

// mayBeBackup says whether pg_control may be that of the server from which the data were
// copied: there is a backup_label, or nobody can tell.
func (a *agent) mayBeBackup() bool {
	backup, err := a.db.BackupLabel()
	return err != nil || backup
}

// firstScore finds out who is to be promoted, when nobody has a promotion score: at the
// first start of a cluster, after all of it was down, and when an election waited for
// this node. An instance is up here and so is consistent: PostgreSQL takes no connection
// before.
func (a *agent) firstScore(ctx context.Context, wasPrimary bool) {
	n := a.req.Notify
	if len(without(n.Promoted, a.req.Node())) > 0 && len(n.Demote) == 0 {
		return // there is a primary, and it stays one
	}
	if !wasPrimary && (!n.Present() || len(n.Promoted) > 0) {
		return // there is a primary
	}
	ctx, cancel := context.WithTimeout(ctx, 3*attributeWait)
	defer cancel()
	if wasPrimary { // the monitors ask again, should this fail
		a.remember(func(m *memory) { m.WasPrimary = true })
	}
	if len(n.Promote) > 0 {
		return // by this very transition
	}
	result, err := a.nominate(ctx, occasion{patient: true})
	if err != nil {
		a.log.Warnf("it is not known whether this node should be promoted first: %v", err)
	}
	if result.waiting.text != "" {
		a.log.Infof("%s", result.waiting.text)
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
func (a *agent) notePromotion() {
	a.remember(func(m *memory) { m.Promoted, m.Voters = a.host.Now(), a.transition().Voters })
}

// promotedAt returns when this server was promoted; zero if that is not known.
func (a *agent) promotedAt() time.Time { return a.remembered().Promoted }

// promotedBy returns the nodes that voted in this server's promotion.
func (a *agent) promotedBy() []string { return a.remembered().Voters }

// startAfterCrash is startStandby for the start action. replaying reports that the server accepts no connections yet, and
// makes progress. With handover, the start does not wait for the end of a replay at all.
func (a *agent) startAfterCrash(ctx context.Context, handover bool) (replaying bool, err error) {
	a.handover = handover
	err = a.startStandby(ctx)
	return a.replays, err
}
