package diverge

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
)

// RefuseBeforeStart returns an error if the cluster has a primary, and the WAL on this node's disk has diverged from
// it. The WAL on the disk includes what a crashed server has yet to replay.
//
// This cannot wait until PostgreSQL runs. A WAL receiver first reports how far the standby has replayed, on whatever
// timeline, and the primary takes that for a confirmation. Example: n2 has left the timeline of n1 at LSN 200, and a
// commit at LSN 250 waits. n1 is started with its own WAL up to LSN 300. n2 would acknowledge the commit at once,
// although no standby has it.
//
// A diverged instance can never follow, and its readers would see rows that are not in the database.
func (d *Detector) RefuseBeforeStart(ctx context.Context) error {
	// Without a primary the start is allowed, because an election may need this node's vote. The primary of a
	// switchover counts, although it is about to be demoted: its successor gets all of its WAL, and no election would
	// keep a diverged node from that successor.
	facts := Facts{Promoted: d.Peers.CurrentPrimaries(ctx)}
	if !d.hasPrimary(facts) {
		return nil
	}
	result := d.decide(ctx, BeforeStart, &facts)
	if result.Outcome == Unknown && facts.Answer != nil && facts.Answer.Err != nil {
		d.Log.Warnf("it is not known before the start whether this node can follow the primary: %v", facts.Answer.Err)
	}

	// This server does not have the record's history, so its answer is no reason for a repair. But the standby must not
	// connect to it.
	if result.Outcome == Unknown && facts.servesOtherTimelineOfSameNumber() {
		return d.refuseBeside(ctx, facts.Answer.Upstream.Address, facts.Answer.Upstream.Timeline)
	}
	err := d.refuse(ctx, result)
	if err != nil && facts.Local != nil {
		d.askForCheckpoint(ctx, facts.Local.Record)
	}
	return err
}

// RefuseAfterStart returns an error if the cluster has a primary, and the running standby has diverged from it. It
// finds what RefuseBeforeStart could not, as when neither the primary nor the record has answered in time.
func (d *Detector) RefuseAfterStart(ctx context.Context) error {
	facts := Facts{Promoted: d.Req.StayingPrimaries()}
	if !d.hasPrimary(facts) {
		return nil
	}
	d.awaitLocalWAL(ctx)
	return d.refuse(ctx, d.decide(ctx, AfterStart, &facts))
}

// hasPrimary reports whether there is a primary to compare with, in the cluster or at the site that it follows. A
// standby site has no promoted node, and its standbys may confirm the commits of the other site all the same.
func (d *Detector) hasPrimary(f Facts) bool { return len(f.Promoted) > 0 || d.Conf.RemotePrimary != "" }

// awaitLocalWAL waits briefly until the standby has replayed the WAL that it was started with: a divergence does not
// show before. A standby accepts connections earlier, at its minimum recovery point. A divergence that is missed here
// costs one more start, which PostgreSQL then refuses.
func (d *Detector) awaitLocalWAL(ctx context.Context) {
	wait, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	err := timing.Poll(wait, timing.ConnectInterval, func() (bool, error) { return d.DB.ReplayedLocalWAL(wait) })
	isClosed := query.IsStartingUp(err) && d.Server.Replay.HasEnded(ctx)
	if err != nil && !isClosed {
		d.Log.Infof("the primary is asked before this instance has replayed the WAL it was started with: %v", err)
	}
}

// RefuseNotStreaming returns an error if the primary's answer to a monitor shows that this standby has diverged.
func (d *Detector) RefuseNotStreaming(ctx context.Context, a Answer) error {
	return d.refuse(ctx, d.decide(ctx, NotStreaming, &Facts{Answer: &a}))
}

// RefuseStillNotStreaming returns an error if the primary's answer has no history, and the record shows that this
// standby has diverged.
func (d *Detector) RefuseStillNotStreaming(ctx context.Context, answer Answer) error {
	result := d.decide(ctx, StillNotStreaming, &Facts{Answer: &answer})

	// The record stops no instance while Pacemaker says that it has promoted no node. Example: n3 has diverged, the
	// primary is lost, and the election needs the vote of n3. The start of n3 would succeed, so Pacemaker would restart
	// n3 again and again, each time before it has begun an election.
	if result.Outcome == Diverged && d.LacksPrimary(ctx) {
		return nil
	}
	return d.refuse(ctx, result)
}

// LacksPrimary reports whether Pacemaker says that there is no primary to compare with.
func (d *Detector) LacksPrimary(ctx context.Context) bool {
	promoted, answered := d.Peers.Promoted(ctx, timing.StandbyQueryTimeout)
	return answered && !d.hasPrimary(Facts{Promoted: promoted})
}

// OnNewPrimary returns the verdict for a WAL receiver that was halted for a vote, when the new primary has answered.
// The caller passes a divergence to Report.
func (d *Detector) OnNewPrimary(ctx context.Context, up remote.Upstream) Result {
	return d.decide(ctx, NewPrimary, &Facts{Promoted: d.Req.Notify.Promote, Answer: &Answer{Upstream: up}})
}

// OnHoldExpired returns the verdict for a WAL receiver that was halted for a vote, when no new primary has answered. It
// compares all WAL on the disk, replayed or not, and needs no SQL. The outcome is Diverged or Unknown.
func (d *Detector) OnHoldExpired(ctx context.Context) Result {
	return d.decide(ctx, HoldExpired, &Facts{})
}

// WhileHalted asks the primary, and returns its answer and the verdict for a WAL receiver that stays halted because it
// may have diverged. The caller passes a divergence to Report.
func (d *Detector) WhileHalted(ctx context.Context) (remote.Upstream, Result) {
	answer := d.askPrimary(ctx, Halted, nil)
	return answer.Upstream, d.decide(ctx, Halted, &Facts{Answer: &answer})
}

// AskForLaterTimeline asks the primary before a start, unless there is none, or the record shows it on this node's
// timeline. The answer tells what this node has of the forks in between.
func (d *Detector) AskForLaterTimeline(ctx context.Context, control datadir.ControlData) Answer {
	promoted, record, replayed := d.Peers.CurrentPrimaries(ctx), d.Records.Stored().Record, control.Replayed()
	isComplete := record != nil && len(record.Next) == 0 && slices.Contains(promoted, record.Node)
	if !d.hasPrimary(Facts{Promoted: promoted}) || isComplete && record.History.Timeline == replayed.Timeline {
		return Answer{}
	}
	return AskPatiently(ctx, timing.StandbyQueryTimeout, func(ctx context.Context) (remote.Upstream, error) {
		return d.DB.AskPrimaryOffline(ctx, datadir.WALPosition{End: replayed, Replayed: replayed})
	})
}

// refuse reports a divergence and returns its error. For any other outcome it returns nil.
func (d *Detector) refuse(ctx context.Context, v Result) error {
	if v.Outcome != Diverged {
		return nil
	}
	return d.Report(ctx, v.Divergence)
}
