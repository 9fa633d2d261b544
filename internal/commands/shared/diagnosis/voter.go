package diagnosis

import (
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/election"
)

// A node without PostgreSQL has no login to any server. The commands there go by what Pacemaker and the agents publish.

// voterConditions concern a node that only votes.
var voterConditions = []Condition{
	{Code: "no-instance-here", Level: LevelWarning, Shown: InStatus,
		Meaning: "This node has no PostgreSQL, so the command cannot show lag, slots or settings here",
		Remedy:  "`pgsqlms status` on another node",
		Find: func(d *Diagnosis) []Case {
			return ReportOn(d.Node, ReportIf(d.NoInstance,
				"this node has no PostgreSQL, and shows only what Pacemaker and the agents know", "",
				"for lag, slots, archiving and settings: pgsqlms status, on another node"))
		}},
	{Code: "instances-unasked", Check: "settings", Level: LevelUnknown, Shown: InCheck,
		Find: func(d *Diagnosis) []Case {
			if !d.NoInstance {
				return nil
			}
			return []Case{{NotAsked: true,
				Found: "no instance is checked from a node without PostgreSQL", ToDo: "pgsqlms check, on another node"}}
		}},
	{Code: "voter-undeclared", Check: topologyCheck, Level: LevelWarning, Shown: InCheck,
		OfNode: func(d *Diagnosis, v *Node) []Case {
			optedOut := d.KeptOffBy(v.Name) != "" && !d.Bans(v.Name) && !v.Description.OnlyVotes
			return ReportIf(optedOut && d.Sync() != "",
				"it runs no PostgreSQL, but may have data: an election may wait for its vote",
				"a constraint with resource-discovery=never, if it has no data", KeepOff(d.Resource, v.Name))
		}},
}

// stateByScore returns a standby's state by its promotion score, which the primary's monitors set from
// pg_stat_replication. The score of a cascading standby does not tell. Its agent's status shows a problem there.
func (d *Diagnosis) stateByScore(v *Node) State {
	score, found := d.CIB.Score(v.Name, d.Resource.Name)
	switch {
	case !found || d.FromDisk || d.InMaintenanceMode() || d.Primary == "":
	case score > 0, score == election.ScoreNever:
		return StateStreaming
	case score == election.ScoreNotConnected && d.Topology.Node(v.Name).Upstream == "":
		return StateNotStreaming
	}
	return StateUnknown
}

// hangingByRecord is hangingCommits by the record's newest rule. A listed standby outside the cluster is taken to be
// connected.
func hangingByRecord(d *Diagnosis) []Case {
	if d.RecordErr != nil || d.Record.Node != d.Primary || len(d.Record.Sync) == 0 || d.Record.Sync[0].IsAlone() {
		return nil
	}
	rule := d.Record.Sync[0]
	left := slices.DeleteFunc(slices.Clone(rule.Of), func(name string) bool {
		return slices.ContainsFunc(d.Nodes, func(v Node) bool {
			return v.Name == name &&
				(v.Role != RoleStandby || v.State == StateNotStreaming || v.State == StateUnknown && v.status != "")
		})
	})
	return ReportIf(len(left) < rule.Need,
		fmt.Sprintf("commits hang: they wait for %d of %s, and at most %d of these stream", rule.Need,
			strings.Join(rule.Of, ", "), len(left)),
		"", "bring standbys back: pgsqlms status, on "+d.Primary)
}
