package setup

import (
	"context"
	"errors"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/text/shell"
)

// hasOldData reports whether adopt has given up this node's data, and no join has cloned it since.
func (p *joinPlanner) hasOldData() bool {
	return p.CIB.HasOldData(p.Primitive.Clone, p.Node) && !p.isUncomparedClone()
}

// checkStillOrdered reads the ban again just before a rebuild deletes the data, since another adopt may keep this node.
func (p *joinPlanner) checkStillOrdered(ctx context.Context) error {
	if !p.o.Rebuild {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, plan.StepWait)
	defer cancel()
	cib, err := p.Cluster.CIB(ctx)
	if err == nil && !cib.AwaitsRebuild(p.Primitive.Clone, p.Node) {
		err = errors.New("the rebuild was called off, and the data is kept")
	}
	return err
}

// rebuild plans the join that no person attends. It deletes only a copy of the primary's own database, or an instance
// without user data.
func (p *joinPlanner) rebuild(ctx context.Context) error {
	record, _ := p.PromotionRecord()
	switch {
	case !p.CIB.AwaitsRebuild(p.Primitive.Clone, p.Node):
		p.Checks.Fail(DataCheck, "", "pgsqlms adopt has not given up this node's data", "its constraint",
			"pgsqlms status")
	case record.Node != p.source.node:
		p.RefuseForNow(checkPrimary, "the promotion record does not name "+p.source.node,
			"a finished promotion", "wait")
	}
	p.o.DiscardData = p.Data.Control.SystemIdentifier == p.source.report.System
	return p.Run(ctx, p.replaceData)
}

// AddAdminEpoch appends the step that keeps the CIB of an absent node from replacing this one. Pacemaker saves it with
// the next change.
func (p *Planner) AddAdminEpoch() {
	p.Add("raise admin_epoch, so that no absent node brings an older CIB back",
		`cibadmin --modify --xml-text '<cib admin_epoch="admin_epoch++"/>'`,
		p.Cluster.RaiseAdminEpoch)
}

func (p *Planner) AddProbe(node, text string) {
	p.Add(text, shell.Line("crm_resource", "--refresh", "-r", p.Resource, "-N", node),
		func(ctx context.Context) error { return p.Cluster.Probe(ctx, p.Resource, node) })
}

// AddOwnProbe appends the step that replaces a probe of the old data. If that has failed, it bans the node without a
// fail count (pcmk_xe_mask_probe_failure).
func (p *Planner) AddOwnProbe() { p.AddProbe(p.Node, "have Pacemaker probe the new data") }
