package operator

import (
	"context"
	"errors"
	"fmt"

	"pgsqlms/internal/console"
)

// procedure is a command that changes the cluster: switchover, restart or rejoin. runProcedure calls its methods in the
// order in which they are listed.
type procedure interface {
	// plan surveys the cluster and makes the plan. It returns proceed, or the outcome with which the command ends.
	plan(ctx context.Context) (outcome, error)

	// planText returns the plan as it is shown before the confirmation prompt.
	planText(s console.Style) string

	// recheck plans again after a confirmation, which may have come hours later. It returns proceed if the plan that
	// was confirmed still holds.
	recheck(ctx context.Context) (outcome, error)

	// execute carries out the plan and prints the result.
	execute(ctx context.Context) (ExitCode, error)

	// end prints an outcome and returns its exit code.
	end(o outcome) (ExitCode, error)
}

// runProcedure plans, shows the plan, asks for confirmation, checks again, and executes the plan.
func runProcedure(ctx context.Context, c *call, a consent, p procedure) (ExitCode, error) {
	o, err := p.plan(ctx)
	if err != nil {
		return ExitUnknown, err
	}
	if o != outcomeFailed && c.output == outputText { // a failure leaves no plan to show
		fmt.Fprint(c.Stdout, p.planText(c.style()))
	}
	switch {
	case o != proceed:
		return p.end(o)
	case a.dryRun:
		return p.end(outcomeDryRun)
	case a.yes:
		return p.execute(ctx)
	case !confirmed(ctx, c):
		return p.end(outcomeDeclined)
	}
	switch o, err := p.recheck(ctx); {
	case errors.Is(err, errNothingDone):
		return ExitUnknown, err
	case err != nil:
		return ExitUnknown, fmt.Errorf("%w; nothing was done", err)
	case o != proceed:
		return p.end(o)
	}
	return p.execute(ctx)
}

// errNothingDone is returned by a command that was interrupted before it changed anything.
var errNothingDone = errors.New("interrupted, nothing was done")

// surveyError returns the error of a survey. An interrupted survey is incomplete, so it fails whatever it has returned.
func surveyError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return errNothingDone
	}
	return err
}
