package switchover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/poolpause"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pgbouncer"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// Plan says what a switchover would do, and whether the checks allow it.
type Plan struct {
	From    string             `json:"from,omitempty"`
	Target  string             `json:"target,omitempty"`
	Checks  diagnosis.Findings `json:"checks"`
	Refused bool               `json:"refused"`
	Done    bool               `json:"nothing_to_do"` // the target is the primary already
	// the resources that move with the primary, such as a virtual IP
	Followers []string `json:"followers"`
	// the logical slots whose consumers cannot continue on the target
	LostSlots diagnosis.LostSlots `json:"lost_logical_slots,omitempty"`
	// the unlogged tables and sequences, which are empty at the target
	Unlogged *diagnosis.Unlogged `json:"emptied_unlogged,omitempty"`
	Steps    []string            `json:"steps"`
	Command  string              `json:"command"`
	Bound    time.Duration       `json:"-"`

	// what the switchover loses; empty for nothing
	Loss string `json:"-"`

	lifetime time.Duration     // of the constraint, by this node's clock
	pools    []*pgbouncer.Pool // to be paused during the switchover
}

// NewPlan makes the plan from a survey. An empty target means the best standby.
func NewPlan(f survey.Survey, target string) Plan {
	d, move := Diagnose(f, target)
	p := switchoverPlanner{Diagnosis: d}
	p.From, p.Target, p.Followers = move.From, move.Target, append([]string{}, move.Along...)
	p.Steps, p.Checks = []string{}, diagnosis.Findings{}
	p.conditions()
	if p.Target != "" && p.Target == p.From {
		p.Done = !p.isRoleInDoubt
		p.Refused = !p.Done
		return p.Plan
	}
	if p.Live() && !p.showsConstraint {
		p.Checks.Pass("constraints", "", "none in the way")
	}
	p.LostSlots, p.Unlogged = d.SlotsLostBy(p.From, p.Target), diagnosis.UnloggedOf(f.Unlogged)
	p.Loss = d.LossBy(p.From, p.Target)
	p.Checks = p.Checks.InOrder(switchoverChecks)
	if p.Refused = p.Checks.HasError(); p.Refused {
		return p.Plan
	}
	p.Bound = procedure.SwitchoverBound(f.Resource)
	p.setLifetime(f, moveLifetime(p.Bound, 0))
	p.steps()
	return p.Plan
}

// switchoverChecks are listed first, in this order; the others follow.
var switchoverChecks = []string{
	"pacemaker", "quorum", "fencing", "fence devices", "maintenance", "promotable", "failed actions", "transition",
	"primary", "target", "streaming", "lag", "score", "replay", "settings", "constraints", "status",
}

// setLifetime sets the lifetime of the constraint.
func (p *Plan) setLifetime(f survey.Survey, lifetime time.Duration) {
	p.lifetime = lifetime
	p.Command = moveCommand(f, p.Target, lifetime)
}

func moveCommand(f survey.Survey, target string, lifetime time.Duration) string {
	return "crm_resource " + shell.Line(crm.MoveArguments(f.Resource.Clone, target, f.State.Version, lifetime)...)
}

// lifetimeMargin is how long the constraint outlasts all waits of the command. Its end is computed with this node's
// clock and evaluated with the DC's; `pgsqlms check` reports an error if two clocks differ by a tenth of this.
const lifetimeMargin = 10 * diagnosis.ClockError

// moveLifetime returns how long the constraint lasts if it is not removed, as after SIGKILL or the loss of this node.
// ahead is how far the DC's clock is ahead of this node's. It is added if it exceeds diagnosis.ClockError, or the
// constraint could expire before it begins.
func moveLifetime(bound, ahead time.Duration) time.Duration {
	lifetime := cli.ConstraintWait + bound + cli.ClearWait + lifetimeMargin
	if ahead > diagnosis.ClockError {
		lifetime += ahead
	}
	return lifetime
}

