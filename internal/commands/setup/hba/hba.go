package hba

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"pgsqlms/internal/commands/setup/network"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/text/secret"
)

const checkAccess = "access"

// Editor returns edits of an instance's pg_hba.conf, and adds its findings to the plan.
type Editor struct {
	*plan.Builder
	CIB        crm.CIB
	Primitive  crm.Resource // zero until it is created
	Others     []string     // the other nodes
	Network    network.Addresses
	SSL        string // the instance's value of that setting
	RequireTLS bool   // the usual rules are hostssl
}

func (h Editor) nodes() blocks.Nodes {
	return blocks.Nodes{Others: h.Others, Own: h.Network.Own, Of: h.Network.Of}
}

// Occasion is what is known of a pg_hba.conf before it is edited.
type Occasion struct {
	Text              string // what it holds, or will hold once an earlier step has copied it
	First             bool   // no run has written a block yet
	InUse             bool   // with First: the file's demand for TLS is meant for the nodes, too
	Primary, Primarys string // for a joining node: the primary's node, and its pg_hba.conf

	Lost map[conftext.Block][]string // the lines that a missing block gets back
	Last blocks.RulesCopy            // tells which rules have left a block
}

// Current returns the occasion for the file that this node has now.
func (h Editor) Current() Occasion {
	text, _ := h.Read(plan.Edit{Path: h.Layout.HBAFile}) // the edit of that file reports its errors
	return Occasion{Text: text}
}

// AccessEdits returns the edits of pg_hba.conf for the nodes, and for the clients if there are any.
func (h Editor) AccessEdits(on Occasion, clients []netip.Prefix) []plan.Edit {
	admit := func(f blocks.RulesFile) (admission, error) { return h.admitNodes(f, on) }
	return append([]plan.Edit{h.rulesEdit("let the other nodes replicate", conftext.Cluster, conftext.Top, on, admit)},
		h.ClientEdits(on, clients)...)
}

func (h Editor) ClientEdits(on Occasion, clients []netip.Prefix) []plan.Edit {
	if len(clients) == 0 && len(on.Lost[conftext.Clients]) == 0 {
		return nil
	}
	admit := func(f blocks.RulesFile) (admission, error) {
		if len(clients) == 0 {
			return admission{rules: f.Inside}, nil
		}
		return admitClients(f, clients, on.First, withTLS(clientRules, h.RequireTLS))
	}
	if len(clients) > 0 {
		h.warnOfFormerClients(on, clients)
	}
	return []plan.Edit{h.rulesEdit("let clients log in", conftext.Clients, conftext.Bottom, on, admit)}
}

// rulesEdit returns the edit of a block, which stays where it is. It adds the findings about what gets no rule.
func (h Editor) rulesEdit(
	text string, block conftext.Block, place conftext.Place, on Occasion,
	admit func(blocks.RulesFile) (admission, error),
) plan.Edit {
	path := h.Layout.HBAFile
	rewrite := func(old string) (admission, string, error) {
		f, err := blocks.SplitRules(block, old)
		if lost := on.Lost[block]; err == nil && !f.Exists && len(lost) > 0 {
			old = f.Replace(lost, place)
			f, err = blocks.SplitRules(block, old)
		}
		if err != nil {
			return admission{}, "", err
		}
		strays := f.TakeBack(block, on.Last)
		before := blocks.LinesOf(f.Inside)
		a, err := admit(f)
		if slices.Equal(blocks.LinesOf(a.rules), before) {
			return a, old, err
		}
		return a, f.With(a.rules, strays, place), err
	}
	planned, _, err := rewrite(on.Text)
	if errors.Is(err, errRulesDiffer) {
		h.Checks.Fail(checkAccess, "", fmt.Sprintf("%s, block %q: %v", path, block, err), "the same rules for each",
			"add the rule to that block yourself")
	}
	for _, w := range planned.withheld {
		h.warnOfWithheld(w)
		if block == conftext.Clients { // --clients has named it
			h.Ignored = append(h.Ignored, h.Checks[len(h.Checks)-1])
		}
	}
	if len(planned.removed) > 0 {
		text += ", and remove the rules for " + strings.Join(planned.removed, ", ")
	}
	shown := secret.Hide(plan.ShowBlock(path, block, place, blocks.LinesOf(planned.rules)))
	return plan.Edit{Text: text, Path: path, Mode: 0o600, Shown: shown, Change: func(old string) (string, error) {
		_, changed, err := rewrite(old)
		return changed, err
	}}
}

func (h Editor) warnOfWithheld(w withheld) {
	because := "the rules were changed by hand"
	if w.because != "" {
		because = fmt.Sprintf("of the line %q", w.because)
	}
	h.Checks.Warn(checkAccess, "", h.Layout.HBAFile+" gets no rule for "+w.name+", because "+because,
		"that the existing rules admit all that should connect",
		"if they do not, add the rule yourself, and reload PostgreSQL")
}
