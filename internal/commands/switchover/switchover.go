package switchover

import (
	"context"
	"time"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/poolpause"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/sys/maybe"
)

const switchoverName = "switchover"

func Command() cli.Command {
	return cli.Command{
		Name:    switchoverName,
		Purpose: "make a standby the primary, and report the write downtime",
		Effect: "Shuts the primary down, promotes the standby, and restarts the old primary as a standby. The " +
			"primary's clients are disconnected, and cannot write until the new primary is ready. No commit is lost. " +
			"If rows of unlogged tables or logical slots would be lost, the command asks a second question, and " +
			"--yes refuses without --allow-data-loss.",
		Args: " [NODE]",
		Example: "pgsqlms switchover                 # to the standby with the best promotion score; asks first\n" +
			"pgsqlms switchover n2 --dry-run    # what is checked, and what would be done\n" +
			"pgsqlms switchover n2              # to n2\n" +
			"pgsqlms switchover --pool 'host=pool1 user=admin'   # the clients of PgBouncer there wait\n",
		Setup: func(f *pflag.FlagSet) cli.Action {
			var a procedure.Consent
			var pools poolpause.Choice
			a.Flags(f, "check, say what would be done, and do nothing")
			a.LossFlag(f, "give up the rows of unlogged tables, and the logical slots that the target lacks")
			pools.Flags(f, "the switchover")
			return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) {
				return switchover(ctx, c, a, pools)
			}
		},
	}
}

func switchover(ctx context.Context, c *cli.Call, a procedure.Consent, pools poolpause.Choice) (cli.ExitCode, error) {
	if len(c.Operands) > 1 {
		return cli.ExitUsage, cli.Usagef("takes one node at most, found %q", c.Operands[1])
	}
	if err := a.Validate(c); err != nil {
		return cli.ExitUsage, err
	}
	if err := pools.Read(c.Environ); err != nil {
		return cli.ExitUsage, err
	}
	target := ""
	if len(c.Operands) == 1 {
		target = c.Operands[0]
	}
	s := survey.NewSurveyor(c.Environ, c.Resource)
	look := func(ctx context.Context, target string) (survey.Survey, Plan, error) {
		idle := &procedure.IdleWait{Cluster: s.Cluster, AllResources: true, Say: c.Say}
		if a.DryRun {
			idle = nil
		}
		return SurveyAndPlan(ctx, c, s, target, pools, idle)
	}
	return procedure.Run(ctx, c, a, &switchoverProcedure{c: c, s: s, target: target, dryRun: a.DryRun, look: look})
}

// switchoverProcedure is the procedure of pgsqlms switchover.
type switchoverProcedure struct {
	c      *cli.Call
	s      survey.Surveyor
	target string // from the command line; empty for the best standby
	dryRun bool
	look   func(ctx context.Context, target string) (survey.Survey, Plan, error)

	found survey.Survey
	v     View
}

var _ procedure.Lossy = (*switchoverProcedure)(nil)

func (p *switchoverProcedure) Plan(ctx context.Context) (procedure.Outcome, error) {
	found, plan, err := p.look(ctx, p.target)
	if err := procedure.SurveyError(ctx, err); err != nil {
		return procedure.Proceed, err
	}
	p.found = found
	p.v = View{
		Plan: plan, Taken: found.Taken, Resource: found.Resource.Clone, primitive: found.Resource.Name,
		DryRun: p.dryRun,
	}
	o := procedure.OutcomeOfPlan(plan.Refused, plan.Done)
	if o == procedure.OutcomeNothing {
		p.v.Primary = plan.From
	}
	return o, nil
}

func (p *switchoverProcedure) View() procedure.View { return &p.v }

func (p *switchoverProcedure) Loss() string { return p.v.Loss }

func (p *switchoverProcedure) Refuse(check diagnosis.Finding, reason string) {
	p.v.Checks, p.v.Refused, p.v.Reason = append(p.v.Checks, check), true, reason
}

// Agree has the next plan use the target that was confirmed, even if another standby has the best score by now.
func (p *switchoverProcedure) Agree() procedure.Difference {
	agreed := p.v.Plan
	p.target = agreed.Target
	return func(procedure.Outcome) string { return p.v.ChangedFrom(agreed) }
}

func (p *switchoverProcedure) Execute(ctx context.Context) (cli.ExitCode, error) {
	return newMover(p.c, p.s, p.found, p.v).execute(ctx)
}

// SurveyAndPlan surveys the cluster and plans a switchover. An empty target means the best standby.
func SurveyAndPlan(
	ctx context.Context, c *cli.Call, s survey.Surveyor, target string, pools poolpause.Choice,
	idle *procedure.IdleWait,
) (survey.Survey, Plan, error) {
	found, plan, err := planWhenIdle(ctx, s, target, c.Now, idle)
	if err != nil {
		return found, plan, err
	}
	if !plan.Refused && !plan.Done {
		plan.setLifetime(found,
			moveLifetime(plan.Bound+cli.Slowness(ctx, cli.CreationAnswers+cli.RemovalAnswers), found.DCClockAhead(ctx)))
	}
	plan.WithPools(ctx, pools, found)
	return found, plan, nil
}

// planWhenIdle surveys and plans. It refuses only after Pacemaker's pending actions have had time to finish.
func planWhenIdle(
	ctx context.Context, s survey.Surveyor, target string, now func() time.Time, idle *procedure.IdleWait,
) (found survey.Survey, plan Plan, err error) {
	var first procedure.FirstPrimary
	idle.Retry(ctx, func() (survey.Survey, bool) {
		if found, err = s.Look(ctx, now()); err != nil {
			return found, false
		}
		found.Waits, found.Next = found.AskWaits(ctx), askNext(ctx, s, found)
		found.Configurations, found.Unlogged = found.AskConfigurations(ctx), found.AskUnlogged(ctx)
		plan = NewPlan(found, target)
		first.Note(found)
		return found, plan.Refused
	})
	if err == nil && target == "" {
		plan.refuseAfterFailover(first)
	}
	return found, plan, err
}

// askNext returns NextStarts for a switchover, which restarts the primary. It queries only if the new value of a
// setting matters.
func askNext(ctx context.Context, s survey.Surveyor, f survey.Survey) (next maybe.Result[map[string]pg.NextStart]) {
	if _, untold := f.NextSizes(f.PromotedNode()); f.StateErr != nil || len(untold) == 0 {
		return next
	}
	return maybe.Of(s.NextStarts(ctx, f))
}