type switchoverPlanner struct {
	*diagnosis.Diagnosis
	Plan

	isRoleInDoubt   bool // an error concerns who the primary is; other errors do not take the role away
	showsConstraint bool
}

// The conditions by their subject, with those that only a switchover has.
var (
	ofRole = slices.Concat(diagnosis.OfPacemaker, diagnosis.OfPrimary,
		diagnosis.Codes{"switchover-at-standby-site", "not-one-primary"})
	ofConstraints  = slices.Concat(diagnosis.OfConstraints, diagnosis.Codes{"stays-behind", "takes-role-back"})
	ofAvailability = slices.Concat(diagnosis.OfMembership, diagnosis.OfManagement)
)

// ChecksOfMove returns the checks that a plan shows. Without nodes in move, they are those that concern the whole
// cluster.
func ChecksOfMove(d *diagnosis.Diagnosis, move Move) diagnosis.Findings {
	p := switchoverPlanner{Diagnosis: d, From: move.From, Target: move.Target}
	p.conditions()
	return p.Checks.InOrder(switchoverChecks)
}

// conditions adds the checks: errors for what prevents the switchover, and warnings for other problems.
func (p *switchoverPlanner) conditions() {
	for _, one := range p.Found {
		f := p.withOverride(one)
		switch {
		case one.StopsSwitchover(p.From, p.Target) && f.Level != diagnosis.LevelOK:
			f.Level, f.Expected = diagnosis.LevelError, cmp.Or(f.Expected, "a standby that can be promoted")
		case one.StopsSwitchover(p.From, p.Target):
		case one.WarnsOfSwitchover(p.From, p.Target):
			if f.Level != diagnosis.LevelOK {
				f.Level = diagnosis.LevelWarning
			}
		case one.Shown&diagnosis.InStatus != 0 && p.isWorthKnowing(one):
			f.Check, f.Level, f.Expected = "status", diagnosis.LevelWarning, ""
			p.Checks = append(p.Checks, f)
			continue
		default:
			continue
		}
		p.add(one, f)
	}
}

// add adds the finding of a condition that concerns the switchover. One that is only about a node is shown under that
// node's part in it.
func (p *switchoverPlanner) add(one diagnosis.Case, f diagnosis.Finding) {
	isOfNode := ofAvailability.Has(one) || !one.HasLabel()
	isOfPrimary := isOfNode && one.About == p.From
	switch {
	case isOfPrimary:
		f.Check = "primary"
	case isOfNode:
		f.Check = "target"
	}
	if f.Level == diagnosis.LevelError && (isOfPrimary || ofRole.Has(one)) {
		p.isRoleInDoubt = true
	}
	p.showsConstraint = p.showsConstraint || ofConstraints.Has(one)
	p.Checks = append(p.Checks, f)
}

// withOverride adds to a remedy how to switch over all the same, where that is the administrator's decision.
func (p *switchoverPlanner) withOverride(one diagnosis.Case) diagnosis.Finding {
	f := one.Finding
	if one.Code == diagnosis.UnarchivedNotOnTarget && p.Target != "" {
		f.ToDo += "; to switch over anyway: " +
			moveCommand(p.Survey, p.Target, moveLifetime(procedure.SwitchoverBound(p.Resource), 0))
	}
	return f
}

// isWorthKnowing reports whether a finding of status is repeated as a warning: anything unknown, and problems of nodes
// other than the primary and the target.
func (p *switchoverPlanner) isWorthKnowing(one diagnosis.Case) bool {
	ofBoth := one.About != "" && (one.About == p.From || one.About == p.Target)
	return one.Level == diagnosis.LevelUnknown && p.Live() || one.Level == diagnosis.LevelError && !ofBoth
}

