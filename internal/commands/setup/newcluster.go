package setup

import (
	"context"

	"pgsqlms/internal/commands/setup/pcs"
	"pgsqlms/internal/crm"
)

// createCluster plans the Pacemaker cluster of --nodes, or looks at the one that runs.
//
// The steps for PostgreSQL are planned as if the new cluster existed. So the user agrees to all steps at once, and an
// instance or an address that init refuses is refused before anything is changed.
func (p *initPlanner) createCluster(ctx context.Context) (err error) {
	if len(p.o.Cluster.Nodes) == 0 {
		return p.LookAtCluster(ctx)
	}
	sbd := pcs.Plan(ctx, &p.Builder, p.o.Cluster)
	if p.Preparing = len(p.Steps); p.Refused() {
		return nil
	}
	if p.Preparing == 0 {
		return p.LookAtCluster(ctx)
	}
	p.sbd = sbd
	p.CIB, err = crm.CIBOfNewCluster(p.o.Cluster.Nodes)
	p.checkAgent(crm.AgentType, "install the package pgsqlms")
	return err
}
