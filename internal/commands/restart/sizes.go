package restart

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/text/console"
)

// checkSizes checks the settings that must be at least as high on a standby as on its primary, such as max_connections.
// PostgreSQL does not start as a standby with less than the primary had. So a primary whose value decreases is
// restarted first, and in place.
func (p *restartPlanner) checkSizes() {
	primary := primaryReport(&p.Survey, p.plan.From)
	if primary == nil {
		return
	}
	next := map[string]map[string]int{}
	for _, i := range p.plan.Instances {
		sizes, untold := p.facts.NextSizes(i.Node)
		if len(untold) > 0 {
			p.plan.Checks.Fail(sizesCheck, i.Node,
				"the new value of "+strings.Join(untold, ", ")+" is not known: the agent there has not reported it",
				"a report within "+console.Duration(newValuesWait), "pgsqlms check")
			return
		}
		if senders, known := sizes["max_wal_senders"]; known && senders == 0 { // the agent refuses that, too
			p.plan.Checks.Fail(sizesCheck, i.Node,
				"max_wal_senders would be 0: no standby could stream, and commits would wait for none",
				"at least the number of nodes", "raise it, and have the node read it: select pg_reload_conf()")
			return
		}
		next[i.Node] = sizes
	}
	after := next[p.plan.From]
	if smaller := query.SmallerSettings(after, primary.Sizes); len(smaller) > 0 {
		p.planDecrease(smaller, after, next)
		return
	}
	p.checkStandbysFirst(primary.Sizes, next)
}

// checkStandbysFirst checks the usual order, in which the primary is restarted last. has are its present values.
func (p *restartPlanner) checkStandbysFirst(has map[string]int, next map[string]map[string]int) {
	most, nodes := maps.Clone(has), p.Topology
	for _, i := range p.plan.Instances {
		switch {
		case i.InPlace:
			p.checkFollowers(next)
		case i.Primary:
			p.checkEnough(i.Node, next[i.Node], most, "a standby that may be the next primary")
		default:
			p.checkEnough(i.Node, next[i.Node], has, "the primary")
		}
		if nodes.Node(i.Node).MayBePrimary() {
			for name, size := range next[i.Node] {
				most[name] = max(most[name], size)
			}
		}
	}
}

// checkFollowers adds an error for each standby that would have less than the primary after its restart in place.
func (p *restartPlanner) checkFollowers(next map[string]map[string]int) {
	for _, v := range p.Nodes {
		sizes, restarted := next[v.Name]
		if report := p.ReportOf(v.Name); !restarted && report != nil {
			sizes = report.Sizes
		}
		p.checkEnough(v.Name, sizes, next[p.plan.From], "the restarted primary")
	}
}

// sizesCheck is the name under which checkSizes lists its findings.
const sizesCheck = "sizes"

// checkEnough adds an error for each setting that is too low for the instance to start as a standby of another one.
func (p *restartPlanner) checkEnough(node string, sizes, needed map[string]int, whose string) {
	for _, name := range query.SmallerSettings(sizes, needed) {
		p.plan.Checks.Fail(sizesCheck, node,
			fmt.Sprintf("%s would be %d, less than the %d of %s: PostgreSQL would not start", name, sizes[name],
				needed[name], whose),
			"the same on all nodes", "set it to the same on all nodes, and have them read it: select pg_reload_conf()")
	}
}

// planDecrease plans the restart of the primary in place. None of its new values may exceed a standby's current one, or
// that standby would pause its replay.
func (p *restartPlanner) planDecrease(smaller []string, after map[string]int, next map[string]map[string]int) {
	for _, v := range p.Nodes {
		report := p.ReportOf(v.Name)
		if v.Role != diagnosis.RoleStandby || report == nil {
			continue
		}
		if bigger := query.SmallerSettings(report.Sizes, after); len(bigger) > 0 {
			p.plan.Checks.Fail(sizesCheck, p.plan.From,
				fmt.Sprintf("%s gets smaller, and %s bigger than on %s: one needs the primary restarted first, and "+
					"the other one the standbys",
					strings.Join(smaller, ", "), strings.Join(bigger, ", "), v.Name), "one of both at a time", "set "+
					strings.Join(smaller, ", ")+" back on all nodes, restart, and make it smaller after that")
			return
		}
	}
	n := slices.IndexFunc(p.plan.Instances, func(i instanceRestart) bool { return i.Primary })
	first := p.plan.Instances[n]
	first.InPlace, first.whyInPlace = true, ""
	p.plan.Instances = slices.Insert(slices.Delete(p.plan.Instances, n, n+1), 0, first)
	for _, i := range p.plan.Instances[1:] {
		p.checkEnough(i.Node, next[i.Node], after, "the primary")
	}
}
