package failover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/election"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// failoverPlan says which node is promoted, at what cost, and whether the checks allow it.
type failoverPlan struct {
	Awaited []string           `json:"awaited"`              // the nodes that the election waits for
	Target  string             `json:"target,omitempty"`     // the node that is to be promoted
	End     string             `json:"end_of_wal,omitempty"` // the target's LSN
	Checks  diagnosis.Findings `json:"checks"`
	Refused bool               `json:"refused"`
	Lost    []string           `json:"may_be_lost"`
	Steps   []string           `json:"steps"`

	passing  string          // see planner.passingObstacle
	needless string          // why there is nothing to do
	permit   election.Permit // without its end
	hang     *diagnosis.Case // why commits hang, if they do
}

// facts are what the plan is made of.
type facts struct {
	survey.Survey
	versions maybe.Result[map[string]string]
}

type planner struct {
	*diagnosis.Diagnosis
	facts facts
	o     options
	plan  failoverPlan
}

// waits are the conditions that the command overrides.
var waits = []diagnosis.Code{diagnosis.ElectionWaits, diagnosis.NoneWithinLimit, diagnosis.RecordOfOtherNodes}

func makePlan(f facts, o options) failoverPlan {
	p := planner{Diagnosis: diagnosis.Of(f.Survey), facts: f, o: o}
	p.plan = failoverPlan{Awaited: []string{}, Checks: diagnosis.Findings{}, Lost: []string{}, Steps: []string{}}
	procedure.RefuseFor(&p.plan.Checks, "cluster", p.Select(func(one diagnosis.Case) bool {
		return procedure.IsBlocker(one) || one.Code == diagnosis.FencingOff ||
			one.Blocks&diagnosis.BlocksFailover != 0 && !slices.Contains(waits, one.Code)
	}))
	switch primary := cmp.Or(p.Primary, p.PromotedNode()); {
	case len(p.plan.Checks) > 0:
	case o.node != "" && !slices.Contains(p.NodeNames(), o.node):
		p.plan.Checks.Fail("target", "", fmt.Sprintf("the cluster has no node %q", o.node),
			"one of "+strings.Join(p.NodeNames(), ", "), "correct the name, or leave it out")
	case primary == "":
		p.planElection(diagnosis.Vacancy(p.Diagnosis))
	case o.node == "" || o.node == primary:
		p.plan.needless = primary + " is the primary"
	default:
		p.plan.Checks.Fail("election", "", primary+" is the primary", "an election that waits",
			"pgsqlms switchover "+shell.Word(o.node))
	}
	p.plan.hang, p.plan.passing = hangingCommits(p.Diagnosis), p.passingObstacle()
	if p.plan.passing != "" && p.plan.Target != "" {
		p.plan.Checks.Warn("election", "", p.plan.passing+", and may have the commits",
			"a vote of each standby that runs", "pgsqlms status")
	}
	p.plan.Refused = p.plan.Checks.HasError()
	return p.plan
}

// passingObstacle returns what has yet to happen before the election can be judged, as just after the quorum is back;
// empty if nothing has. A standby that is about to vote may have more WAL than those that have voted.
func (p *planner) passingObstacle() string {
	if obstacle := procedure.PassingObstacle(p.Diagnosis); obstacle != "" || p.Primary != "" || !p.Live() ||
		len(p.Select(procedure.IsBlocker)) > 0 {
		return obstacle
	}
	voters := election.NodesOf(diagnosis.Vacancy(p.Diagnosis).Votes)
	for _, v := range p.Nodes {
		if p.WillVote(&v) && !slices.Contains(voters, v.Name) {
			return v.Name + " has not voted yet"
		}
	}
	return ""
}

// planElection plans for a cluster without a primary.
func (p *planner) planElection(v election.Vacancy) {
	n := election.Nominate(v)
	switch {
	case v.Record == nil:
		p.plan.Checks.Fail("election", "", "the cluster has no promotion record that can be read",
			"an election that waits", "pgsqlms explain")
		return
	case len(v.Votes) == 0:
		p.plan.Checks.Fail("election", "", "no node has voted",
			"a running standby, which votes in its second monitor at the latest",
			p.NoVoteToDo()+"; then run the command again")
		return
	case n.Node != "" && !slices.ContainsFunc(waits, p.Has):
		p.plan.needless = "the election does not wait, and " + n.Node + " wins it"
		return
	}
	p.findAwaited(v, n)
	if o, found := p.choose(v); found {
		p.plan.Target, p.plan.End = o.Winner, o.Position.LSN.String()
		p.plan.permit = election.Permit{Serial: v.Record.Serial, LSN: o.Position.LSN}
		p.checkTarget()
		p.describe(v, o)
	}
}

