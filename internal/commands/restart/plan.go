package restart

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/poolpause"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pgbouncer"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// restartPlan says which instances are restarted in which order, and whether the checks allow it.
type restartPlan struct {
	From string `json:"from,omitempty"` // the primary
	// the target of the switchover: the planned one at first, then the actual one; empty if there is no switchover
	Target    string             `json:"target,omitempty"`
	Checks    diagnosis.Findings `json:"checks"`
	Refused   bool               `json:"refused"`
	Done      bool               `json:"nothing_to_do"`
	Instances []instanceRestart  `json:"instances"` // in the order of their restarts
	Steps     []string           `json:"steps"`

	along []string          // the resources that are colocated with the primary
	pools []*pgbouncer.Pool // to be paused for the primary's restart
}

// instanceRestart is an instance that is to be restarted.
type instanceRestart struct {
	Node string `json:"node"`
	// this instance is the primary; the switchover restarts it, unless in_place is true
	Primary bool `json:"primary"`
	// the primary is restarted without a switchover: before the standbys if a setting such as max_connections is
	// lowered, or after them if no other node may be promoted, or a switchover would lose data
	InPlace  bool     `json:"in_place"`
	Settings []string `json:"settings"`          // the settings that wait for this restart
	Version  string   `json:"version,omitempty"` // of the server that runs
	// the version of the installed binaries, if it differs
	NewVersion string `json:"new_version,omitempty"`
	// commits wait while this standby restarts; with sync=prefer, only for a moment
	WritesWait bool `json:"writes_wait"`
	Restarted  bool `json:"restarted"`
	// how long the restart took: until a standby streamed again, a delayed standby ran again, or a primary had its
	// synchronous standbys back
	Seconds float64 `json:"away_seconds,omitempty"`

	delay      time.Duration // of a delayed standby
	whyInPlace string        // why the primary is restarted in place after the standbys
}

// why describes why the instance needs a restart.
func (i instanceRestart) why() string {
	var because []string
	if i.NewVersion != "" {
		because = append(because, fmt.Sprintf("PostgreSQL %s is installed, and %s runs", i.NewVersion, i.Version))
	}
	if len(i.Settings) > 0 {
		because = append(because, "changed settings: "+strings.Join(i.Settings, ", "))
	}
	return strings.Join(because, "; ")
}

// restartPlanner makes the plan.
type restartPlanner struct {
	*diagnosis.Diagnosis
	facts Facts
	o     restartOptions
	plan  restartPlan
}

// planRestart makes the plan from the facts.
func planRestart(f Facts, o restartOptions) restartPlan {
	p := restartPlanner{Diagnosis: diagnosis.Of(f.Survey), facts: f, o: o}
	p.plan = restartPlan{From: p.PromotedNode(), Steps: []string{}, Instances: []instanceRestart{}}
	if p.Live() && p.plan.From == "" && !p.IsStandbySite() {
		p.plan.Checks.Fail("primary", "", "no node is promoted", "one node", "pgsqlms status")
	}
	p.choose()
	p.checkUnanswered()
	p.checkDelayed()
	p.checkSizes()
	p.checkRelease()
	d, move := p.Diagnosis, switchover.Move{}
	if p.needsSwitchover() {
		d, move = switchover.Diagnose(f.Survey, "")
		p.plan.Target, p.plan.along = move.Target, move.Along
	}
	p.checkFollowed()
	p.checkOtherTargets()
	p.plan.Checks = append(switchover.ChecksOfMove(d, move), p.plan.Checks...)
	p.plan.Refused = p.plan.Checks.HasError()
	p.plan.Done = !p.plan.Refused && len(p.plan.Instances) == 0
	if !p.plan.Refused && !p.plan.Done {
		p.steps()
	}
	return p.plan
}

