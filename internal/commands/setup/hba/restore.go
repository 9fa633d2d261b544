package hba

import (
	"errors"
	"slices"
	"strings"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/query"
)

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
func (h Editor) LostRules(text string, last blocks.RulesCopy) map[conftext.Block][]string {
	found, err := conftext.Cluster.Find(text)
	outside, loadErr := h.RulesOutsideBlocks()
	if errors.Join(err, loadErr) != nil || found.Exists { // the edit and CheckRuleOrder report these errors
		return nil
	}
	var added blocks.RulesFile
	appeared := blocks.Without(outside, last.OtherRules)
	for _, e := range appeared {
		added.Above = append(added.Above, e.Rule)
	}
	lost := map[conftext.Block][]string{}
	moved := func(e conftext.Entry) bool { return h.nodes().DecidedBy(e.Rule, outside) }
	switch known := len(last.Nodes) > 0; {
	case slices.ContainsFunc(appeared, moved), !known && slices.ContainsFunc(outside, moved):
	case !known && slices.ContainsFunc(outside, func(e conftext.Entry) bool {
		return blocks.IsForNodes(e.Rule) && !blocks.IsLoopback(e.Rule)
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
		if line, decided := blocks.DecidedOutside(added, network); known && r.Allows() && decided {
			h.warnOfWithheld(withheld{network.String(), line})
		} else {
			lost[conftext.Clients] = append(lost[conftext.Clients], r.Line())
		}
	}
	return lost
}
