package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/command"
	"pgsqlms/internal/console"
	"pgsqlms/internal/setup"
	"pgsqlms/internal/survey"
)

// setupLock keeps two runs of init or join on one node apart.
const setupLock = "/run/pgsqlms-setup.lock"

// setupPollInterval is shorter than pollInterval, because these waits are short, and one is part of a downtime.
const setupPollInterval = 250 * time.Millisecond

// setupPlanner makes the plan of init or of join.
type setupPlanner func(context.Context, setup.Machine) (setup.Plan, error)

// runSetup runs init or join.
func runSetup(ctx context.Context, c *call, s *setupFlags, planner setupPlanner) (ExitCode, error) {
	if err := s.validate(c); err != nil {
		return ExitUsage, err
	}
	if c.uid() != 0 {
		return ExitUnknown, fmt.Errorf("found the user with uid %d, expected root; to do: run it as root", c.uid())
	}
	if !s.dryRun {
		lock, err := command.TryLock(setupLock)
		if command.IsLocked(err) {
			err = errors.New("another pgsqlms init or join runs on this node; to do: wait until it has ended")
		}
		if err != nil {
			return ExitUnknown, err
		}
		defer lock.Close()
	}
	m := setup.Machine{Cluster: survey.NewSurveyor(c.Environ, c.resource).Cluster, Environ: c.Environ}
	return runProcedure(ctx, c, s.consent, newSetupProcedure(c, s.dryRun, func(ctx context.Context) (setup.Plan, error) { return planner(ctx, m) }))
}

// setupProcedure is the procedure of init and join.
type setupProcedure struct {
	runner
	makePlan func(context.Context) (setup.Plan, error)

	steps    []setup.Step
	remember func() error
	v        setupView
}

func newSetupProcedure(c *call, dryRun bool, makePlan func(context.Context) (setup.Plan, error)) *setupProcedure {
	return &setupProcedure{runner: runner{c: c, every: setupPollInterval}, makePlan: makePlan, v: setupView{command: c.name, DryRun: dryRun}}
}

func (p *setupProcedure) plan(ctx context.Context) (outcome, error) {
	plan, err := p.makePlan(ctx)
	if err := surveyError(ctx, err); err != nil {
		return proceed, err
	}
	p.steps, p.remember = plan.Steps, plan.Remember
	p.v.show(plan, p.c.now())
	switch {
	case plan.Refused():
		return outcomeRefused, nil
	case len(plan.Steps) == 0:
		return outcomeNothing, nil
	}
	return proceed, nil
}

func (p *setupProcedure) planText(s console.Style) string { return p.v.planText(s) }

// recheck lets the execution begin only if the same steps are planned again.
func (p *setupProcedure) recheck(ctx context.Context) (outcome, error) {
	shown := p.v.Steps
	o, err := p.plan(ctx)
	if err != nil || o == outcomeNothing {
		return o, err
	}
	if o == outcomeRefused {
		p.v.Reason = errorsSincePrompt(p.v.Checks)
		return o, nil
	}
	if !slices.EqualFunc(shown, p.v.Steps, func(a, b setupStep) bool { return a.Text == b.Text }) {
		p.v.Reason = "since you were asked, other steps have become necessary; run it again to see them"
		return outcomeRefused, nil
	}
	return proceed, nil
}

func (p *setupProcedure) execute(ctx context.Context) (ExitCode, error) {
	stop := p.begin()
	defer stop()
	p.c.say("")
	o := p.runSteps(ctx)
	p.v.Seconds = p.seconds()
	return p.end(o)
}

// runSteps runs the steps until one fails. An interruption ends them too, but not before the end of a downtime that has begun.
func (p *setupProcedure) runSteps(ctx context.Context) outcome {
	for n, step := range p.steps {
		inDowntime := step.Down && n > 0 && p.steps[n-1].Down
		if ctx.Err() != nil && !inDowntime {
			return outcomeInterrupted
		}
		began, stepCtx := p.seconds(), ctx
		if step.Down {
			stepCtx = context.WithoutCancel(ctx)
		}
		p.say("%s", step.Text)
		if err := p.runStep(stepCtx, step); err != nil {
			p.v.Reason, p.v.down = fmt.Sprintf("step %d, %s: %v", n+1, step.Text, err), step.Down
			if stepCtx.Err() != nil {
				return outcomeInterrupted
			}
			return outcomeFailed
		}
		if p.v.StepsDone++; step.Down {
			p.v.DownSeconds += p.seconds() - began
		}
	}
	return outcomeDone
}

func (p *setupProcedure) runStep(ctx context.Context, step setup.Step) error {
	if step.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, step.Timeout)
		defer cancel()
	}
	if step.Do != nil {
		meter := console.Meter{Terminal: p.c.Terminal, Columns: p.c.style().Columns, Now: p.c.now}
		if p.c.output == outputText {
			meter.Out = p.c.Stdout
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
func (p *setupProcedure) awaitStep(ctx context.Context, step setup.Step) error {
	last := errNotYet
	missing, err := p.poll(ctx, func(ctx context.Context) (missing, fatal error) {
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

func (p *setupProcedure) end(o outcome) (ExitCode, error) {
	if (o == outcomeDone || o == outcomeNothing) && !p.v.DryRun && p.remember != nil {
		if err := p.remember(); err != nil {
			o, p.v.Reason = outcomeFailed, err.Error()
		}
	}
	p.v.Outcome = o
	return printOutcome(p.c, o, &p.v)
}
