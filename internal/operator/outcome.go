package operator

import (
	"pgsqlms/internal/console"
	"pgsqlms/internal/diagnosis"
)

// outcome is how a switchover, a restart or a rejoin ended.
type outcome string

// The outcome that only a rejoin has.
const (
	outcomeNotStreaming outcome = "not streaming" // the new data are in place, but the standby does not stream
)

// The outcome that only a restart has.
const (
	outcomeStopped outcome = "stopped" // at the first error; some instances may have been restarted
)

// The outcome that only a change of settings or of sites has.
const (
	outcomeIncomplete outcome = "incomplete" // the change is in the CIB, and a running node has not applied it
)

const (
	proceed outcome = "" // none yet: the command goes on

	outcomeRefused     outcome = "refused"  // a check failed; nothing was done
	outcomeNothing     outcome = "nothing"  // there was nothing to do
	outcomeDryRun      outcome = "dry run"  // nothing was done
	outcomeDeclined    outcome = "declined" // the plan was not confirmed
	outcomeDone        outcome = "done"
	outcomeUnfollowed  outcome = "not followed" // the target is promoted, but a colocated resource did not start there
	outcomeElsewhere   outcome = "elsewhere"    // a third node has the role
	outcomeReturned    outcome = "returned"     // the target had the role, and lost it again when the constraint was removed
	outcomeCancelled   outcome = "cancelled"    // the target's promotion failed, or it cannot have the role any more
	outcomeFailed      outcome = "failed"       // the request failed; for a rejoin, any step did
	outcomeTimeout     outcome = "timeout"
	outcomeInterrupted outcome = "interrupted"
)

// exitCode returns the exit code of a command that ends with this outcome.
func (o outcome) exitCode() ExitCode {
	switch o {
	case outcomeDone, outcomeNothing, outcomeDryRun:
		return ExitWell
	case outcomeDeclined, outcomeFailed, outcomeTimeout, outcomeInterrupted:
		return ExitUnknown
	}
	return ExitWrong
}

// Result is the view of a procedure that has ended. With --output json it is printed itself.
type Result interface {
	endText(s console.Style) string
}

// printOutcome prints the result of a procedure, and returns the exit code.
func printOutcome(c *call, o outcome, v Result) (ExitCode, error) {
	if err := c.print(v, v.endText); err != nil {
		return ExitUnknown, err
	}
	return o.exitCode(), nil
}

// writeNothingDone writes the closing line for an outcome with which nothing was changed. It returns false for other
// outcomes.
func writeNothingDone(e *console.Ending, o outcome, checks diagnosis.Findings) bool {
	switch o {
	case outcomeRefused:
		e.Line("refused, nothing was done: %s", console.Plural(checks.Count(diagnosis.LevelError), "error"))
	case outcomeDryRun:
		e.Line("nothing was done")
	case outcomeDeclined:
		e.Line("not confirmed, nothing was done")
	default:
		return false
	}
	return true
}
