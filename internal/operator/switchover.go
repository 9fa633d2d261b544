package operator

import (
	"context"
	"time"

	"github.com/spf13/pflag"

	"pgsqlms/internal/console"
	"pgsqlms/internal/pool"
	"pgsqlms/internal/survey"
)

const switchoverName = "switchover"

func switchoverCommand() subcommand {
	return subcommand{
		name:    switchoverName,
		purpose: "make a standby the primary, and say for how long there was none",
		args:    " [NODE]",
		example: "pgsqlms switchover                 # to the standby with the best promotion score; asks first\n" +
			"pgsqlms switchover n2 --dry-run    # what is checked, and what would be done\n" +
			"pgsqlms switchover n2 --yes        # without a question\n" +
			"pgsqlms switchover --pool 'host=pool1 user=admin'   # the clients of PgBouncer there wait\n",
		setup: func(f *pflag.FlagSet) action {
			var a consent
			var conninfos []string
			a.flags(f, "check, say what would be done, and do nothing")
			poolFlag(f, &conninfos, "meanwhile")
			return func(ctx context.Context, c *call) (ExitCode, error) { return switchover(ctx, c, a, conninfos) }
		},
	}
}

func switchover(ctx context.Context, c *call, a consent, conninfos []string) (ExitCode, error) {
	if len(c.args) > 1 {
		return ExitUsage, usagef("takes one node at most, found %q", c.args[1])
	}
	if err := a.validate(c); err != nil {
		return ExitUsage, err
	}
	pools, err := openPools(conninfos, c.Environ)
	if err != nil {
		return ExitUsage, err
	}
	target := ""
	if len(c.args) == 1 {
		target = c.args[0]
	}
	s := survey.NewSurveyor(c.Environ, c.resource)
	look := func(ctx context.Context, target string) (survey.Survey, switchoverPlan, error) {
		idle := &idleWait{cluster: s.Cluster, allResources: true, say: c.say}
		if a.dryRun {
			idle = nil
		}
		return surveyForSwitchover(ctx, c, s, target, pools, idle)
	}
	return runProcedure(ctx, c, a, &switchoverProcedure{c: c, s: s, target: target, dryRun: a.dryRun, look: look})
}

// switchoverProcedure is the procedure of pgsqlms switchover.
type switchoverProcedure struct {
	c      *call
	s      survey.Surveyor
	target string // from the command line; empty for the best standby
	dryRun bool
	look   func(ctx context.Context, target string) (survey.Survey, switchoverPlan, error)

	found survey.Survey
	v     switchoverView
}

func (p *switchoverProcedure) plan(ctx context.Context) (outcome, error) {
	found, plan, err := p.look(ctx, p.target)
	if err := surveyError(ctx, err); err != nil {
		return proceed, err
	}
	p.found = found
	p.v = switchoverView{
		switchoverPlan: plan, Taken: found.Taken, Resource: found.Resource.Clone, primitive: found.Resource.Name, DryRun: p.dryRun,
	}
	switch {
	case plan.Refused:
		return outcomeRefused, nil
	case plan.Done:
		p.v.Primary = plan.From
		return outcomeNothing, nil
	}
	return proceed, nil
}

func (p *switchoverProcedure) planText(s console.Style) string { return p.v.planText(s) }

// recheck plans for the target that was confirmed, even if another standby has the best score by now.
func (p *switchoverProcedure) recheck(ctx context.Context) (outcome, error) {
	found, plan, err := p.look(ctx, p.v.Target)
	if err := surveyError(ctx, err); err != nil {
		return proceed, err
	}
	p.v.Reason = plan.changedFrom(p.v.switchoverPlan)
	p.found, p.v.switchoverPlan, p.v.Taken = found, plan, found.Taken
	if p.v.Refused = p.v.Reason != ""; p.v.Refused {
		return outcomeRefused, nil
	}
	return proceed, nil
}

func (p *switchoverProcedure) execute(ctx context.Context) (ExitCode, error) {
	return newMover(p.c, p.s, p.found, p.v).execute(ctx)
}

func (p *switchoverProcedure) end(o outcome) (ExitCode, error) { return p.v.end(p.c, o) }

// surveyForSwitchover surveys the cluster and plans a switchover. An empty target means the best standby.
func surveyForSwitchover(ctx context.Context, c *call, s survey.Surveyor, target string, pools []*pool.Pool, idle *idleWait) (survey.Survey, switchoverPlan, error) {
	found, plan, err := planWhenIdle(ctx, s, target, c.now, idle)
	if err != nil {
		return found, plan, err
	}
	if !plan.Refused && !plan.Done {
		plan.setLifetime(found, moveLifetime(plan.Bound+slowness(ctx, creationAnswers+removalAnswers), found.DCClockAhead(ctx)))
	}
	plan.withPools(ctx, pools, found.CIB.Addresses(plan.Followers))
	return found, plan, nil
}

// planWhenIdle surveys and plans. It refuses only after Pacemaker's pending actions have had time to finish.
func planWhenIdle(ctx context.Context, s survey.Surveyor, target string, now func() time.Time, idle *idleWait) (found survey.Survey, plan switchoverPlan, err error) {
	var first *switchoverPlan
	idle.retry(ctx, func() (survey.Survey, bool) {
		if found, err = s.Look(ctx, now()); err != nil {
			return found, false
		}
		found.Waits, found.Next = found.AskWaits(ctx), s.AskNext(ctx, found)
		found.Configurations, found.Unlogged = found.AskConfigurations(ctx), found.AskUnlogged(ctx)
		plan = planSwitchover(found, target)
		if first == nil {
			first = &switchoverPlan{From: plan.From}
		}
		return found, plan.Refused
	})
	if err == nil && target == "" {
		plan.refuseAfterFailover(first.From)
	}
	return found, plan, err
}
