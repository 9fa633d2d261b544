package remove

import (
	"strings"
	"time"

	"pgsqlms/internal/console"
	"pgsqlms/internal/operator/cli"
	"pgsqlms/internal/operator/procedure"
)

// View is the result of `pgsqlms remove`, and its JSON.
type View struct {
	Taken    time.Time `json:"time"`
	Resource string    `json:"resource"` // the clone's name
	Node     string    `json:"node"`     // the node that is removed
	removalPlan
	DryRun  bool              `json:"dry_run"`
	Outcome procedure.Outcome `json:"outcome"` // `done`, `nothing`, `dry run`, `refused`, `declined`, `interrupted`, `failed`
	Reason  string            `json:"reason,omitempty"`
	Seconds float64           `json:"seconds,omitempty"`
	ToDo    string            `json:"to_do,omitempty"`
}

// planText returns the plan as it is shown before the confirmation prompt.
func (v *View) planText(s console.Style) string {
	var b strings.Builder
	cli.WritePlanHead(s, &b, v.Resource, "removal of "+v.Node, v.Checks)
	if len(v.Steps) > 0 {
		s.Steps(&b, v.Steps)
	}
	return b.String()
}

func (v *View) EndText(s console.Style) string {
	e := s.Ending()
	switch {
	case procedure.WriteNothingDone(e, v.Outcome, v.Reason, v.Checks):
		if v.DryRun {
			v.writeNext(e, "after the removal, these commands would take the machine out of the cluster:")
		}
	case v.Outcome == procedure.OutcomeDone || v.Outcome == procedure.OutcomeNothing:
		e.Line("%s is removed from %s", v.Node, v.Resource)
		v.writeNext(e, "to replace the machine, see "+nodesPage+"; to take it out of the cluster for good, run:")
	default:
		e.Line("not finished, after %.1f s: %s", v.Seconds, v.Reason)
	}
	e.ToDo(v.ToDo)
	return e.String()
}

// writeNext chains the commands: if maintenance mode ended after a failed start, a node without a watchdog would count as fenced.
func (v *View) writeNext(e *console.Ending, heading string) {
	if len(v.Next) > 0 {
		e.Line("%s", heading)
	}
	for n, command := range v.Next {
		if n < len(v.Next)-1 {
			command += " &&"
		}
		e.WriteString("    " + console.Clean(command) + "\n")
	}
}
