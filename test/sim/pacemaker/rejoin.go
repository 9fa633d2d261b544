package pacemaker

import (
	"context"

	"pgsqlms/internal/commands/rejoin"
	"pgsqlms/internal/crm"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// ForRejoin returns the cluster as the process of a rejoin sees it.
func (c *Cluster) ForRejoin(p *machine.Process) rejoin.Cluster {
	return tools{c.nodes[p.Node.Index], p}
}

func (t tools) BanForRejoin(ctx context.Context, clone, node string) error {
	l := scheduler.Location{ID: crm.RejoinID(clone, node), Node: node, Score: -crm.Infinity}
	return t.configure(ctx, "BanForRejoin", node, setLocation(l))
}

func (t tools) UnbanAfterRejoin(ctx context.Context, clone, node string) error {
	return t.configure(ctx, "UnbanAfterRejoin", node, deleteLocation(crm.RejoinID(clone, node)))
}

func (t tools) Cleanup(ctx context.Context, _, node string) error {
	_, err := t.connect(ctx, "crm_resource", "Cleanup", node)
	if err == nil {
		t.node.cluster.Cleanup(t.node.Node, t.node.cluster.named(node).Node)
	}
	return err
}

func (t tools) SetRepairs(ctx context.Context, resource, node, value string) error {
	return t.configure(ctx, "SetRepairs", node, setClusterProperty(crm.RepairsProperty(resource, node), value))
}

func (t tools) DeleteNoteAndConstraint(ctx context.Context, n crm.CommandNote) error {
	return t.configure(ctx, "DeleteNoteAndConstraint", n.ID, func(c *configuration) bool {
		hadConstraint := deleteLocation(n.ID)(c)
		return setClusterProperty(n.Name(), "")(c) || hadConstraint
	})
}

func (t tools) WriteCommandNote(ctx context.Context, n crm.CommandNote) error {
	return t.configure(ctx, "WriteCommandNote", n.ID, setClusterProperty(n.Name(), n.String()))
}

func (t tools) DeleteCommandNote(ctx context.Context, n crm.CommandNote) error {
	return t.configure(ctx, "DeleteCommandNote", n.ID, setClusterProperty(n.Name(), ""))
}