// refuseAfterFailover refuses to restart a named node that has become the primary while the command waited. Whoever
// named a standby does not expect a switchover.
func (p *restartPlan) refuseAfterFailover(first procedure.FirstPrimary, o restartOptions) {
	restartsPrimary := slices.ContainsFunc(p.Instances, func(i instanceRestart) bool { return i.Primary })
	if p.Refused || len(o.nodes) == 0 || !restartsPrimary {
		return
	}
	toDo := "leave " + p.From + " out, or run the command again to restart it as the primary"
	if !first.Require(&p.Checks, p.From, toDo) {
		p.Refused, p.Steps = true, []string{}
	}
}

// withPools checks the pools before any instance is restarted, and adds their step. Only the primary's restart needs
// them.
func (p *restartPlan) withPools(ctx context.Context, pools poolpause.Choice, found survey.Survey) {
	n := slices.IndexFunc(p.Instances, func(i instanceRestart) bool { return i.Primary })
	if n < 0 {
		return
	}
	p.pools, p.Refused = pools.CheckForPlan(ctx, &p.Checks, &p.Steps, found, p.along)
	if p.Refused || len(p.pools) == 0 {
		return
	}
	during := "during the switchover"
	if p.Instances[n].InPlace {
		during = "until the next monitor on " + p.From + " has restarted the primary"
	}
	p.Steps = slices.Insert(p.Steps, n,
		fmt.Sprintf(
			"%s: the clients wait %s, at most %s; if their transactions take more than %s, the command ends here",
			poolpause.Names(p.pools), during, console.Duration(poolpause.Limit),
			console.Duration(poolpause.TransactionWait)))
}

// needsSwitchover reports whether the plan includes a switchover.
func (p *restartPlanner) needsSwitchover() bool {
	return slices.ContainsFunc(p.plan.Instances, func(i instanceRestart) bool { return i.Primary && !i.InPlace })
}

// checkOtherTargets warns of what the other standbys would lack as the primary. The restarts may give any of them the
// best score.
func (p *restartPlanner) checkOtherTargets() {
	for _, v := range p.Nodes {
		if p.plan.Target == "" || v.Name == p.plan.Target || v.Role != diagnosis.RoleStandby ||
			!v.Description.MayBePrimary {
			continue
		}
		for _, one := range p.WouldLack(p.plan.From, v.Name) {
			if one.About == v.Name {
				p.plan.Checks.Warn(one.Check, v.Name, one.Found, one.Expected, one.ToDo)
			}
		}
	}
}

// choose lists the instances to restart: the standbys first, the one with the best promotion score last, and then the
// primary.
func (p *restartPlanner) choose() {
	for _, name := range p.o.nodes {
		if !slices.ContainsFunc(p.Nodes, func(v diagnosis.Node) bool {
			return v.Name == name && v.Role != diagnosis.RoleNone
		}) {
			p.plan.Checks.Fail("instances", "", "no PostgreSQL runs on a node "+name,
				"one of "+console.OrNone(p.NodeNames()), "pgsqlms status")
		}
	}
	nodes := slices.Clone(p.Nodes)
	slices.SortStableFunc(nodes, func(a, b diagnosis.Node) int {
		return cmp.Or(cmp.Compare(primaryLast(a), primaryLast(b)), cmp.Compare(scoreOf(a), scoreOf(b)))
	})
	for _, v := range nodes {
		if v.Role == diagnosis.RoleNone || len(p.o.nodes) > 0 && !slices.Contains(p.o.nodes, v.Name) {
			continue
		}
		i := instanceRestart{
			Node: v.Name, Primary: v.Name == p.plan.From, Settings: append([]string{}, v.PendingRestart...),
			NewVersion: p.facts.NewProgram(v.Name),
		}
		if report := p.ReportOf(v.Name); report != nil {
			i.Version = report.Version
		}
		if p.o.pending && !p.isPending(v, i) {
			continue
		}
		if i.Primary {
			i.whyInPlace = p.whyNoSwitchover()
		}
		i.WritesWait, i.InPlace = !i.Primary && p.blocksCommits(v.Name), i.whyInPlace != ""
		i.delay = v.Description.Delay()
		p.plan.Instances = append(p.plan.Instances, i)
	}
}

