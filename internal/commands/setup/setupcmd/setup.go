package setupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
)

// setupLock keeps two runs of init or join on one node apart.
const setupLock = "/run/pgsqlms-setup.lock"

// setupPollInterval is shorter than PollInterval, because these waits are short, and one is part of a downtime.
const setupPollInterval = 250 * time.Millisecond

// setupPlanner makes the plan of init or of join.
type setupPlanner func(context.Context, local.Machine) (plan.Plan, error)

// runSetup runs init or join.
func runSetup(ctx context.Context, c *cli.Call, s *setupFlags, planner setupPlanner) (cli.ExitCode, error) {
	if err := s.validate(c); err != nil {
		return cli.ExitUsage, err
	}
	if c.UID() != 0 {
		return cli.ExitUnknown, survey.NeedsRoot(fmt.Errorf("found the user with uid %d", c.UID()))
	}
	if !s.DryRun {
		lock, err := lockSetup()
		if err != nil {
			return cli.ExitUnknown, err
		}
		defer lock.Close()
	}
	m := thisMachine(c)
	return procedure.Run(ctx, c, s.Consent,
		newSetupProcedure(c, s.DryRun, func(ctx context.Context) (plan.Plan, error) { return planner(ctx, m) }))
}

func lockSetup() (io.Closer, error) {
	lock, err := runner.TryLock(setupLock)
	if runner.IsLocked(err) {
		err = errors.New("another pgsqlms init, join, adopt or leave runs on this node, or a rebuild after an adopt; " +
			"to do: wait until it has ended")
	}
	return lock, err
}

func thisMachine(c *cli.Call) local.Machine {
	cluster := survey.NewSurveyor(c.Environ, c.Resource).Cluster
	return local.Machine{Cluster: cluster, Environ: c.Environ, Version: c.Version}
}

// setupProcedure is the procedure of init and join.
type setupProcedure struct {
	procedure.Runner
	makePlan func(context.Context) (plan.Plan, error)

	steps     []plan.Step
	preparing int // see plan.Plan.Preparing
	openEnded bool
	loss      string
	v         View
}

func newSetupProcedure(c *cli.Call, dryRun bool, makePlan func(context.Context) (plan.Plan, error)) *setupProcedure {
	return &setupProcedure{
		Call: c, Every: setupPollInterval, makePlan: makePlan, v: View{
			command: c.Name, DryRun: dryRun,
		},
	}
}

func (p *setupProcedure) Plan(ctx context.Context) (procedure.Outcome, error) {
	plan, err := p.awaitPlan(ctx)
	if err != nil {
		return procedure.Proceed, err
	}
	p.steps, p.preparing, p.v.remember, p.loss = plan.Steps, plan.Preparing, plan.Remember, plan.Loss
	p.openEnded = plan.OpenEnded
	p.v.show(plan, p.Call.Now())
	switch {
	case plan.Refused():
		return procedure.OutcomeRefused, nil
	case len(plan.Steps) == 0:
		return procedure.OutcomeNothing, nil
	}
	return procedure.Proceed, nil
}

func (p *setupProcedure) awaitPlan(ctx context.Context) (plan plan.Plan, err error) {
	p.AwaitPassing(ctx, p.v.DryRun, func() string { plan, err = p.makePlan(ctx); return plan.Passing })
	return plan, procedure.SurveyError(ctx, err)
}

// planRest replaces the steps that were a forecast, once they can be planned. They must be those agreed to.
func (p *setupProcedure) planRest(ctx context.Context) error {
	rest, err := p.awaitPlan(ctx)
	switch {
	case err != nil:
		return err
	case rest.Refused():
		return errors.New(rest.Checks.FirstError())
	case p.openEnded && rest.Loss == p.loss && rest.Preparing == 0:
		rest.Steps = slices.Concat(p.steps[:p.preparing], rest.Steps)
		p.steps, p.v.remember = rest.Steps, rest.Remember
		p.v.show(rest, p.Call.Now())
		if p.Call.Output == cli.OutputText {
			fmt.Fprintf(p.Call.Stdout, "\n%s\n", p.Call.Remedies.InText(p.v.PlanText(p.Call.Style())))
		}
		return nil
	case rest.Loss != p.loss ||
		!slices.EqualFunc(p.steps[p.preparing:], rest.Steps, func(a, b plan.Step) bool { return a.Text == b.Text }):
		return errors.New("other steps have become necessary")
	}
	copy(p.steps[p.preparing:], rest.Steps)
	p.v.remember = rest.Remember
	return nil
}

