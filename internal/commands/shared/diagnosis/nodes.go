package diagnosis

import (
	"slices"
	"time"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// nodeConditions are checked for each node. Those about the machine come first, because nothing more is reported about
// the instance on an absent machine.
var nodeConditions = slices.Concat(machineConditions, instanceConditions, scoreConditions, cascadeConditions,
	targetConditions, archiveConditions, outsiderConditions)

var machineConditions = []Condition{
	{Code: NodeLost, Check: "node", Level: LevelError, Shown: InStatus,
		Blocks:  blocksUse | BlocksPromotion | BlocksFailover,
		Meaning: "The node is lost and not fenced yet, so it may still write",
		Remedy:  "Wait for the fencing, which needs a quorum. If it fails, repair the device",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			if !v.member.Unclean {
				return nil
			}
			return inBrief("the node is lost", lostNode(d, v.Name))
		}},
	{Code: "node-offline", Check: "node", Level: LevelError, Shown: InStatus, Blocks: blocksUse | BlocksPromotion,
		Meaning: "The node is down or cut off, or does not run Pacemaker",
		Remedy: "Check the machine; then `pcs cluster start NODE`. If it is lost for good, [replace " +
			"it](nodes.md#replace-a-node)",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			if !d.Live() || v.member.Unclean || v.State != StateOffline {
				return nil
			}
			return offlineNode(d, v.Name)
		}},
	{Code: "pacemaker-down", Check: "node", Level: LevelWarning, Blocks: blocksUse | BlocksPromotion,
		Meaning: "Pacemaker does not run on the node, or is still starting",
		Remedy:  "`pcs cluster start NODE`",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			m := v.member
			return ReportIf(d.Live() && !m.Unclean && !m.Online && v.State != StateOffline && v.State != StateJoining,
				"Pacemaker does not run on the node, or is still starting", "online", startNodes(v.Name))
		}},
	{Code: "node-joining", Check: "node", Level: LevelError, Shown: InStatus, Blocks: blocksUse | BlocksPromotion,
		Meaning: "Corosync runs on the node, but Pacemaker is stopped or still starting",
		Remedy:  "If this persists, `pcs cluster start NODE`",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			return ReportIf(d.Live() && !v.member.Unclean && v.member.Pending && v.State == StateJoining,
				"Corosync runs on the node, but Pacemaker does not, or is still starting", "online", startNodes(v.Name))
		}},
	{Code: "node-in-standby", Check: "node", Level: LevelWarning, Shown: InStatus, Blocks: blocksUse | BlocksPromotion,
		Meaning: "The node is in standby mode, and runs nothing",
		Remedy:  "After your work, `pcs node unstandby NODE`",
		OfNode: func(_ *Diagnosis, v *Node) []Case {
			return ReportIf(v.present && v.member.Standby && !v.Description.OnlyVotes,
				"the node is in standby mode: it runs nothing", "online", Unstandby(v.Name))
		}},
	{Code: "node-in-maintenance", Check: "node", Level: LevelWarning, Shown: InStatus,
		Blocks:  blocksUse | BlocksPromotion,
		Meaning: "The node is in maintenance mode, so Pacemaker neither monitors nor recovers anything on it",
		Remedy:  "After your work, `pcs node unmaintenance NODE`",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			return ReportIf(v.present && v.member.Maintenance && !d.InMaintenanceMode(),
				"the node is in maintenance mode: Pacemaker watches and recovers nothing there",
				"off", "pcs node unmaintenance "+shell.Word(v.Name))
		}},
	{Code: "node-leaving", Check: "node", Level: LevelWarning, Blocks: blocksUse,
		OfNode: func(_ *Diagnosis, v *Node) []Case {
			return ReportIf(v.present && v.member.Shutdown, "the node is leaving the cluster", "online",
				"pgsqlms status, once it is back")
		}},
	{Code: "node-online", Check: "node", Blocks: blocksUse,
		OfNode: func(d *Diagnosis, v *Node) []Case {
			if !d.Live() || !survey.RunsResources(v.member) {
				return nil
			}
			return AsExpected(v.Name + " is online")
		}},
}