// whyNoSwitchover returns why the primary has to be restarted in place; empty if a switchover can restart it.
func (p *restartPlanner) whyNoSwitchover() string {
	if len(p.Topology.Successors(p.plan.From)) == 0 {
		return "no other node may take its place"
	}
	_, move := switchover.Diagnose(p.Survey, "")
	loss := p.LossBy(p.plan.From, move.Target)
	if loss == "" {
		return ""
	}
	if versions, err := p.facts.Versions.Get(); err != nil || versions[p.plan.From] == "" {
		p.plan.Checks.Warn("primary", p.plan.From, "its agent's version is not known, and PAF does not restart it in "+
			"place", "pgsqlms", "install pgsqlms on "+p.plan.From+" if it runs PAF")
	}
	return "a switchover would lose " + loss
}

func primaryLast(v diagnosis.Node) int {
	if v.Role == diagnosis.RolePrimary {
		return 1
	}
	return 0
}

func scoreOf(v diagnosis.Node) int {
	if v.Score == nil {
		return 0
	}
	return *v.Score
}

// isPending reports whether an instance needs a restart, and adds a finding if that is unknown.
func (p *restartPlanner) isPending(v diagnosis.Node, i instanceRestart) bool {
	switch tells, err := p.facts.PublishesNextStart(v.Name); {
	case !v.Asked:
		p.plan.Checks.Fail("pending", v.Name,
			"PostgreSQL has not answered, so it is not known whether it needs a restart", "an answer",
			p.RemedyOnPrimary("pgsqlms restart --pending"))
	case err != nil:
		p.plan.Checks.Fail("pending", v.Name, "it is not known whether a newer PostgreSQL is installed: "+
			console.FirstLine(err), "an answer", "run the command again")
	case !tells:
		p.plan.Checks.Warn("pending", v.Name,
			"the agent there has not reported whether a newer PostgreSQL is installed", "an answer",
			"if it is PAF, install pgsqlms there; or restart it whatever is installed: pgsqlms restart "+
				shell.Word(v.Name))
	}
	return len(i.Settings) > 0 || i.NewVersion != ""
}

// checkUnanswered adds findings for instances that have not answered. Such a standby may still be restarted, because
// that may cure it.
func (p *restartPlanner) checkUnanswered() {
	primary := p.ReportOf(p.plan.From)
	switch {
	case len(p.plan.Instances) > 0 && p.IsStandbySite() && !p.Site.IsPrimary():
		p.plan.Checks.Fail("primary", "",
			"the other site's primary has not answered, so it is not known whether a standby starts and streams again",
			"an answer", "pgsqlms status")
		return
	case len(p.plan.Instances) == 0 || p.plan.From == "":
		return
	case primary == nil:
		p.plan.Checks.Fail("primary", p.plan.From,
			"PostgreSQL has not answered, so it is not known whether commits wait for a standby, and whether one "+
				"starts again",
			"an answer", p.RemedyOnPrimary("pgsqlms status"))
	case primary.UnprivilegedRole != "" && primary.SynchronousStandbyNames != "":
		p.plan.Checks.Fail("primary", p.plan.From,
			"the role "+primary.UnprivilegedRole+" may not see whether commits wait for a standby",
			"a role in pg_monitor", "run the command on "+p.plan.From)
	}
	for _, i := range p.plan.Instances {
		if !i.Primary && p.ReportOf(i.Node) == nil {
			p.plan.Checks.Warn(sizesCheck, i.Node,
				"PostgreSQL has not answered, so it is not known whether it starts again with its settings",
				"an answer", "pgsqlms check, on "+i.Node)
		}
	}
}

// blocksCommits reports whether commits wait while a standby is down, because fewer are left than
// synchronous_standby_names requires.
func (p *restartPlanner) blocksCommits(node string) bool {
	primary := p.ReportOf(p.plan.From)
	if primary == nil {
		return false
	}
	without := *primary
	without.Standbys = slices.DeleteFunc(slices.Clone(primary.Standbys), func(row query.StandbyReport) bool {
		return strings.EqualFold(row.ApplicationName, node)
	})
	now, _ := switchover.MissingStandbys(*primary)
	then, known := switchover.MissingStandbys(without)
	return known && then > max(now, 0)
}

