package hba

import (
	"errors"
	"slices"
	"strings"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/query"
)

// RulesCopy holds the lines of the blocks of pg_hba.conf as the last run has left them.
type RulesCopy struct {
	Nodes   []string `json:"nodes,omitempty"`
	Clients []string `json:"clients,omitempty"`
	Strays  []string `json:"strays,omitempty"` // those of these lines that have left their block

	// OtherRules are the rules outside the blocks, in brief. Only a rule that has appeared since can be meant to
	// replace a block.
	OtherRules []string `json:"other_rules,omitempty"`
}

// RulesOutsideBlocks returns the administrator's own rules.
func (h Editor) RulesOutsideBlocks() ([]conftext.Entry, error) {
	emptied := plan.Edit{Path: h.Layout.HBAFile, Change: func(text string) (string, error) {
		for _, block := range []conftext.Block{conftext.Cluster, conftext.Clients, conftext.Managed} {
			if found, _ := block.Find(text); found.Exists {
				text = found.Replace(nil, conftext.Top)
			}
		}
		return text, nil
	}}
	loaded, err := conftext.Load(plan.Edited{Files: h.Disk(), Edits: []plan.Edit{emptied}}, conftext.Roots{
		HBA: h.Layout.HBAFile, Major: h.Layout.Major,
	})
	return loaded.Rules, err
}

// LostRules returns the blocks to restore in a pg_hba.conf that lacks the block for the nodes. If only that for the
// clients is missing, the administrator has deleted it.
func (h Editor) LostRules(text string, last RulesCopy) map[conftext.Block][]string {
	found, err := conftext.Cluster.Find(text)
	outside, loadErr := h.RulesOutsideBlocks()
	if errors.Join(err, loadErr) != nil || found.Exists { // the edit and CheckRuleOrder report these errors
		return nil
	}
	var added hbaFile
	appeared := without(outside, last.OtherRules)
	for _, e := range appeared {
		added.above = append(added.above, e.Rule)
	}
	lost := map[conftext.Block][]string{}
	moved := func(e conftext.Entry) bool { return h.decidesOnNodes(e.Rule, outside) }
	switch known := len(last.Nodes) > 0; {
	case slices.ContainsFunc(appeared, moved), !known && slices.ContainsFunc(outside, moved):
	case !known && slices.ContainsFunc(outside, func(e conftext.Entry) bool {
		return isForNodes(e.Rule) && !isLoopback(e.Rule)
	}):
		h.Checks.Warn(checkAccess, "", h.Layout.HBAFile+" has its own rules for replication, and neither the block \""+
			string(conftext.Cluster)+"\" nor a copy of it",
			"rules that admit "+query.ReplicationRole+
				" from the other nodes, to replication and to the database postgres",
			"add the missing rules, and reload PostgreSQL")
	default:
		lost[conftext.Cluster] = last.Nodes
		h.WarnOfLoss(h.Layout.HBAFile, last.Nodes)
	}
	for _, r := range conftext.Rules(strings.Join(last.Clients, "\n")) {
		network, known := r.Network()
		if line, decided := decidedOutside(added, network); known && r.Allows() && decided {
			h.warnOfWithheld(withheld{network.String(), line})
		} else {
			lost[conftext.Clients] = append(lost[conftext.Clients], r.Line())
		}
	}
	return lost
}

// decidesOnNodes reports whether a rule for another node's replication takes the block's place. It does if it names the
// role, or rejects a group. Any other may be a template's, and counts only if the file also admits the role to the
// database postgres.
func (h Editor) decidesOnNodes(r conftext.Rule, all []conftext.Entry) bool {
	return isForNodes(r) && slices.ContainsFunc(h.Others, func(node string) bool {
		return h.matches(r, node) &&
			(namesOwnRole(r) || r.Rejects() && r.Users != "all" || r.Allows() && h.mayQuery(all, node, r.Users))
	})
}

func namesOwnRole(r conftext.Rule) bool {
	return slices.Contains(strings.Split(strings.ReplaceAll(r.Users, `"`, ""), ","), query.ReplicationRole)
}

// mayQuery reports whether a rule admits the role from a node to the database postgres. users is a field that stands
// for the role.
func (h Editor) mayQuery(rules []conftext.Entry, node, users string) bool {
	return slices.ContainsFunc(rules, func(e conftext.Entry) bool {
		return e.Allows() && e.MayOpen(conninfo.Database) &&
			(e.Users == "all" || e.Users == users || namesOwnRole(e.Rule)) && h.matches(e.Rule, node)
	})
}
