package diagnosis

import (
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/resource/topology"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

const topologyCheck = "topology"

// NoSuccessor is the code of a cluster in which no node may become the primary.
const NoSuccessor Code = "no-successor"

// topologyConditions concern nodes that are not equal.
var topologyConditions = []Condition{
	{Code: "never-primary", Check: "target", Level: LevelWarning, Blocks: BlocksPromotion,
		Meaning: "The node must not be promoted: it is a delayed standby, a constraint forbids its promotion, or it " +
			"has no PostgreSQL",
		Remedy: "Choose another node, or remove the delay or the ban",
		OfNode: neverPrimary},
	{Code: "awaits-delay", Level: LevelWarning, Shown: InStatus,
		Meaning: "The delayed standby streams only after replaying the WAL that it holds",
		Remedy:  "Wait",
		OfNode: func(_ *Diagnosis, v *Node) []Case {
			return ReportIf(v.AwaitsDelay,
				"the delayed standby streams when it has replayed the WAL that it holds, within "+
					console.Duration(v.Description.Delay()), "", "")
		}},
	{Code: "delay-on-primary", Check: topologyCheck, Level: LevelWarning, Shown: InStatus | InCheck,
		Meaning: "The primary has a `recovery_min_apply_delay`. After its next start it would be a delayed standby, " +
			"which is never promoted",
		Remedy: "Set the delay to 0 on the primary, and reload",
		OfNode: func(_ *Diagnosis, v *Node) []Case {
			return ReportIf(v.hasAnswered() && !v.report.InRecovery && v.report.ApplyDelay > 0,
				"the primary has a recovery_min_apply_delay: after its next start it is a delayed standby, and is "+
					"not promoted again",
				"0 on a node that can be promoted", "set recovery_min_apply_delay = 0 on "+v.Name+", then reload")
		}},
	{Code: "wrong-node-attribute", Check: topologyCheck, Level: LevelWarning, Shown: InStatus | InCheck,
		Meaning: "A node attribute has a wrong value, and counts as not set",
		Remedy:  "Correct or delete [the attribute](topologies.md#node-attributes)",
		OfNode: func(d *Diagnosis, v *Node) (found []Case) {
			for _, m := range d.Topology.Node(v.Name).Mistakes {
				attribute := shell.Line("crm_attribute", "-t", "nodes", "-N", v.Name, "-n", m.Attribute)
				found = append(found,
					Report(fmt.Sprintf("node attribute %s is %q, and counts as not set", m.Attribute, m.Found),
						m.Expected,
						attribute+" -v VALUE, where VALUE is "+m.Expected+"; or "+attribute+" -D")...)
			}
			return found
		}},
	{Code: "unknown-node-attribute", Check: topologyCheck, Level: LevelWarning, Shown: InStatus | InCheck,
		Meaning: "A node attribute has an unknown name, and no effect",
		Remedy:  "Rename or delete it",
		OfNode:  unknownAttributes},
	{Code: NoSuccessor, Check: topologyCheck, Level: LevelWarning, Shown: InStatus | InCheck,
		Meaning: "No other node can be promoted, so there is no failover",
		Remedy:  "Remove a ban or a delay, or add a node",
		Find:    noSuccessor},
	{Code: "too-few-may-confirm", Check: "synchronous", Level: LevelWarning, Shown: InStatus | InCheck,
		Meaning: "Too few standbys can acknowledge commits, because delayed standbys and nodes with the attribute " +
			"`nosync` are left out",
		Remedy: "Remove a `nosync` or a delay, or add a node",
		Find:   tooFewMayConfirm},
	{Code: "unfit-standby-listed", Check: "synchronous", Level: LevelWarning, Shown: InCheck,
		OfNode: unfitStandbyListed},
}

// unknownAttributes reports the node attributes that are probably misspelled.
func unknownAttributes(d *Diagnosis, v *Node) (found []Case) {
	var known []string
	for _, a := range topology.Settable() {
		known = append(known, a.Of(d.Resource.Name))
	}
	attribute := func(args ...string) string {
		return shell.Line(append([]string{"crm_attribute", "-t", "nodes", "-N", v.Name, "-n"}, args...)...)
	}
	for _, one := range topology.UnknownAttributes(d.CIB, d.Resource, v.Name) {
		text, todo := fmt.Sprintf("node attribute %q is unknown, and has no effect", one.Name),
			attribute(one.Name, "-D")
		if one.Likely != "" {
			value, _ := d.CIB.Attribute(v.Name, one.Name)
			text, todo = text+"; it is probably meant to be "+one.Likely, todo+"; "+attribute(one.Likely, "-v", value)
		}
		found = append(found, Report(text, "one of "+strings.Join(known, ", "), todo)...)
	}
	return found
}

// neverPrimary reports a node that the topology keeps from being promoted. A ban that may pass has the condition
// constraint.
func neverPrimary(d *Diagnosis, v *Node) []Case {
	n, todo := v.Description, "choose another node"
	switch {
	case n.NotJoined: // see not-joined
		return nil
	case n.OnlyVotes:
	case n.DelaySeconds > 0:
		todo += "; or set recovery_min_apply_delay = 0 on " + v.Name + ", then reload"
	case n.BannedBy != "" && isDescribed(d, crm.Location{ID: n.BannedBy, Node: v.Name}):
		todo += "; or " + Deletion(n.BannedBy)
	default:
		return nil
	}
	return Report("it is never the primary: "+n.whyNeverPrimary(), "a node that can be promoted", todo)
}

// noSuccessor reports a cluster without any failover. A node that has yet to join has a notice of its own.
func noSuccessor(d *Diagnosis) []Case {
	if len(d.Nodes) < 2 || len(d.Topology.Successors(d.Primary)) > 0 ||
		slices.ContainsFunc(d.NodeNames(), d.HasNotJoined) {
		return nil
	}
	found := "no other node can be promoted, so there is no failover: "
	if d.Primary == "" {
		found = "no node can be promoted: "
	}
	return Report(found+d.WhyNoSuccessor(d.Primary), "two nodes that can be promoted",
		"remove a ban or a delay, or add a node")
}

// NoneMayBePrimary reports whether there is no primary, and no node may become it. Neither a vote nor a forced
// promotion can help then.
func (d *Diagnosis) NoneMayBePrimary() bool { return d.Primary == "" && d.Has(NoSuccessor) }

// tooFewMayConfirm reports that nosync or a delay leaves the managed list fewer standbys than it needs, see
// election.StandbySet.
func tooFewMayConfirm(d *Diagnosis) []Case {
	mode := d.Sync()
	spec, err := election.ParseSyncSpec(d.Resource.Params[metadata.SyncStandbys])
	if mode == "" || err != nil {
		return nil
	}
	servers := slices.DeleteFunc(d.NodeNames(), func(node string) bool { return d.KeptOffBy(node) != "" })
	excluded := slices.DeleteFunc(d.Topology.Unsynchronized(spec.HasName), func(node string) bool {
		return !slices.Contains(servers, node)
	})
	var primaries []string
	for _, primary := range servers {
		left := slices.DeleteFunc(slices.Clone(servers), func(node string) bool {
			return node == primary || slices.Contains(excluded, node)
		})
		if d.Topology.Node(primary).MayBePrimary() && len(left) < min(max(spec.Need, 1), len(servers)-1) {
			primaries = append(primaries, primary)
		}
	}
	result := "commits wait for those all the same"
	if mode == metadata.SyncPrefer {
		result = "commits wait for fewer standbys, or for none"
	}
	return ReportIf(len(primaries) > 0,
		fmt.Sprintf("with the primary on %s, too few standbys are left without %s (nosync or delayed): %s",
			strings.Join(primaries, " or "), strings.Join(excluded, ", "), result),
		"enough standbys that may acknowledge commits", "remove a nosync or a delay, or add a node")
}

// unfitStandbyListed reports a nosync or delayed node in a list that the administrator has written. The agent itself
// leaves a nosync node out of sync_standbys, and does not let * match a delayed one there.
func unfitStandbyListed(d *Diagnosis, v *Node) []Case {
	n := v.Description
	if !n.NoSync && n.DelaySeconds == 0 {
		return nil
	}
	where, listed := listedIn(d, v.Name, n.NoSync)
	why := "it is nosync"
	if !n.NoSync {
		why = "it is delayed: after a restart or a change of the primary it acknowledges nothing for up to " +
			console.Duration(n.Delay())
	}
	return ReportIf(listed, where+" lets commits wait for it, though "+why, "a list of the other nodes, by name",
		"take "+v.Name+" out of "+where)
}

// listedIn returns the list that the administrator has written, and whether commits may wait for a node by it.
func listedIn(d *Diagnosis, node string, noSync bool) (where string, listed bool) {
	const setting = "synchronous_standby_names"
	if d.Sync() != "" {
		// another condition reports an error
		spec, _ := election.ParseSyncSpec(d.Resource.Params[metadata.SyncStandbys])
		return metadata.SyncStandbys, spec.HasName(node) && !noSync
	}
	for name, c := range d.Details.Checkups {
		spec, _ := election.ParseSyncSpec(c.Settings[setting])
		listed = listed || name != node && d.Topology.Node(name).MayBePrimary() &&
			(spec.HasName(node) || spec.HasName("*"))
	}
	return setting, listed
}
