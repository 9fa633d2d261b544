package procedure

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"pgsqlms/internal/commands/shared/cli"
)

// Procedure is a command that changes the cluster. It supplies a plan and its steps; Run does the rest.
type Procedure interface {
	// Plan surveys the cluster, and puts the plan into the view. It returns Proceed, or the outcome with which the
	// command ends.
	Plan(ctx context.Context) (Outcome, error)

	// View returns what the command shows of its latest plan.
	View() View

	// Agree is called when the plan is confirmed, which may be hours after it was made. Run then plans again, and asks
	// the Difference. Nil means that no second plan is needed.
	Agree() Difference

	// Execute carries out the plan, and ends the command; see Runner.Perform.
	Execute(ctx context.Context) (cli.ExitCode, error)
}

// Difference says why the second plan, which has this outcome, is not the one that was confirmed; empty if it is. It
// need not name the plan's errors.
type Difference func(now Outcome) string

// Run plans, shows the plan, asks for confirmation, checks again, and executes the plan.
func Run(ctx context.Context, c *cli.Call, a Consent, p Procedure) (cli.ExitCode, error) {
	o, err := p.Plan(ctx)
	if err != nil {
		return cli.ExitUnknown, err
	}
	if o == Proceed && a.Yes {
		o = a.refuseLoss(p, "--yes does not accept the loss of ")
	}
	style := c.Style()
	style.Brief = !a.Verbose
	// A failure leaves no plan to show.
	if o != OutcomeFailed && (o != OutcomeNothing || a.Verbose) && c.Output == cli.OutputText {
		fmt.Fprint(c.Stdout, c.Remedies.InText(p.View().PlanText(style)))
	}
	switch {
	case o != Proceed:
		return End(c, p.View(), o)
	case a.DryRun:
		return End(c, p.View(), outcomeDryRun)
	case a.Yes:
		return p.Execute(ctx)
	}
	return askAndExecute(ctx, c, a, p)
}

// askAndExecute executes a plan that is confirmed, and still holds afterwards.
func askAndExecute(ctx context.Context, c *cli.Call, a Consent, p Procedure) (cli.ExitCode, error) {
	accepted := a.openLoss(p)
	if !confirmed(ctx, c, accepted) {
		return End(c, p.View(), outcomeDeclined)
	}
	o, err := recheck(ctx, p)
	if err == nil && o == Proceed && accepted == "" {
		o = a.refuseLoss(p, "since you were asked, the plan has changed, and would lose ")
	}
	switch {
	case errors.Is(err, ErrNothingDone):
		return cli.ExitUnknown, err
	case err != nil:
		return cli.ExitUnknown, fmt.Errorf("%w; nothing was done", err)
	case o != Proceed:
		return End(c, p.View(), o)
	}
	return p.Execute(ctx)
}

// recheck plans again after a confirmation. It returns Proceed if the plan that was confirmed still holds.
func recheck(ctx context.Context, p Procedure) (Outcome, error) {
	difference := p.Agree()
	if difference == nil {
		return Proceed, nil
	}
	o, err := p.Plan(ctx)
	if err != nil {
		return Proceed, err
	}
	newErrors := ErrorsSincePrompt(p.View().Findings())
	if reason := cmp.Or(difference(o), newErrors); reason != "" {
		p.View().summary().Reason = reason
		return OutcomeRefused, nil
	}
	return o, nil
}

// ErrNothingDone is returned by a command that was interrupted before it changed anything.
var ErrNothingDone = errors.New("interrupted, nothing was done")

// SurveyError returns the error of a survey. An interrupted survey is incomplete, so it fails whatever it has returned.
func SurveyError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ErrNothingDone
	}
	return err
}
