package peers

import (
	"context"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

// sideQueryTimeout limits a query without whose answer a nomination can continue.
const sideQueryTimeout = timing.StandbyQueryTimeout / 3

// View asks Pacemaker about the resource's instances.
type View struct {
	action.Env
}

// Promoted returns the nodes that Pacemaker has promoted. answered is false if it did not answer within wait.
func (v *View) Promoted(ctx context.Context, wait time.Duration) (nodes []string, answered bool) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	nodes, err := v.CRM.Promoted(ctx, v.Req.Instance)
	if err != nil {
		v.Log.Infof("Pacemaker does not say which node it has promoted: %v", err)
	}
	return nodes, err == nil
}

// Vacancy is what Pacemaker shows while it has promoted no node.
type Vacancy struct {
	Stopped []string // the nodes on which the instance is stopped
	Busy    bool     // an action of any resource is pending, and a promotion may follow it
}

// Vacancy reports whether Pacemaker answers, and has promoted no node.
func (v *View) Vacancy(ctx context.Context) (found Vacancy, vacant bool) {
	s, err := v.CRM.State(ctx)
	if err != nil {
		v.Log.Infof("Pacemaker does not say which node it has promoted: %v", err)
	}
	for _, n := range s.Nodes {
		if n.IsKnown() && s.IsStopped(v.Req.Instance, n.Name) {
			found.Stopped = append(found.Stopped, n.Name)
		}
	}
	found.Busy = len(s.UnderWay("")) > 0
	return found, err == nil && len(s.Promoted(v.Req.Instance)) == 0
}

// CurrentPrimaries returns the promoted nodes if this transition keeps them promoted or is a switchover, which hands
// over all their WAL. Any other promotion has a vote. A manual start has no notify lists, so Pacemaker is asked.
func (v *View) CurrentPrimaries(ctx context.Context) []string {
	if v.Req.Notify.Present() {
		if staying := v.Req.StayingPrimaries(); len(staying) > 0 || v.Req.Transition().Kind != election.Switchover {
			return staying
		}
		return v.Req.Notify.Promoted
	}
	promoted, _ := v.Promoted(ctx, timing.StandbyQueryTimeout)
	return action.Without(promoted, v.Req.Node())
}

// IsOtherNodePromoted reports whether Pacemaker considers another node promoted. That node's score may be missing for a
// while, because a restarted attrd has lost its own node's attributes. Without an answer in time the result is false,
// and the scores alone decide.
func (v *View) IsOtherNodePromoted(ctx context.Context, self string) bool {
	promoted, answered := v.Promoted(ctx, sideQueryTimeout)
	return answered && len(action.Without(promoted, self)) > 0
}

// AwaitAttribute waits until a private attribute reads back as want. attrd acknowledges an update before it applies it,
// and until then a vote from an earlier transition is visible.
func (v *View) AwaitAttribute(ctx context.Context, node, name, want string) error {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	return timing.Poll(ctx, timing.AttrdPollInterval, func() (bool, error) {
		value, ok, err := v.CRM.Private(ctx, node, name)
		return ok && value == want, err
	})
}

// IsStoppedOnPurpose reports whether a node's instance is stopped by standby mode or a ban. One that has failed there
// does not count: probing it would make Pacemaker forget the failure. Nor does a node that has only Corosync, which
// Pacemaker shows in standby mode, too.
func (v *View) IsStoppedOnPurpose(s crm.State, n crm.Node) bool {
	return n.Online && !n.Pending && !n.Maintenance && s.IsStopped(v.Req.Instance, n.Name) && !v.HasFailed(s, n.Name) &&
		(n.Standby || v.IsBanned(s, n.Name))
}

// StaysDown reports whether Pacemaker says in time that it starts no instance on a node: Pacemaker does not run there,
// or the instance is stopped on purpose.
func (v *View) StaysDown(ctx context.Context, node string) bool {
	ctx, cancel := context.WithTimeout(ctx, sideQueryTimeout)
	defer cancel()
	s, err := v.CRM.State(ctx)
	n, _ := s.Node(node)
	return err == nil && (s.HasLeft(v.Req.Instance, node) || v.IsStoppedOnPurpose(s, n))
}

// HasFailed reports whether Pacemaker remembers a failed action of a node's instance.
func (v *View) HasFailed(s crm.State, node string) bool {
	return slices.ContainsFunc(s.Failures, func(f crm.Failure) bool {
		return f.Node == node && f.Resource() == v.Req.Instance
	})
}

// IsBanned reports whether a constraint keeps the instance off a node. The ban of a crashed primary does not count, as
// that is started again shortly, and then votes.
func (v *View) IsBanned(s crm.State, node string) bool {
	return slices.ContainsFunc(s.Bans, func(b crm.Ban) bool {
		clone := slices.ContainsFunc(s.Instances, func(i crm.Instance) bool {
			return i.Resource == v.Req.Instance && i.Clone == b.Resource
		})
		return b.Node == node && !b.Promoted && !crm.IsCrashed(b.ID) && b.Score <= -crm.Infinity &&
			(clone || b.Resource == v.Req.Instance)
	})
}
