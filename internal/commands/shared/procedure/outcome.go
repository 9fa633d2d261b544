package procedure

import (
	"cmp"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/text/console"
)

// Outcome is how a procedure ended.
type Outcome string

// The outcome that only a rejoin has.
const (
	OutcomeNotStreaming Outcome = "not streaming" // the new data are in place, but the standby does not stream
)

// The outcome that only a restart or a drill has.
const (
	OutcomeStopped Outcome = "stopped" // at the first error; the steps before it were done
)

// The outcome that only a change of settings or of sites has.
const (
	OutcomeIncomplete Outcome = "incomplete" // the change is in the CIB, and a running node has not applied it
)

const (
	Proceed Outcome = "" // none yet: the command goes on

	OutcomeRefused    Outcome = "refused"  // a check failed; nothing was done
	OutcomeNothing    Outcome = "nothing"  // there was nothing to do
	outcomeDryRun     Outcome = "dry run"  // nothing was done
	outcomeDeclined   Outcome = "declined" // the plan was not confirmed
	OutcomeDone       Outcome = "done"
	OutcomeUnfollowed Outcome = "not followed" // the target is promoted, but lacks a colocated resource or a standby
	OutcomeElsewhere  Outcome = "elsewhere"    // a third node has the role
	// the target had the role, and lost it again when the constraint was removed
	OutcomeReturned    Outcome = "returned"
	OutcomeCancelled   Outcome = "cancelled" // the target's promotion failed, or it cannot have the role any more
	OutcomeFailed      Outcome = "failed"    // the request failed; for a rejoin, any step did
	OutcomeTimeout     Outcome = "timeout"
	OutcomeInterrupted Outcome = "interrupted"
)

// OutcomeOfPlan returns the outcome of a plan that is refused or has nothing to do, and Proceed for any other.
func OutcomeOfPlan(refused, done bool) Outcome {
	switch {
	case refused:
		return OutcomeRefused
	case done:
		return OutcomeNothing
	}
	return Proceed
}

// exitCode returns the exit code of a command that ends with this outcome.
func (o Outcome) exitCode() cli.ExitCode {
	switch o {
	case OutcomeDone, OutcomeNothing, outcomeDryRun:
		return cli.ExitWell
	case outcomeDeclined, OutcomeFailed, OutcomeTimeout, OutcomeInterrupted:
		return cli.ExitUnknown
	}
	return cli.ExitWrong
}

// WriteNothingDone writes the closing line for an outcome with which nothing was changed. It returns false for other
// outcomes. A refusal without a reason counts the errors of the checks.
func WriteNothingDone(e *console.Ending, o Outcome, reason string, checks diagnosis.Findings) bool {
	switch o {
	case OutcomeRefused:
		e.Line("refused, nothing was done: %s",
			cmp.Or(reason, console.Plural(checks.Count(diagnosis.LevelError), "error")))
	case outcomeDryRun:
		e.Line("nothing was done")
	case outcomeDeclined:
		e.Line("not confirmed, nothing was done")
	default:
		return false
	}
	return true
}

// Refusal is the error of an unattended procedure that no repetition mends.
type Refusal struct{ Text string }

func (r Refusal) Error() string { return r.Text }