// rebootTime is how long a fenced node may take to come back.
const rebootTime = 5 * time.Minute

// ReplacePage is the procedure for a node that is lost for good.
const ReplacePage = "docs/nodes.md#replace-a-node"

// offlineNode reports a node that is not in the cluster.
func offlineNode(d *Diagnosis, node string) []Case {
	if slices.Contains(d.BeingReplaced, node) {
		return Report("its replacement is not finished: this node's corosync.conf lacks it, so do not reload or "+
			"restart Corosync", "online",
			"run the commands that pgsqlms remove --replace "+shell.Word(node)+" prints; it may be run again for that")
	}
	todo := "check the machine; then " + startNodes(node)
	if d.Primary != "" && d.Primary != node { // otherwise its disks may have commits that no other node has
		todo += "; if it is lost for good, prepare a new machine (" + ReplacePage +
			"), then pgsqlms remove --replace " + shell.Word(node)
	}
	for _, f := range d.State.Fencings {
		if ago := d.Taken.Sub(f.Completed); f.Target == node && f.Status == "success" && f.Action == "reboot" &&
			ago < rebootTime {
			return Report("the node is not in the cluster: it was fenced "+console.Duration(ago)+" ago", "online",
				"wait for its reboot; if it stays away, "+todo)
		}
	}
	return Report("the node is not in the cluster: it is down, cut off, or Pacemaker does not run there",
		"online", todo)
}

// NodeLost is the code of a node that waits to be fenced.
const NodeLost Code = "node-lost"

// AwaitsFencing reports whether a node is lost, and its fencing can be expected to succeed.
func (d *Diagnosis) AwaitsFencing() bool {
	failed := slices.ContainsFunc(d.State.Fencings, func(f crm.Fencing) bool {
		return f.Status == "failed" && !d.FencingResolved(f)
	})
	return d.Has(NodeLost) && d.CIB.Fencing() && !d.Has(NoFenceDevice) && !awaitsQuorum(d) && !failed
}

// lostNode reports the progress of a lost node's fencing. Nothing that ran there is recovered elsewhere until that
// succeeds.
func lostNode(d *Diagnosis, node string) []Case {
	if !d.CIB.Fencing() {
		return Report("the node is lost, and fencing is off: Pacemaker cannot know whether it still writes", "online",
			"configure a fence device, then: "+fencingOn(d.CIB))
	}
	text := "the node is lost and not fenced yet: it may still write, so no other node is promoted"
	todo := "wait for the fencing: " + fencingHistory(node)
	if wait, always := d.CIB.WatchdogWaitFor(node); always {
		todo = "wait: Pacemaker gives its watchdog " + console.Duration(wait) + "; " + fencingHistory(node)
	} else if wait > 0 && d.CIB.TriesLeaseFirst(node) {
		todo = "wait: Pacemaker gives its watchdog " + console.Duration(wait) +
			", unless it is a primary whose lease has run out; " + fencingHistory(node)
	}
	if awaitsQuorum(d) {
		todo = "Pacemaker does not fence it without a quorum; start it, or see " + LostMajority
	}
	last := crm.Fencing{}
	for _, f := range d.State.Fencings {
		if f.Target == node && f.Status == "failed" && !f.Completed.Before(last.Completed) {
			last = f
		}
	}
	if last.Status != "" {
		text += "; fencing has failed, the last time at " + console.Time(last.Completed)
		if last.Reason != "" {
			text += " (" + last.Reason + ")"
		}
		todo = "repair the fence device; or, only if you have seen that it is off: pcs stonith confirm " +
			shell.Word(node)
	}
	return Report(text, "online", todo)
}
