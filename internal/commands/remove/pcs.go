package remove

import (
	"slices"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// planPcs lists the commands that take the node out of Corosync and Pacemaker. There are none while another node is
// offline: pcs would fail halfway, or Corosync's reload would cost the quorum, and the watchdog reset the primary's
// node.
func (p *planner) planPcs() {
	others := p.others()
	if offline := slices.DeleteFunc(p.others(), func(node string) bool { return !p.isOffline(node) }); len(
		offline) > 0 {
		p.plan.Checks.Warn("corosync", "",
			"offline: "+console.OrNone(offline)+"; a change of Corosync's nodes may cost the quorum",
			"all other nodes online before pcs removes "+p.node, nodesPage)
		return
	}
	stop, remove := "pcs cluster stop --all", "pcs cluster node remove "+shell.Word(p.node)
	if p.isOffline(p.node) {
		stop, remove = "pcs cluster stop "+shell.Line(others...)+" --force", remove+" --skip-offline --force"
	}
	next := []string{remove}
	// pcs sets auto_tie_breaker (is_auto_tie_breaker_needed in sbd.py), which Corosync reads only at its start.
	if p.CIB.HasWatchdog() && !p.host.qdevice && !p.host.sbd.HasDisk() && len(others)%2 == 0 {
		p.plan.Checks.Warn("corosync", "",
			p.node+" can leave Corosync only while Pacemaker and Corosync are stopped on all nodes",
			"", "first run pgsqlms check on every node; go on if it has no warning about the watchdog")
		if len(others) == 2 {
			next = append(next, "pcs quorum update wait_for_all=1") // without it, sync=prefer waits for a lost standby
			p.plan.Checks.Warn("corosync", "",
				"if pcs removes "+p.node+" too, two nodes with watchdogs remain: the loss of the one with the lower "+
					"node ID resets the other",
				"a replacement, a quorum-only node or a qdevice", nodesPage)
		}
		next = inMaintenanceMode(slices.Concat([]string{stop}, next, []string{"pcs cluster start --all --wait"})...)
	}
	p.plan.Next = append(next, p.cleanUpCommands()...)
}

// inMaintenanceMode surrounds commands that restart Corosync, so that PostgreSQL keeps running.
func inMaintenanceMode(commands ...string) []string {
	return slices.Concat([]string{"pcs property set maintenance-mode=true"}, commands, []string{
		"crm_resource --wait", "pcs property set maintenance-mode=false",
	})
}

// cleanUpCommands delete the fence devices and the remaining constraints that concern only the node.
func (r removal) cleanUpCommands() (commands []string) {
	var ids []string
	if r.needsBan() {
		ids = append(ids, crm.JoinBanID(r.Resource.Clone, r.node))
	}
	if r.CIB.AwaitsRebuild(r.Resource.Clone, r.node) {
		ids = append(ids, crm.KeptBanID(r.Resource.Clone, r.node))
	}
	for _, l := range r.CIB.LocationsOf(r.Resource) {
		if l.Node == r.node && !l.Rule {
			ids = append(ids, l.ID)
		}
	}
	for _, id := range ids {
		if !slices.Contains(r.obsoleteConstraints(), id) {
			commands = append(commands, "pcs constraint delete "+shell.Word(id))
		}
	}
	for _, device := range r.CIB.FenceDevices {
		if device.Names(r.node) && !slices.ContainsFunc(r.others(), device.Names) {
			commands = append(commands, "pcs stonith delete "+shell.Word(device.Name))
		}
	}
	return commands
}
