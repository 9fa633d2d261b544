package failover

import (
	"strings"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/text/console"
)

// View is the result of `pgsqlms failover`, and its JSON.
type View struct {
	// resource: the clone's name
	// outcome: `done`, `nothing`, `dry run`, `refused`, `declined`, `incomplete`, `interrupted`, `failed`
	procedure.Summary

	failoverPlan
	// the primary at the end; if the outcome is `incomplete`, its commits may hang
	Primary string `json:"primary,omitempty"`
	ToDo    string `json:"to_do,omitempty"`
}

func (v *View) Findings() diagnosis.Findings { return v.Checks }

// PlanText returns the plan as it is shown before the confirmation prompt.
func (v *View) PlanText(s console.Style) string {
	var b strings.Builder
	cli.WritePlanHead(s, &b, v.Resource, strings.TrimSuffix("forced failover to "+v.Target, " to "), v.Checks)
	if len(v.Steps) == 0 {
		return b.String()
	}
	cli.WriteLosses(s, &b, v.Lost...)
	s.Steps(&b, v.Steps)
	return b.String()
}

func (v *View) EndText(s console.Style) string {
	e := s.Ending()
	switch {
	case procedure.WriteNothingDone(e, v.Outcome, v.Reason, v.Checks):
	case v.Outcome == procedure.OutcomeNothing:
		e.Line("nothing to do: %s", v.Reason)
	case v.Outcome == procedure.OutcomeDone:
		e.Line("%s is the primary, after %.1f s", v.Primary, v.Seconds)
	case v.Outcome == procedure.OutcomeIncomplete:
		e.Line("%s is the primary, but %s", v.Primary, v.Reason)
	default:
		e.Line("not finished, after %.1f s: %s", v.Seconds, v.Reason)
	}
	e.ToDo(v.ToDo)
	return e.String()
}
