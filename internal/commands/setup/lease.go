package setup

import (
	"context"
	"slices"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/resource/lease"
)

// addLeaseDevice appends the step after which a lost primary is replaced without the wait for its watchdog. Each node
// needs the fence agent for that, so the step does nothing until the last one has joined or is upgraded. joins means
// that this node does so in an earlier step.
func (p *Planner) addLeaseDevice(ctx context.Context, joins bool) {
	mayBeDue := joins && len(p.CIB.NodeNames) >= lease.LeastNodes || p.isReadyForLease(ctx, p.CIB)
	if !p.CIB.MayGetLeaseDevice(p.Resource) || !mayBeDue {
		return
	}
	change := crm.NewLeaseDevice(p.Resource)
	p.Add("if all nodes have joined, create the fence device "+p.Resource+
		"-lease, with which a failover need not wait for the watchdog",
		plan.ChangeByHand(change), func(ctx context.Context) error {
			cib, err := p.Cluster.CIB(ctx)
			if err != nil || !cib.MayGetLeaseDevice(p.Resource) || !p.isReadyForLease(ctx, cib) {
				return err
			}
			return p.Cluster.Apply(ctx, change)
		})
}

// isReadyForLease reports whether the resource can have a lease, and the other nodes have this program's version.
func (p *Planner) isReadyForLease(ctx context.Context, cib crm.CIB) bool {
	r, _ := cib.Resource(p.Resource)
	if lease.Unsuitable(cib, r) != nil {
		return false
	}
	versions, err := p.Cluster.PrivateOfAll(ctx, crm.VersionAttribute(p.Resource))
	return err == nil && !slices.ContainsFunc(p.others(), func(node string) bool { return versions[node] != p.Version })
}
