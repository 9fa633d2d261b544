package procedure

import (
	"context"
	"errors"
	"fmt"

	"pgsqlms/internal/commands/cli"
	"pgsqlms/internal/text/console"
)

// Procedure is a command that changes the cluster: switchover, restart or rejoin. Run calls its methods in the
// order in which they are listed.
type Procedure interface {
	// Plan surveys the cluster and makes the plan. It returns proceed, or the outcome with which the command ends.
	Plan(ctx context.Context) (Outcome, error)

	// PlanText returns the plan as it is shown before the confirmation prompt.
	PlanText(s console.Style) string

	// Recheck plans again after a confirmation, which may have come hours later. It returns proceed if the plan that
	// was confirmed still holds.
	Recheck(ctx context.Context) (Outcome, error)

	// Execute carries out the plan and prints the result.
	Execute(ctx context.Context) (cli.ExitCode, error)

	// End prints an outcome and returns its exit code.
	End(o Outcome) (cli.ExitCode, error)
}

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
		fmt.Fprint(c.Stdout, c.Remedies.InText(p.PlanText(style)))
	}
	switch {
	case o != Proceed:
		return p.End(o)
	case a.DryRun:
		return p.End(outcomeDryRun)
	case a.Yes:
		return p.Execute(ctx)
	}
	return askAndExecute(ctx, c, a, p)
}

// askAndExecute executes a plan that is confirmed, and still holds afterwards.
func askAndExecute(ctx context.Context, c *cli.Call, a Consent, p Procedure) (cli.ExitCode, error) {
	accepted := a.openLoss(p)
	if !confirmed(ctx, c, accepted) {
		return p.End(outcomeDeclined)
	}
	o, err := p.Recheck(ctx)
	if err == nil && o == Proceed && accepted == "" {
		o = a.refuseLoss(p, "since you were asked, the plan has changed, and would lose ")
	}
	switch {
	case errors.Is(err, ErrNothingDone):
		return cli.ExitUnknown, err
	case err != nil:
		return cli.ExitUnknown, fmt.Errorf("%w; nothing was done", err)
	case o != Proceed:
		return p.End(o)
	}
	return p.Execute(ctx)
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
