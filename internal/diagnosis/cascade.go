package diagnosis

import (
	"pgsqlms/internal/shell"
	"pgsqlms/internal/topology"
)

// cascadeConditions concern a standby for which the administrator has named an upstream.
var cascadeConditions = []Condition{
	{Code: "target-cascades", Check: "target", Level: LevelError, Blocks: BlocksMoveTo,
		OfNode: func(d *Diagnosis, v *Node) []Case {
			unset := shell.Line("crm_attribute", "-t", "nodes", "-N", v.Name, "-n", topology.Upstream.Of(d.Resource.Name), "-D")
			return reportIf(v.cascades(), "it streams from "+v.Upstream+", and the primary's shutdown would not wait for it",
				"a standby that streams from the primary", "choose another node; or "+unset)
		}},
	{Code: "upstream-unused", Level: LevelWarning, Shown: InStatus,
		OfNode: func(d *Diagnosis, v *Node) []Case {
			return reportIf(v.wantedUpstream != "" && v.State == StateStreaming && v.Upstream == d.Primary,
				"it streams from the primary instead of its upstream "+v.wantedUpstream, "",
				"nothing, if "+v.wantedUpstream+" is away or commits need this standby; else read why in the agent's log on "+v.Name)
		}},
}

// wantedUpstream returns the standby that a node is meant to stream from; empty if it is meant to stream from the primary.
func (d *Diagnosis) wantedUpstream(node string) string {
	if upstream := d.Topology.Node(node).Upstream; upstream != d.Primary {
		return upstream
	}
	return ""
}

// cascades reports whether the node is connected to the standby that it is meant to stream from.
func (v *Node) cascades() bool {
	return v.wantedUpstream != "" && v.Upstream == v.wantedUpstream && (v.State == StateStreaming || v.State == StateCatchingUp)
}

// mayCascadeUnseen reports whether the node may stream from a standby whose connections are not known here.
func (d *Diagnosis) mayCascadeUnseen(v *Node) bool {
	r := d.ReportOf(v.wantedUpstream)
	return v.wantedUpstream != "" && (r == nil || r.UnprivilegedRole != "")
}