// steps lists the steps of the plan.
func (p *switchoverPlanner) steps() {
	if sticky := p.CIB.TooSticky(p.Resource); len(sticky) > 0 {
		p.Steps = append(p.Steps, fmt.Sprintf("%s: resource-stickiness is %d until the switchover has ended, or it "+
			"could keep the primary on %s", strings.Join(sticky, ", "), crm.SwitchoverStickiness, p.From))
	}
	p.Steps = append(p.Steps,
		fmt.Sprintf("%s makes a checkpoint and is shut down cleanly: its clients lose their connections, and no "+
			"client can write", p.From),
		fmt.Sprintf("%s is promoted if it holds all that %s has written; otherwise the switchover is cancelled, and "+
			"%[2]s is the primary again", p.Target, p.From))
	if len(p.Followers) > 0 {
		p.Steps = append(p.Steps,
			fmt.Sprintf("%s: stopped on %s, started on %s", strings.Join(p.Followers, ", "), p.From, p.Target))
	}
	p.Steps = append(p.Steps, fmt.Sprintf("%s starts again as a standby", p.From))
	p.Steps = append(p.Steps, fmt.Sprintf("the constraint %s, which causes the switchover, is removed in any case; "+
		"if this command is killed, the constraint expires",
		crm.MoveID(p.Resource.Clone)))
}

// bestScored reports whether a node has the best promotion score, so that it keeps the role when the constraint is
// removed.
func bestScored(cib crm.CIB, r crm.Resource, node string) bool {
	own, found := cib.Score(node, r.Name)
	if !found || own <= election.ScoreSuspended {
		return false
	}
	for _, other := range cib.NodeNames {
		if score, found := cib.Score(other, r.Name); other != node && found && score >= own {
			return false
		}
	}
	return true
}

// refuseAfterFailover refuses a switchover without a target if the primary changed while it waited for Pacemaker.
func (p *Plan) refuseAfterFailover(first procedure.FirstPrimary) {
	toDo := "pgsqlms switchover " + shell.Word(p.Target) + ", if that node is to be the primary all the same"
	if !p.Refused && !first.Require(&p.Checks, p.From, toDo) {
		p.Refused, p.Steps = true, []string{}
	}
}

// ChangedFrom describes why the confirmed plan no longer holds; empty if it does.
func (p Plan) ChangedFrom(agreed Plan) string {
	if p.From != agreed.From {
		return fmt.Sprintf("the primary was %s when you were asked, and is %s now", agreed.From,
			console.OrUnknown(p.From, true))
	}
	return cmp.Or(procedure.ErrorsSincePrompt(p.Checks), slotsLostSincePrompt(p.LostSlots, agreed.LostSlots),
		p.Unlogged.Since(agreed.Unlogged))
}

// slotsLostSincePrompt names the logical slots whose loss the confirmed plan did not show; empty if there are none.
func slotsLostSincePrompt(now, agreed diagnosis.LostSlots) string {
	var names []string
	for _, lost := range now {
		if !agreed.Has(lost.Slot) && !slices.Contains(names, lost.Slot) {
			names = append(names, lost.Slot)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "since you were asked, more logical slots would be lost: " + strings.Join(names, ", ")
}

// PausedPools names the pools that WithPools has chosen; it is empty if there are none.
func (p *Plan) PausedPools() string { return poolpause.Names(p.pools) }

// WithPools checks the pools, and adds their findings and steps to the plan.
func (p *Plan) WithPools(ctx context.Context, pools poolpause.Choice, found survey.Survey) {
	if p.Done {
		return
	}
	p.pools, p.Refused = pools.CheckForPlan(ctx, &p.Checks, &p.Steps, found, p.Followers)
	if p.Refused || len(p.pools) == 0 {
		return
	}
	hold := fmt.Sprintf(
		"%s: the clients wait once their transactions are done; if that takes more than %s, nothing else is done",
		poolpause.Names(p.pools), console.Duration(poolpause.TransactionWait))
	resume := fmt.Sprintf("the clients go on as soon as %s accepts writes, or after %s, also if this command is killed",
		p.Target, console.Duration(poolpause.Limit))
	p.Steps = append(append([]string{hold}, p.Steps...), resume)
}
