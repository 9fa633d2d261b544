package record

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/command"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

// No monitor runs on a stopped instance, so its node does not follow the record. The primary must not wait for it in vain.

// releaseShare is the share of a stop's time for what the primary has to know of it.
const releaseShare = 0.2

// MarkBroken withdraws the unbroken status of a node whose instance is down. The primary no longer needs its confirmation, but for the
// majority. For that the node publishes what it has stored.
func (rk *Keeper) MarkBroken(ctx context.Context) {
	if rk.Req.Node() == "" {
		return
	}
	stored := rk.Stored()
	forMajority := stored.Record != nil && stored.Record.Majority > 0
	if rk.KeepsList() {
		var cancel context.CancelFunc
		ctx, cancel = timing.ForSlowStep(ctx, releaseShare)
		defer cancel()
	}
	ctx, cancel := command.WithTimeout(ctx, timing.WithdrawTimeout)
	defer cancel()
	published, err := rk.ownSummary(ctx)
	k := published
	if k.RecordIsCurrent = false; forMajority || published.InMajority {
		k = stored.StoredSummary(false)
	}
	if err == nil && forMajority && rk.Req.Probe() { // the attribute is valid only beside its writer's version, and no monitor follows
		err = rk.CRM.SetPrivate(ctx, rk.Req.Node(), crm.VersionAttribute(rk.Req.Instance), rk.Program)
	}
	if err == nil && k.String() != published.String() {
		err = rk.publish(ctx, k)
	}
	if err != nil {
		rk.Log.Infof("the primary may wait for this stopped standby before it changes its list: %v", err)
	}
}

// FollowWhileStopped is for a probe that finds the instance stopped. It stores the record, which a primary may need before it goes on
// alone, and says so.
func (rk *Keeper) FollowWhileStopped(ctx context.Context) {
	if rk.Conf.MayPrefer() && rk.Req.Node() != "" {
		wait, cancel := timing.ForSlowStep(ctx, timing.MonitorShare)
		defer cancel()
		if _, err := rk.Reconcile(wait); err != nil {
			rk.Log.Infof("the promotion record cannot be read: %v", err)
		}
	}
	if rk.Stored().Record.Synchronous() {
		rk.MarkBroken(ctx)
	}
}

// ReleaseIfNeeded takes a node out of the majority at its stop, if the primary could not have it probed later, or would have to at once.
func (rk *Keeper) ReleaseIfNeeded(ctx context.Context) {
	if !rk.Stored().InMajority || rk.Req.RestartsWithoutPrimary() {
		return
	}
	ctx, cancel := timing.ForSlowStep(ctx, releaseShare)
	defer cancel()
	query, cancelQuery := timing.ForQuery(ctx)
	defer cancelQuery()
	if s, err := rk.CRM.State(query); err == nil && !rk.holdsUpPrimary(s) {
		return
	}
	if _, err := rk.store(ctx, election.Stored.Released); err != nil {
		rk.Log.Infof("the primary may wait for this stopped standby before it changes its list: %v", err)
	}
}

// holdsUpPrimary reports whether a primary may have to wait for this node after its stop. A node that has lost the quorum is started
// when that returns, and one that shuts down is probed when it joins. One in standby mode can be probed, which takes seconds.
func (rk *Keeper) holdsUpPrimary(s crm.State) bool {
	self, n := rk.Req.Node(), rk.Req.Notify
	node, _ := s.Node(self)
	switch {
	case !s.Quorum || node.Shutdown:
		return false
	case rk.Peers.HasFailed(s, self):
		return true
	}
	lastStandby := len(action.Without(n.Unpromoted, n.Stop...)) == 0
	// The transition may name a primary that is lost. For example, n2 is off, and then the primary n1 fails. n3 is
	// stopped for want of a quorum, which returns with n2 during that stop. Their election needs n3 to go on counting.
	primaryStays := slices.ContainsFunc(rk.Req.StayingPrimaries(), func(name string) bool {
		primary, _ := s.Node(name)
		return primary.Online && primary.IsKnown()
	})
	return primaryStays && (lastStandby || !node.Standby)
}
