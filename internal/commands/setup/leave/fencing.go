package leave

import (
	"context"
	"slices"
)

// endFencing appends the steps after which nothing resets the single server, unless the cluster has other work to do.
// The other nodes would fence a server that is missing when they start.
func (p *planner) endFencing(ctx context.Context) error {
	if len(p.CIB.NodeNames) == 0 || len(p.CIB.ResourcesBut(p.deleted())) > 0 {
		return nil
	}
	if p.liveCIB && p.CIB.Fencing() && len(p.CIB.FenceDevices) > 0 {
		p.AddProgram("turn fencing off, so that no other node resets this server", nil,
			p.Root+"/usr/sbin/crm_attribute", "--name", p.CIB.FencingProperty(), "--update", "false")
	}
	p.fencingEnds = true
	return p.Host().EndCluster(ctx)
}

// adviseDestroy says how the cluster ends. systemd stops sbd right after Pacemaker, while pcs can take so long that the
// watchdog fires.
func (p *planner) adviseDestroy(context.Context) error {
	switch {
	case len(p.CIB.NodeNames) == 0 || p.isShared():
	case p.fencingEnds:
		p.Next = slices.Insert(p.Next, 0, "to remove the cluster from the other nodes too: pcs cluster destroy --all")
	case p.liveCIB:
		const destroy = "on the server that you keep, before you switch off any node, end fencing and any other " +
			"resources: systemctl stop corosync; pcs cluster destroy --all"
		p.Checks.Warn("fencing", "", "it stays on, and a watchdog resets this node when the others are switched off",
			"none on a single server", "afterwards, "+destroy)
		p.Next = slices.Insert(p.Next, 0, destroy)
	}
	return nil
}
