package config

import (
	"fmt"
	"slices"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/text/console"
)

// revocation is the removal of rules, which is judged by pg_hba_file_rules. An agent's note only says that its block is
// right, and a node may have the same rule elsewhere in the file.
type revocation struct {
	gone, kept []string // rules for all nodes
}

// listedIn reports whether a rule of a node's file is one of these.
func listedIn(rules []string, r conftext.Listed) bool {
	return slices.ContainsFunc(rules, func(rule string) bool {
		one := conftext.ListedAs(rule)
		return one.ActsAs(r) && one.Method == r.Method
	})
}

// judge corrects the state of each node that has applied the change by its notes.
func (v revocation) judge(f *survey.Survey, nodes []configProgress) []configProgress {
	for n, one := range nodes {
		if one.State == configApplied && len(v.gone) > 0 {
			nodes[n] = v.progressOn(f, one.Node)
		}
	}
	return nodes
}

func (v revocation) progressOn(f *survey.Survey, node string) configProgress {
	var rules []settings.Rule
	snapshot, err := f.Configurations[node].Get()
	if err == nil {
		rules, err = snapshot.Rules.Get()
	}
	if err != nil {
		return configProgress{node, configUnknown, "pg_hba_file_rules cannot be read: " + console.FirstLine(err),
			"on " + node + ", see in pg_hba_file_rules that the rule is gone"}
	}
	for _, r := range rules {
		switch {
		case r.SpoilsFile():
			return configProgress{node, configInEffect,
				"its pg_hba.conf has an error, so a reload keeps the former rules",
				"on " + node + ", correct the file, and reload: " + settings.ShowRuleErrors}
		case !listedIn(v.kept, r.Listed()) && slices.ContainsFunc(v.gone, func(rule string) bool {
			return r.Listed().ActsAs(conftext.ListedAs(rule))
		}):
			return configProgress{node, configInEffect, fmt.Sprintf("its pg_hba.conf has the line %q of its own", r),
				"delete that line on " + node +
					", and reload; for the rule of --clients, run pgsqlms join with the other networks on each node"}
		}
	}
	return configProgress{Node: node, State: configApplied}
}

// checkRemovals finds the rules that are to go, and reports what would keep their clients admitted.
func (p *configPlanner) checkRemovals() {
	if p.o.unjudged {
		return
	}
	before, _ := p.before.AccessRules() // no node applies unreadable rules
	kept, _ := p.wanted.AccessRules()
	p.revocation.kept = kept
	for _, rule := range before {
		if !slices.Contains(kept, rule) {
			p.revocation.gone = append(p.revocation.gone, rule)
		}
	}
	for _, rule := range p.o.remove {
		if !slices.ContainsFunc(before, sameAs(rule)) {
			p.revocation.gone = append(p.revocation.gone, rule)
			p.reportUnset(rule, before)
		}
	}
	for _, rule := range p.revocation.gone {
		p.warnOfWiderRule(rule, before)
	}
}

// reportUnset reports a rule that is to be removed, and is not among those for all nodes. --if-exists allows that,
// unless a node has such a rule of its own: the administrator would take its clients for locked out.
func (p *configPlanner) reportUnset(rule string, set []string) {
	const expected = "a rule of pgsqlms config hba add"
	found := fmt.Sprintf("%q is not set for all nodes", rule)
	nodes := configProgressOf(&p.Survey, p.running, p.before, []string{settings.Access})
	for _, n := range (revocation{gone: []string{rule}, kept: set}).judge(&p.Survey, nodes) {
		if n.State == configInEffect {
			p.Checks.Fail("rule", n.Node, found+", and "+n.Reason, expected, n.ToDo)
			return
		}
	}
	if p.o.ifExists {
		p.Checks.Warn("rule", "", found+", so it is skipped", "", "")
		return
	}
	p.Checks.Fail("rule", "", found, expected,
		"copy the rule from pgsqlms config hba show; to repeat an earlier removal, add --if-exists")
}

// warnOfWiderRule names a rule that stays, and matches all clients of a removed one. set are the rules for all nodes.
func (p *configPlanner) warnOfWiderRule(rule string, set []string) {
	gone := conftext.ListedAs(rule)
	for _, node := range p.NodeNames() {
		rules, err := p.Snapshots(node)[node].Rules.Get()
		if err != nil {
			continue // judge fails the command for that
		}
		n := slices.IndexFunc(rules, func(r settings.Rule) bool {
			return r.Listed().Covers(gone) && (listedIn(p.revocation.kept, r.Listed()) || !listedIn(set, r.Listed()))
		})
		if n >= 0 && gone.Method != "reject" && rules[n].Method != "reject" {
			p.Checks.Warn("rule", node,
				fmt.Sprintf("the clients of %q can still log in by the rule %q", rule, rules[n]),
				"", "to lock them out, add a rule with the method reject")
			return
		}
	}
}
