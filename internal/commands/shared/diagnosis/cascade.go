package diagnosis

import (
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/election"
	"pgsqlms/internal/resource/topology"
	"pgsqlms/internal/text/shell"
)

// cascadeConditions concern a standby for which the administrator has named an upstream.
var cascadeConditions = []Condition{
	{Code: "target-cascades", Check: "target", Level: LevelError, Blocks: BlocksMoveTo,
		OfNode: func(d *Diagnosis, v *Node) []Case {
			unset := shell.Line("crm_attribute", "-t", "nodes", "-N", v.Name, "-n",
				topology.Upstream.Of(d.Resource.Name), "-D")
			return ReportIf(v.cascades(),
				"it streams from "+v.Upstream+", and the primary's shutdown would not wait for it",
				"a standby that streams from the primary", "choose another node; or "+unset)
		}},
	{Code: "upstream-unused", Level: LevelWarning, Shown: InStatus,
		Meaning: "A cascading standby streams from the primary instead of its upstream",
		Remedy:  "Repair the cause that `pgsqlms status` names; the agent tries again",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			if v.wantedUpstream == "" || v.State != StateStreaming || v.Upstream != d.Primary {
				return nil
			}
			why, todo := whyUpstreamUnused(d, v)
			return Report("it streams from the primary instead of its upstream "+v.wantedUpstream+": "+why+
				"; its agent tries again every 15 s", "", todo)
		}},
}

// whyUpstreamUnused returns the reason as far as a survey shows it, and the remedy. Only the node's agent knows the
// others.
func whyUpstreamUnused(d *Diagnosis, v *Node) (why, todo string) {
	n := slices.IndexFunc(d.Nodes, func(other Node) bool { return other.Name == v.wantedUpstream })
	switch {
	case n >= 0 && d.Nodes[n].State != StateStreaming && d.Nodes[n].State != StateUnknown:
		return fmt.Sprintf("%s is in state %q", v.wantedUpstream, d.Nodes[n].State), ""
	case commitsNeed(d, v):
		return "commits need this standby", ""
	case d.Topology.OutranksDirectStandbys(v.Name, d.Primary):
		return "the primary's other standbys have flaws, so a failover needs this one", ""
	}
	return "a start or a change was too recent, or " + v.wantedUpstream + " cannot serve it",
		"if it stays, read why in the agent's log on " + v.Name
}

// commitsNeed reports whether the primary's other synchronous standbys are too few.
func commitsNeed(d *Diagnosis, v *Node) bool {
	if d.upstream == nil {
		return false
	}
	spec, err := election.ParseSyncSpec(d.upstream.SynchronousStandbyNames)
	others := 0
	for _, row := range d.upstream.Standbys {
		if row.SyncState != "async" && row.State == "streaming" && !strings.EqualFold(row.ApplicationName, v.Name) {
			others++
		}
	}
	return err == nil && v.Sync != "async" && others < spec.Need
}

// wantedUpstream returns the standby that a node is meant to stream from; empty if it is meant to stream from the
// primary.
func (d *Diagnosis) wantedUpstream(node string) string {
	if upstream := d.Topology.Node(node).Upstream; upstream != d.Primary {
		return upstream
	}
	return ""
}

// cascades reports whether the node is connected to the standby that it is meant to stream from.
func (v *Node) cascades() bool {
	return v.wantedUpstream != "" && v.Upstream == v.wantedUpstream &&
		(v.State == StateStreaming || v.State == StateCatchingUp)
}

// mayCascadeUnseen reports whether the node may stream from a standby whose connections are not known here.
func (d *Diagnosis) mayCascadeUnseen(v *Node) bool {
	r := d.ReportOf(v.wantedUpstream)
	return v.wantedUpstream != "" && (r == nil || r.UnprivilegedRole != "")
}
