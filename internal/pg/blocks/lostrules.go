package blocks

import (
	"errors"
	"slices"
	"strings"

	"pgsqlms/internal/pg/conftext"
)

// RulesOutside returns the administrator's own rules.
func RulesOutside(files conftext.Files, roots conftext.Roots) ([]conftext.Entry, error) {
	loaded, err := conftext.Load(withoutBlocks{files, roots.HBA}, conftext.Roots{HBA: roots.HBA, Major: roots.Major})
	return loaded.Rules, err
}

// renewed is Copy.Renewed for pg_hba.conf. The lines of a lost block for the nodes stay together with the rules that
// were outside it.
func (c RulesCopy) renewed(files conftext.Files, roots conftext.Roots) (RulesCopy, error) {
	text, err := files.Read(roots.HBA)
	outside, loadErr := RulesOutside(files, roots)
	next := c.After(text)
	next.OtherRules = BriefsOf(outside)
	if c.isLostIn(text) {
		next.Nodes, next.OtherRules = c.Nodes, c.OtherRules
	}
	return next, errors.Join(err, loadErr)
}

// isLostIn reports whether a pg_hba.conf has lost the block for the nodes, or its rules for replication. A rule that is
// commented out, or made to reject, is not lost.
func (c RulesCopy) isLostIn(text string) bool {
	replicates := func(r conftext.Rule) bool {
		isOwnRejection := r.Method == "reject" && IsLoopback(r)
		return r.Includes() || r.ForReplication() && !isOwnRejection
	}
	f, _ := SplitRules(conftext.Cluster, text) // with broken marks, there is no block
	f.TakeBack(conftext.Cluster, c)
	had := slices.ContainsFunc(conftext.Rules(strings.Join(c.Nodes, "\n")), replicates)
	return len(c.Nodes) > 0 && !f.Exists || had && !slices.ContainsFunc(f.Inside, replicates)
}

// IsReplacedBy reports whether the administrator's rules take the place of the block for the nodes. A rule that was
// there beside the block does so only if it admits their role by its name.
func (c RulesCopy) IsReplacedBy(outside []conftext.Entry, nodes Nodes) bool {
	return slices.ContainsFunc(outside, func(e conftext.Entry) bool {
		overridden := len(c.Nodes) > 0 && slices.Contains(c.OtherRules, e.Brief())
		return (!overridden || e.Allows() && namesOwnRole(e.Rule)) && nodes.decidedBy(e.Rule, outside)
	})
}

// LostClients returns the lines that the block for the clients gets back. It calls withhold for each network that gets
// none, because a rule that has appeared since decides on it.
func (c RulesCopy) LostClients(outside []conftext.Entry, withhold func(network, because string)) (lines []string) {
	var added RulesFile
	for _, e := range Without(outside, c.OtherRules) {
		added.Above = append(added.Above, e.Rule)
	}
	for _, r := range conftext.Rules(strings.Join(c.Clients, "\n")) {
		network, known := r.Network()
		if line, decided := DecidedOutside(added, network); known && r.Allows() && decided {
			withhold(network.String(), line)
		} else {
			lines = append(lines, r.Line())
		}
	}
	return lines
}

// restoredIn returns a pg_hba.conf with the blocks that it has lost. The lines that demand TLS stay above them.
func (c RulesCopy) restoredIn(text string, outside []conftext.Entry) (string, error) {
	nodes, err := conftext.Cluster.Find(text)
	if err != nil {
		return "", err
	}
	text = conftext.WithTLSRules(nodes.Replace(c.Nodes, conftext.Top), conftext.TLSRules(text))
	clients, err := conftext.Clients.Find(text)
	if lines := c.LostClients(outside, func(_, _ string) {}); err == nil && !clients.Exists && len(lines) > 0 {
		text = clients.Replace(lines, conftext.Bottom)
	}
	return text, err
}
