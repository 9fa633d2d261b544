package procedure

import (
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/text/console"
)

// Summary holds the fields that the JSON of every procedure has. The comment at the place where a view embeds it says
// what they mean there, in lines that begin with their keys.
type Summary struct {
	Taken    time.Time `json:"time"`
	Resource string    `json:"resource"`
	DryRun   bool      `json:"dry_run"`
	Outcome  Outcome   `json:"outcome"`
	Reason   string    `json:"reason,omitempty"`
	Seconds  float64   `json:"seconds,omitempty"`
}

func (s *Summary) summary() *Summary { return s }

// View is what a procedure shows. It embeds a Summary, and is itself printed with --output json.
type View interface {
	summary() *Summary

	// Findings returns the checks of the plan.
	Findings() diagnosis.Findings

	// PlanText returns the plan as it is shown before the confirmation prompt.
	PlanText(s console.Style) string

	// EndText returns the result.
	EndText(s console.Style) string
}

// Concluder is a View with something left to do once its outcome is set. That may change the outcome.
type Concluder interface{ Conclude() }

// End prints the result of a procedure, and returns the exit code.
func End(c *cli.Call, v View, o Outcome) (cli.ExitCode, error) {
	summary := v.summary()
	summary.Outcome = o
	if concluder, is := v.(Concluder); is {
		concluder.Conclude()
	}
	text := v.EndText
	if summary.Outcome == OutcomeNothing { // usually no plan stands above it
		text = func(s console.Style) string { return strings.TrimPrefix(v.EndText(s), "\n") }
	}
	if err := c.Print(v, text); err != nil {
		return cli.ExitUnknown, err
	}
	return summary.Outcome.exitCode(), nil
}