// steps lists the steps of the plan.
func (p *restartPlanner) steps() {
	for _, i := range p.plan.Instances {
		why := ""
		if text := i.why(); text != "" {
			why = " (" + text + ")"
		}
		switch {
		case i.whyInPlace != "":
			p.plan.Steps = append(p.plan.Steps,
				fmt.Sprintf("%s is restarted as a primary%s: %s; clients lose their connections, and cannot write "+
					"for some seconds", i.Node, why, i.whyInPlace))
		case i.delay > 0 && !i.WritesWait:
			p.plan.Steps = append(p.plan.Steps,
				fmt.Sprintf("%s is restarted%s; clients can write meanwhile; it is delayed, and streams again within "+
					"%s, which is not waited for", i.Node, why, console.Duration(i.delay)))
		case i.InPlace:
			p.plan.Steps = append(p.plan.Steps,
				fmt.Sprintf("%s is restarted first, as a primary%s: a standby does not start with less than its "+
					"primary had; clients lose their connections, and cannot write for some seconds", i.Node, why))
		case i.Primary:
			p.plan.Steps = append(p.plan.Steps,
				fmt.Sprintf("switchover from %s to %s, or to the best standby by then: clients lose their "+
					"connections, and cannot write for about a second", i.Node, p.plan.Target),
				fmt.Sprintf("the switchover restarts %s%s, which becomes a standby", i.Node, why))
		case p.IsStandbySite():
			p.plan.Steps = append(p.plan.Steps, fmt.Sprintf("%s is restarted%s", i.Node, why))
		case i.WritesWait && p.Sync() == metadata.SyncPrefer:
			p.plan.Steps = append(p.plan.Steps,
				fmt.Sprintf("%s is restarted%s: commits wait for a moment, and then go on without it; if the primary "+
					"then has no synchronous standby, there is no failover until %[1]s has caught up", i.Node, why))
		case i.WritesWait:
			p.plan.Steps = append(p.plan.Steps,
				fmt.Sprintf("%s is restarted%s: no client can write meanwhile, for some seconds, as no other standby "+
					"can acknowledge commits", i.Node, why))
		default:
			p.plan.Steps = append(p.plan.Steps,
				fmt.Sprintf("%s is restarted%s; clients can write meanwhile", i.Node, why))
		}
	}
	p.plan.Steps = append(p.plan.Steps, "each step begins when the instance before streams and acknowledges commits "+
		"again; the command stops at the first problem")
}

// restartBound returns how long a standby may take to stop, start and stream.
func restartBound(f survey.Survey) time.Duration {
	return procedure.TimeoutOf(f.Resource, metadata.Stop) + procedure.TimeoutOf(f.Resource, metadata.Start) +
		4*procedure.TimeoutOf(f.Resource, metadata.Notify) + procedure.StreamWait
}

// changedFrom describes why the confirmed plan no longer holds; empty if it does.
func (p restartPlan) changedFrom(agreed restartPlan) string {
	nodes := func(p restartPlan) (names []string) {
		for _, i := range p.Instances {
			names = append(names, i.Node)
		}
		return names
	}
	wrong := procedure.ErrorsSincePrompt(p.Checks)
	switch {
	case wrong != "":
		return wrong
	case p.From != agreed.From:
		return fmt.Sprintf("the primary was %s when you were asked, and is %s now", agreed.From,
			console.OrUnknown(p.From, true))
	case !slices.Equal(slices.Sorted(slices.Values(nodes(p))), slices.Sorted(slices.Values(nodes(agreed)))):
		return fmt.Sprintf("when you were asked, a restart of %s was needed, and now of %s",
			console.OrNone(nodes(agreed)), console.OrNone(nodes(p)))
	}
	return ""
}