// findAwaited goes by the votes and by the agents, which also know the files of stopped standbys. An election that
// needs no further vote waits for the last primary.
func (p *planner) findAwaited(v election.Vacancy, n election.Nomination) {
	nodes := election.AwaitedNodes(n.Awaits)
	for _, node := range v.Members {
		nodes = append(nodes, p.StatusOf(node).Nodes...)
	}
	if len(nodes) == 0 {
		nodes = []string{v.Record.Node}
	}
	p.plan.Awaited = slices.Compact(slices.Sorted(slices.Values(nodes)))
	p.plan.Checks.Warn("election", "", "it waits for "+strings.Join(p.plan.Awaited, ", "), "",
		"to lose nothing, "+p.BringBack(p.plan.Awaited))
}

// choose returns the outcome in which the node with the most WAL wins. Among equals it takes the named one, or the
// highest priority.
func (p *planner) choose(v election.Vacancy) (best election.Outcome, found bool) {
	for _, vote := range v.Votes {
		o := v.Forced(vote)
		if o.Winner != vote.Node {
			continue
		}
		ahead := o.Position.Compare(best.Position)
		preferred := o.Winner == p.o.node ||
			best.Winner != p.o.node && v.Setup.Priority[o.Winner] > v.Setup.Priority[best.Winner]
		if ahead > 0 || ahead == 0 && preferred {
			best = o
		}
	}
	switch {
	case best.Winner == "":
		p.plan.Checks.Fail("target", "", v.Forced(v.Votes[0]).String(),
			"a running standby that has the cluster's data, and may be the primary", "pgsqlms explain --verbose")
	case p.o.node != "" && !slices.Contains(election.NodesOf(v.Votes), p.o.node):
		p.plan.Checks.Fail("target", "", fmt.Sprintf("%s has not voted, and may have more WAL than %s", p.o.node,
			best.Winner), "a running standby that has voted",
			"to lose nothing, "+p.BringBack(append([]string{p.o.node}, p.plan.Awaited...)))
	case p.o.node != "" && p.o.node != best.Winner:
		p.plan.Checks.Fail("target", "", fmt.Sprintf("%s has less WAL than %s, or cannot be promoted", p.o.node,
			best.Winner), "the standby with the most WAL",
			"pgsqlms failover "+shell.Word(best.Winner)+"; afterwards pgsqlms switchover "+shell.Word(p.o.node))
	default:
		return best, true
	}
	return best, false
}

// checkTarget checks that Pacemaker would promote the target, that it does not run PAF, which knows no permit, and
// that the loss is accepted.
func (p *planner) checkTarget() {
	target := p.plan.Target
	procedure.RefuseFor(&p.plan.Checks, "target", p.Select(func(one diagnosis.Case) bool {
		const unusable = diagnosis.BlocksMoveTo | diagnosis.BlocksPromotion
		return one.About == target && one.Blocks&unusable == unusable
	}))
	versions, err := p.facts.versions.Get()
	byHand := diagnosis.SetParameter(p.Resource, metadata.SyncGuard, "false") + ", and true again after the promotion"
	if p.Has(diagnosis.NoneWithinLimit) {
		byHand = diagnosis.SetParameter(p.Resource, metadata.MaxLag, "0") +
			", and its old value again after the promotion"
	}
	if target != p.Node && (err != nil || versions[target] == "") {
		p.plan.Checks.Warn("target", target, "its agent's version is not known, and PAF ignores this command",
			"pgsqlms", "if the election still waits, install pgsqlms there; or "+byHand)
	}
	if !p.o.AllowLoss {
		p.plan.Checks.Fail(diagnosis.LossCheck, "", "the promotion of "+target+" may lose acknowledged commits",
			"--allow-data-loss",
			"if you accept that: pgsqlms failover --allow-data-loss "+shell.Word(target))
	}
}

// describe adds what may be lost, and the steps.
func (p *planner) describe(v election.Vacancy, o election.Outcome) {
	lost := fmt.Sprintf("all commits after %s on timeline %d, where the WAL of %s ends", o.Position.LSN,
		o.Position.Timeline, o.Winner)
	if o.MayBeLost > 0 {
		lost += ": at least " + console.Bytes(o.MayBeLost) + " of WAL"
	}
	p.plan.Lost = append(p.plan.Lost, lost)
	if v.Record.Alone() && v.Record.Node != o.Winner {
		p.plan.Lost = append(p.plan.Lost, "what "+v.Record.Node+" has acknowledged without a synchronous standby")
	}
	p.plan.Steps = append(p.plan.Steps,
		o.Winner+" is promoted without the awaited votes; that permission ends with this election")
	switch sync := p.Sync(); {
	case len(v.Members) > 1:
	case sync == metadata.SyncPrefer || sync != "" && survey.Parameters(p.Resource).Sync == metadata.SyncAuto:
		p.plan.Steps = append(p.plan.Steps, o.Winner+" runs without a synchronous standby until one has caught up")
	case sync == metadata.SyncStrict:
		p.plan.Checks.Warn("commits", "", "with sync=strict, they will hang until a standby is back", "",
			"to avoid that, first: "+diagnosis.SetParameter(p.Resource, metadata.Sync, metadata.SyncPrefer))
	}
	p.plan.Steps = append(p.plan.Steps,
		"a node that returns with the lost commits stays stopped, and is not repaired automatically")
}
