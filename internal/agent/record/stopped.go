package record

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/sys/runner"
)

// No monitor runs on a stopped instance, so its node does not follow the record. The primary must not wait in vain for
// that node to store a new record, and an election must not trust the node's old one.

// releaseShare is the share of a stop's time that MarkOutdated and ReleaseIfNeeded may each take.
const releaseShare = 0.2

// MarkOutdated withdraws the claim that this node's record is current, because its instance is down. The primary then
// no longer waits for the node to store a new record, unless the node counts for the majority. So if the record has
// election.Record.Majority, the node continues to publish what it has stored.
//
// Example: n3 is stopped, and misses that n2 replaces n1. If n3 still claimed a current record after its start, an
// election would take its word that there was no promotion. And as long as the claim stands, a primary may have to wait
// for n3 before it changes its list.
func (rc *Recorder) MarkOutdated(ctx context.Context) {
	if rc.Req.Node() == "" {
		return
	}
	stored := rc.Stored()
	forMajority := stored.Record != nil && stored.Record.Majority > 0
	if rc.KeepsList() {
		var cancel context.CancelFunc
		ctx, cancel = timing.ForSlowStep(ctx, releaseShare)
		defer cancel()
	}
	ctx, cancel := runner.WithTimeout(ctx, timing.WithdrawTimeout)
	defer cancel()
	published, err := rc.ownSummary(ctx)
	summary := published.StoredSummary
	if summary.RecordIsCurrent = false; forMajority || published.InMajority {
		summary = stored.StoredSummary(false)
	}
	if err == nil && published.needsWrite(summary) {
		err = rc.publish(ctx, summary)
	}
	if err != nil {
		rc.Log.Infof("the primary may wait for this stopped standby before it changes its list: %v", err)
	}
}

// FollowWhileStopped is for a probe that finds the instance stopped. It stores the record, and publishes that it has.
//
// Example, with sync=prefer: n3 is in standby mode, and still counts for the majority. n2 is lost. n1 may continue
// alone only when n3 has stored that record, so n1 has n3 probed.
func (rc *Recorder) FollowWhileStopped(ctx context.Context) {
	if rc.Conf.MayPrefer() && rc.Req.Node() != "" {
		wait, cancel := timing.ForSlowStep(ctx, timing.MonitorShare)
		defer cancel()
		if _, err := rc.Reconcile(wait); err != nil {
			rc.Log.Infof("the promotion record cannot be read: %v", err)
		}
	}
	if rc.Stored().Record.Synchronous() {
		rc.MarkOutdated(ctx)
	}
}

// ReleaseIfNeeded takes a node out of the majority at its stop; see election.Stored.InMajority. A stopped node that
// stays in the majority can store a record only in a probe. So the node is released if a probe would do harm, or if
// commits would wait for the probe right now.
//
// Example, with sync=prefer: n2 is off, and n3 is stopped after a failure. If n3 still counted, the commits of n1 would
// wait until n3 has stored that n1 is alone. That takes a probe, which would erase the failure.
func (rc *Recorder) ReleaseIfNeeded(ctx context.Context) {
	if !rc.Stored().InMajority || rc.Req.RestartsWithoutPrimary() {
		return
	}
	ctx, cancel := timing.ForSlowStep(ctx, releaseShare)
	defer cancel()
	query, cancelQuery := timing.ForQuery(ctx)
	defer cancelQuery()
	if cluster, err := rc.CRM.State(query); err == nil && !rc.holdsUpPrimary(cluster) {
		return
	}
	if _, err := rc.store(ctx, election.Stored.Released); err != nil {
		rc.Log.Infof("the primary may wait for this stopped standby before it changes its list: %v", err)
	}
}

// holdsUpPrimary reports whether a probe of this stopped node would do harm, or would be needed at once.
func (rc *Recorder) holdsUpPrimary(cluster crm.State) bool {
	self, notify := rc.Req.Node(), rc.Req.Notify
	node, _ := cluster.Node(self)
	switch {
	// A node that has lost the quorum is started when the quorum returns. A node that shuts down is probed when it
	// joins.
	case !cluster.Quorum || node.Shutdown:
		return false
	case rc.Peers.HasFailed(cluster, self):
		return true
	}
	lastStandby := len(action.Without(notify.Unpromoted, notify.Stop...)) == 0
	// The transition may name a primary that is lost. For example, n2 is off, and then the primary n1 fails. n3 loses
	// the quorum, and is stopped. During that stop n2 returns, and restores the quorum. n2 and n3 can rule out that n1
	// was alone only if n3 has stayed in the majority.
	primaryStays := slices.ContainsFunc(rc.Req.StayingPrimaries(), func(name string) bool {
		primary, _ := cluster.Node(name)
		return primary.Online && primary.IsKnown()
	})

	// A node in standby mode can be probed, but that takes seconds, for which clients would wait if it is the last
	// standby. After any other stop, such as by the ban of a rejoin, a probe might meet half-replaced data.
	return primaryStays && (lastStandby || !node.Standby)
}