func (p *setupProcedure) View() procedure.View { return &p.v }

var _ procedure.Lossy = (*setupProcedure)(nil)

func (p *setupProcedure) Loss() string { return p.loss }

func (p *setupProcedure) Refuse(check diagnosis.Finding, reason string) {
	p.v.Checks, p.v.Reason, p.v.Next = append(p.v.Checks, check), reason, nil
}

func (p *setupProcedure) Agree() procedure.Difference {
	shown := p.v.Steps
	return func(now procedure.Outcome) string {
		areSame := slices.EqualFunc(shown, p.v.Steps, func(a, b setupStep) bool { return a.Text == b.Text })
		if now == procedure.Proceed && !areSame {
			return "since you were asked, other steps have become necessary; run it again to see them"
		}
		return ""
	}
}

func (p *setupProcedure) Execute(ctx context.Context) (cli.ExitCode, error) {
	p.Call.Say("")
	return p.Perform(ctx, &p.v, p.runSteps)
}

// runSteps runs the steps until one fails. An interruption ends them too, but not before the end of a downtime that has
// begun.
func (p *setupProcedure) runSteps(ctx context.Context) procedure.Outcome {
	for n := 0; n < len(p.steps); n++ { // planRest may change their number
		step := p.steps[n]
		inDowntime := step.Down && n > 0 && p.steps[n-1].Down
		if ctx.Err() != nil && !inDowntime {
			return procedure.OutcomeInterrupted
		}
		began, stepCtx := p.Seconds(), ctx
		if step.Down {
			stepCtx = context.WithoutCancel(ctx)
		}
		p.Say("%s", step.Text)
		if err := p.runStep(stepCtx, step); err != nil {
			p.v.down, p.v.remedy = step.Down, step.Remedy
			return p.failAt(stepCtx, fmt.Sprintf("step %d, %s", n+1, step.Text), err)
		}
		if p.v.StepsDone++; step.Down {
			p.v.DownSeconds += p.Seconds() - began
		}
		if n+1 == p.preparing {
			if err := p.planRest(ctx); err != nil {
				return p.failAt(ctx, fmt.Sprintf("the checks before step %d", n+2), err)
			}
		}
	}
	return procedure.OutcomeDone
}

func (p *setupProcedure) failAt(ctx context.Context, place string, err error) procedure.Outcome {
	p.v.Reason = fmt.Sprintf("%s: %v", place, err)
	if ctx.Err() != nil {
		return procedure.OutcomeInterrupted
	}
	return procedure.OutcomeFailed
}

// runStep carries a step out, and waits again for as long as it makes headway.
func (p *setupProcedure) runStep(ctx context.Context, step plan.Step) error {
	for {
		err := p.runInTime(ctx, step)
		headway, goesOn := errors.AsType[plan.Headway](err)
		if !goesOn {
			return err
		}
		p.Say("%s", headway)
		step.Do = nil
	}
}

func (p *setupProcedure) runInTime(ctx context.Context, step plan.Step) error {
	if step.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, step.Timeout)
		defer cancel()
	}
	if step.Do != nil {
		meter := console.Meter{Terminal: p.Call.Terminal, Columns: p.Call.Style().Columns, Now: p.Call.Now}
		if p.Call.Output == cli.OutputText {
			meter.Out = p.Call.Stdout
		}
		meter.Start("copied")
		err := step.Do(ctx, meter.Update)
		if meter.End(); err != nil {
			return err
		}
	}
	if step.Until == nil {
		return nil
	}
	return p.awaitStep(ctx, step)
}

// awaitStep waits for a step's condition. It reports the last check that the end of ctx has not cut short.
func (p *setupProcedure) awaitStep(ctx context.Context, step plan.Step) error {
	last := procedure.ErrNotYet
	pauses := procedure.Runner{Every: cmp.Or(step.Every, p.Every)}
	missing, err := pauses.Poll(ctx, func(ctx context.Context) (missing, fatal error) {
		if missing, fatal = step.Until(ctx); ctx.Err() == nil {
			last = missing
		}
		return missing, fatal
	})
	if missing != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("not within %s: %w", console.Duration(step.Timeout), last)
	}
	return errors.Join(missing, err)
}
