package diverge

import (
	"context"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
)

// RefuseBeforeStart returns an error if the cluster has a primary, and the WAL on this node's disk has diverged from it.
//
// This cannot wait until PostgreSQL runs. A WAL receiver first reports how far the standby has replayed, on whatever timeline,
// and the primary takes that for an acknowledgement. The WAL on the disk includes what a crashed server has yet to replay.
func (j *Judge) RefuseBeforeStart(ctx context.Context) error {
	f := Facts{Promoted: j.Peers.CurrentPrimaries(ctx)}
	if !j.hasPrimary(f) {
		return nil
	}
	v := j.decide(ctx, BeforeStart, &f)
	if v.Outcome == Unknown && f.Answer != nil && f.Answer.Err != nil {
		j.Log.Warnf("it is not known before the start whether this node can follow the primary: %v", f.Answer.Err)
	}
	if v.Outcome == Unknown && f.servesOtherTimelineOfSameNumber() {
		return j.refuseBeside(ctx, f.Answer.Upstream.Address, f.Answer.Upstream.Timeline)
	}
	err := j.refuse(ctx, v)
	if err != nil && f.Local != nil {
		j.askForCheckpoint(ctx, f.Local.Record)
	}
	return err
}

// RefuseAfterStart returns an error if the cluster has a primary, and the running standby has diverged from it.
func (j *Judge) RefuseAfterStart(ctx context.Context) error {
	f := Facts{Promoted: j.Req.StayingPrimaries()}
	if !j.hasPrimary(f) {
		return nil
	}
	j.awaitLocalWAL(ctx)
	return j.refuse(ctx, j.decide(ctx, AfterStart, &f))
}

// hasPrimary reports whether there is a primary to compare with, in the cluster or at the site that it follows.
func (j *Judge) hasPrimary(f Facts) bool { return len(f.Promoted) > 0 || j.Conf.RemotePrimary != "" }

// awaitLocalWAL waits briefly until the standby has replayed the WAL that it was started with: a divergence does not show
// before. An instance that died before the first checkpoint after its promotion accepts connections much earlier, because
// it still takes itself for a standby. A divergence that is missed here costs one more start, which PostgreSQL then refuses.
func (j *Judge) awaitLocalWAL(ctx context.Context) {
	wait, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	err := timing.Poll(wait, timing.ConnectInterval, func() (bool, error) { return j.DB.ReplayedLocalWAL(wait) })
	if err != nil && (!query.IsStartingUp(err) || !j.Server.Replay.HasEnded(ctx)) {
		j.Log.Infof("the primary is asked before this instance has replayed the WAL it was started with: %v", err)
	}
}

// RefuseNotStreaming returns an error if the primary's answer to a monitor shows that this standby has diverged.
func (j *Judge) RefuseNotStreaming(ctx context.Context, a Answer) error {
	return j.refuse(ctx, j.decide(ctx, NotStreaming, &Facts{Answer: &a}))
}

// RefuseStillNotStreaming returns an error if the primary's answer has no history, and the record shows that this standby
// has diverged. If there is no primary, the standby keeps running: an election may need its vote, and Pacemaker would only start it again.
func (j *Judge) RefuseStillNotStreaming(ctx context.Context, a Answer) error {
	v := j.decide(ctx, StillNotStreaming, &Facts{Answer: &a})
	if v.Outcome == Diverged && j.lacksPrimary(ctx) {
		return nil
	}
	return j.refuse(ctx, v)
}

// lacksPrimary reports whether Pacemaker says that there is no primary to compare with.
func (j *Judge) lacksPrimary(ctx context.Context) bool {
	promoted, answered := j.Peers.Promoted(ctx, timing.StandbyQueryTimeout)
	return answered && !j.hasPrimary(Facts{Promoted: promoted})
}

// OnNewPrimary returns the verdict for a WAL receiver that was halted for a vote, when the new primary has answered.
// The caller passes a divergence to Report.
func (j *Judge) OnNewPrimary(ctx context.Context, up remote.Upstream) Result {
	return j.decide(ctx, NewPrimary, &Facts{Promoted: j.Req.Notify.Promote, Answer: &Answer{Upstream: up}})
}

// OnHoldExpired returns the verdict for a WAL receiver that was halted for a vote, when no new primary has answered. It goes by
// all WAL on the disk, replayed or not, and needs no SQL. The outcome is Diverged or Unknown.
func (j *Judge) OnHoldExpired(ctx context.Context) Result {
	return j.decide(ctx, HoldExpired, &Facts{})
}

// WhileHalted asks the primary, and returns the verdict for a WAL receiver that stays halted because it may have diverged.
// The caller passes a divergence to Report.
func (j *Judge) WhileHalted(ctx context.Context) Result {
	return j.decide(ctx, Halted, &Facts{})
}

// refuse reports a divergence and returns its error. For any other outcome it returns nil.
func (j *Judge) refuse(ctx context.Context, v Result) error {
	if v.Outcome != Diverged {
		return nil
	}
	return j.Report(ctx, v.Divergence)
}
