package agent

import (
	"context"
	"errors"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/standby"
	"pgsqlms/internal/agent/syncrep"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/resource/parameters"
	"pgsqlms/internal/sys/failpoint"
	"pgsqlms/metadata"
)

// phases has the work of each notification that has any.
var phases = map[string]func(*agent, context.Context) error{
	"pre-start":        (*agent).beforeStart,
	"pre-demote":       (*agent).beforeDemote,
	action.PrePromote:  (*agent).beforePromote,
	action.PostPromote: (*agent).afterPromote,
	action.PostStop:    (*agent).afterStop,
}

// idle reports whether a request is a notification with nothing to do. Most are. Pacemaker waits for each on all nodes,
// and clients wait for Pacemaker, so not even the parameters are read then.
func idle(r ocf.Request) bool {
	if r.Action != metadata.Notify {
		return false
	}
	phase := r.Notify.Phase()
	if phase == action.PrePromote { // in a switchover nobody votes
		return r.Notify.Problem() == nil && !peers.HasStopsToNote(r, r.Notify.Promote) &&
			election.Classify(action.Lists(r.Notify)).Kind == election.Switchover
	}
	if phase == action.PostPromote {
		return !standby.MayCascade(r) && !syncrep.PromotesWithoutStandby(r)
	}
	if syncMode, _ := r.Param(metadata.Sync); phase == action.PostStop {
		return !standby.LeavesNoPrimary(r) &&
			(!slices.Contains(r.Notify.Promoted, r.Node()) || !parameters.ManagesList(syncMode))
	}
	return phases[phase] == nil
}

// notify prepares the actions of a transition. Pacemaker ignores its result, so it always succeeds, and what promote
// must know is passed in private attributes. The whole transition waits for it, so whatever can wait is left to the new
// primary's monitors.
func (a *agent) notify(ctx context.Context) (ocf.ExitCode, error) {
	if err := phases[a.Req.Notify.Phase()](a, ctx); err != nil { // the others are idle
		a.Log.Warnf("notification %s: %v", a.Req.Notify.Phase(), err)
		a.Journal.NoteError(err)
	}
	return ocf.Success, nil
}

// beforeStart prepares this node for the start of an instance on another one.
func (a *agent) beforeStart(ctx context.Context) error {
	a.Standby.BeforeStart()
	var senders error
	record := parallel.Both(func() {
		senders = a.List.BeforeStart(ctx)
	}, func() error { return a.Records.BeforeStart(ctx) })
	return errors.Join(senders, record)
}

// afterStop handles the stop or the fencing of other nodes.
func (a *agent) afterStop(ctx context.Context) error {
	a.Standby.AfterStop()
	return a.List.AfterStop(ctx)
}

// beforePromote has this node vote.
func (a *agent) beforePromote(ctx context.Context) error {
	a.Server.PauseRestore()
	a.startDemoted(ctx)
	return a.Follower.AfterVote(ctx, func() error { return a.Voter.BeforePromote(ctx) })
}

// afterPromote handles the end of a promotion: on a new primary without a standby, and on the standbys of a switchover.
func (a *agent) afterPromote(ctx context.Context) error {
	if syncrep.PromotesWithoutStandby(a.Req.Request) {
		return a.List.AfterPromote(ctx)
	}
	a.Hosts.AfterSwitchover(ctx)
	if a.Demoted.Deferral() == server.UntilPromotion {
		a.startDemoted(ctx)
	}
	return a.Standby.AfterPromote(ctx)
}

// beforeDemote does ahead of time, while clients can still write, what the demotion and the promotion would have to
// wait for.
func (a *agent) beforeDemote(ctx context.Context) error {
	a.Server.PauseRestore() // a standby turns to the archive as soon as its primary is gone
	noted := peers.NoteStops(a.Req, a.Dir, a.Req.Notify.Demote)
	a.Cause.FindLater(ctx)
	a.startDemoted(ctx)
	a.Primary.WriteUnwrittenPromotion(ctx)
	role := errors.Join(a.Primary.SettleTwoPrimaries(ctx), a.Scores.KeepRole(ctx))
	defer a.Background.Wait()
	a.Background.Go(func() { a.Promoter.AskArchiveBeforeSwitchover(ctx) })
	a.Background.Go(func() { a.Links.BeforeSwitchover(ctx) })
	a.Background.Go(func() { a.Follower.BeforeDemote(ctx) })
	var vote error
	checkpoint := parallel.Both(
		func() {
			a.Records.BoundFlushedLSN(ctx) // no monitor may have done that, and afterwards no primary can be asked
			vote = errors.Join(a.Records.ConsentToMove(ctx), a.Ballots.VoteForPAF(ctx, a.Req.Node()))
		},
		func() error { return a.prepareShutdown(ctx) })
	return errors.Join(noted, role, vote, checkpoint)
}

// prepareShutdown shortens the shutdown of a primary that is to be demoted: it writes the dirty buffers, and
// disconnects stalled standbys. A slow checkpoint is repeated while half of the action's time is left and another node
// is to be promoted.
//
// In a switchover the archiver is paused, so that the shutdown does not wait for it: the next primary archives the
// rest. A primary that is stopped next may stay away, and so archives what it can.
func (a *agent) prepareShutdown(ctx context.Context) error {
	if !slices.Contains(a.Req.Notify.Demote, a.Req.Node()) || a.Storage.HasHung() {
		return nil
	}
	conn, err := a.Server.ConnectToPrimary(ctx)
	if err != nil {
		a.Log.Infof("no checkpoint before the demotion: %v", err)
		return nil
	}
	defer conn.Close()
	if a.Req.MovesOnlyPrimary() {
		a.Server.PauseArchiver(ctx, conn)
		a.Server.AwaitArchiver(ctx) // before the checkpoint, since clients write meanwhile
	}
	failpoint.Hit("notify-checkpoint")
	again := func() bool { return time.Until(a.Req.Deadline) >= a.Req.Timeout/2 && a.Req.HasSuccessor() }
	if err := server.CheckpointRepeatedly(ctx, conn, again); err != nil {
		return err
	}
	if a.Server.DisconnectStalledStandbys(ctx) {
		return server.CheckpointRepeatedly(ctx, conn, again) // clients have written meanwhile
	}
	return nil
}
