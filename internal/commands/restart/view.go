package restart

import (
	"strings"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/poolpause"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// View is the result of `pgsqlms restart`, and its JSON.
type View struct {
	// resource: the clone's name
	// outcome: `done`, `nothing`, `dry run`, `refused`, `declined`, `interrupted`, `stopped`
	procedure.Summary

	restartPlan
	options   restartOptions
	primitive string
	// the primary at the end, according to Pacemaker
	Primary    string   `json:"primary,omitempty"`
	GapSeconds *float64 `json:"without_primary_seconds"`
	GapSource  string   `json:"without_primary_measured,omitempty"`
	// how long clients could not commit: until the new primary had its synchronous standbys and its virtual IP; null if
	// not known
	CommitGapSeconds *float64 `json:"without_commits_seconds"`
	// the PgBouncers that were paused while the primary was restarted
	Pools []poolpause.Pool `json:"pools,omitempty"`
	ToDo  string           `json:"to_do,omitempty"`
	GoOn  string           `json:"go_on,omitempty"` // the command that restarts the remaining instances
}

func (v *View) Findings() diagnosis.Findings { return v.Checks }

// PlanText returns the plan as it is shown before the confirmation prompt.
func (v View) PlanText(s console.Style) string {
	var b strings.Builder
	title := "nothing to restart"
	if names := v.nodes(false); len(names) > 0 {
		title = "restart of " + strings.Join(names, ", ")
	}
	cli.WritePlanHead(s, &b, v.Resource, title, v.Checks)
	if len(v.Steps) > 0 {
		s.Steps(&b, v.Steps)
	}
	return b.String()
}

// nodes returns the nodes of the plan that were restarted, or those that were not.
func (v View) nodes(restarted bool) (names []string) {
	for _, i := range v.Instances {
		if i.Restarted == restarted {
			names = append(names, i.Node)
		}
	}
	return names
}

// Conclude names the command that restarts the remaining instances.
func (v *View) Conclude() {
	hasEndedEarly := v.Outcome == procedure.OutcomeStopped || v.Outcome == procedure.OutcomeInterrupted
	if left := v.nodes(false); len(left) > 0 && hasEndedEarly {
		v.GoOn = "pgsqlms restart " + shell.Line(left...)
		if v.options.pending {
			v.GoOn = strings.Join(append([]string{"pgsqlms restart --pending"}, v.options.nodes...), " ")
		}
	}
}

func (v View) EndText(s console.Style) string {
	e := s.Ending()
	done, left := v.nodes(true), v.nodes(false)
	switch {
	case procedure.WriteNothingDone(e, v.Outcome, v.Reason, v.Checks):
	case v.Outcome == procedure.OutcomeNothing && v.options.pending:
		e.Line("nothing waits for a restart")
	case v.Outcome == procedure.OutcomeNothing:
		e.Line("no PostgreSQL runs: nothing to restart")
	case v.Outcome == procedure.OutcomeDone && v.From == "" && v.Primary == "": // at a standby site
		e.Line("restarted: %s, after %.1f s", strings.Join(done, ", "), v.Seconds)
	case v.Outcome == procedure.OutcomeDone:
		e.Line("restarted: %s, after %.1f s; the primary is %s", strings.Join(done, ", "), v.Seconds,
			console.OrUnknown(v.Primary, true))
	default:
		e.Line("stopped after %.1f s: %s", v.Seconds, v.Reason)
		e.Line("restarted: %s; not restarted: %s; the primary is %s", console.OrNone(done), console.OrNone(left),
			console.OrUnknown(v.Primary, true))
	}
	switchover.GapText(e, v.CommitGapSeconds, v.GapSeconds, v.GapSource)
	poolpause.PoolsText(e, v.Pools)
	e.ToDo(v.ToDo)
	if v.GoOn != "" {
		e.Line("the rest: %s", v.GoOn)
	}
	return e.String()
}
