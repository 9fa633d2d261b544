package peers

import (
	"context"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
)

// View asks Pacemaker about the resource's instances.
type View struct {
	req *action.Request
	log *ocf.Logger
	crm Cluster
}

// New returns the View of one action.
func New(req *action.Request, log *ocf.Logger, crm Cluster) *View {
	return &View{req: req, log: log, crm: crm}
}

// Promoted are the nodes whose instance is promoted, by Pacemaker's word; told is false if it did not answer in time.
func (pv *View) Promoted(ctx context.Context, wait time.Duration) (nodes []string, told bool) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	nodes, err := pv.crm.Promoted(ctx, pv.req.Instance)
	if err != nil {
		pv.log.Infof("Pacemaker does not say which node it has promoted: %v", err)
	}
	return nodes, err == nil
}

// CurrentPrimaries are the nodes that are promoted, and stay so or hand all their WAL over, by what Pacemaker tells of the
// transition. Before any other promotion there is a vote. To a start by hand Pacemaker tells nothing, and is asked.
func (pv *View) CurrentPrimaries(ctx context.Context) []string {
	if pv.req.Notify.Present() {
		if !pv.req.PrimaryStays() && pv.req.Transition().Kind != election.Switchover {
			return nil
		}
		return pv.req.Notify.Promoted
	}
	promoted, _ := pv.Promoted(ctx, timing.StandbyQueryTimeout)
	return action.Without(promoted, pv.req.Node())
}

// IsOtherNodePromoted says whether Pacemaker holds another node for promoted. Its score may be
// gone for a while: an attribute manager that is started again knows none of its own node.
// Where Pacemaker does not say, in the part of a monitor's question that it may take, the
// scores alone tell.
func (pv *View) IsOtherNodePromoted(ctx context.Context, self string) bool {
	promoted, told := pv.Promoted(ctx, timing.StandbyQueryTimeout/3)
	return told && len(action.Without(promoted, self)) > 0
}

// AwaitAttribute waits until a value can be read back: attrd answers an update before
// it is applied, and until then a vote from an earlier transition stands there.
func (pv *View) AwaitAttribute(ctx context.Context, node, name, want string) error {
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	return timing.Poll(ctx, timing.AttrdPollInterval, func() (bool, error) {
		value, ok, err := pv.crm.Private(ctx, node, name)
		return ok && value == want, err
	})
}

// IsStoppedOnPurpose says that a node's instance is stopped because somebody wants that. One that has failed there is not probed: Pacemaker
// would forget the failure.
func (pv *View) IsStoppedOnPurpose(s crm.State, n crm.Node) bool {
	failed := slices.ContainsFunc(s.Failures, func(f crm.Failure) bool { return f.Node == n.Name && f.Resource() == pv.req.Instance })
	return n.Online && !n.Maintenance && s.IsStopped(pv.req.Instance, n.Name) && !failed && (n.Standby || pv.IsBanned(s, n.Name))
}

// IsBanned says that a constraint keeps the instance from a node. A crashed primary is started in a moment, and votes then.
func (pv *View) IsBanned(s crm.State, node string) bool {
	return slices.ContainsFunc(s.Bans, func(b crm.Ban) bool {
		clone := slices.ContainsFunc(s.Instances, func(i crm.Instance) bool { return i.Resource == pv.req.Instance && i.Clone == b.Resource })
		return b.Node == node && !b.Promoted && !crm.IsCrashed(b.ID) && b.Score <= -crm.Infinity && (clone || b.Resource == pv.req.Instance)
	})
}
