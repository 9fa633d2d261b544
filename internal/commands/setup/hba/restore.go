package hba

import (
	"errors"
	"slices"

	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/query"
)

// RulesOutsideBlocks returns the administrator's own rules.
func (h Editor) RulesOutsideBlocks() ([]conftext.Entry, error) {
	return blocks.RulesOutside(h.Disk(), conftext.Roots{HBA: h.Layout.HBAFile, Major: h.Layout.Major})
}

// LostRules returns the blocks to restore in a pg_hba.conf that lacks the block for the nodes. If only that for the
// clients is missing, the administrator has deleted it.
func (h Editor) LostRules(text string, last blocks.RulesCopy) map[conftext.Block][]string {
	found, err := conftext.Cluster.Find(text)
	outside, loadErr := h.RulesOutsideBlocks()
	if errors.Join(err, loadErr) != nil || found.Exists { // the edit and CheckRuleOrder report these errors
		return nil
	}
	lost := map[conftext.Block][]string{}
	switch known := len(last.Nodes) > 0; {
	case last.IsReplacedBy(outside, h.nodes()):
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
	withhold := func(network, because string) { h.warnOfWithheld(withheld{network, because}) }
	if clients := last.LostClients(outside, withhold); len(clients) > 0 {
		lost[conftext.Clients] = clients
	}
	return lost
}
