package operator

import (
	"strings"
	"time"

	"pgsqlms/internal/console"
	"pgsqlms/internal/shell"
)

// restartView is the result of `pgsqlms restart`, and its JSON.
type restartView struct {
	Taken    time.Time `json:"time"`
	Resource string    `json:"resource"`
	restartPlan
	options          restartOptions
	primitive        string
	DryRun           bool         `json:"dry_run"`
	Outcome          outcome      `json:"outcome"` // `done`, `nothing`, `dry run`, `refused`, `declined`, `interrupted`, `stopped`
	Reason           string       `json:"reason,omitempty"`
	Primary          string       `json:"primary,omitempty"` // the promoted node in the end, as Pacemaker says
	Seconds          float64      `json:"seconds,omitempty"`
	GapSeconds       *float64     `json:"without_primary_seconds"`
	GapSource        string       `json:"without_primary_measured,omitempty"`
	CommitGapSeconds *float64     `json:"without_commits_seconds"` // until the new primary had its synchronous standbys and its virtual IP; null if not known
	Pools            []pausedPool `json:"pools,omitempty"`         // that were paused while the primary was restarted
	ToDo             string       `json:"to_do,omitempty"`
	GoOn             string       `json:"go_on,omitempty"` // the command that does the rest
}

// planText returns the plan as it is shown before the confirmation prompt.
func (v restartView) planText(s console.Style) string {
	var b strings.Builder
	title := "nothing to restart"
	if names := v.nodes(false); len(names) > 0 {
		title = "restart of " + strings.Join(names, ", ")
	}
	writePlanHead(s, &b, v.Resource, title, v.Checks)
	if len(v.Steps) > 0 {
		s.Steps(&b, v.Steps)
	}
	return b.String()
}

// nodes returns the nodes of the plan that were restarted, or those that were not.
func (v restartView) nodes(restarted bool) (names []string) {
	for _, i := range v.Instances {
		if i.Restarted == restarted {
			names = append(names, i.Node)
		}
	}
	return names
}

// end shows the outcome and returns the exit code.
func (v *restartView) end(c *call, o outcome) (ExitCode, error) {
	v.Outcome = o
	if left := v.nodes(false); len(left) > 0 && (o == outcomeStopped || o == outcomeInterrupted) {
		v.GoOn = "pgsqlms restart " + shell.Line(left...)
		if v.options.pending {
			v.GoOn = strings.Join(append([]string{"pgsqlms restart --pending"}, v.options.nodes...), " ")
		}
	}
	return printOutcome(c, o, v)
}

func (v restartView) endText(s console.Style) string {
	e := s.Ending()
	done, left := v.nodes(true), v.nodes(false)
	switch {
	case v.Outcome == outcomeRefused && v.Reason != "":
		e.Line("refused, nothing was done: %s", v.Reason)
	case writeNothingDone(e, v.Outcome, v.Checks):
	case v.Outcome == outcomeNothing && v.options.pending:
		e.Line("nothing waits for a restart")
	case v.Outcome == outcomeNothing:
		e.Line("no PostgreSQL runs: nothing to restart")
	case v.Outcome == outcomeDone && v.From == "" && v.Primary == "": // at a standby site
		e.Line("restarted: %s, after %.1f s", strings.Join(done, ", "), v.Seconds)
	case v.Outcome == outcomeDone:
		e.Line("restarted: %s, after %.1f s; the primary is %s", strings.Join(done, ", "), v.Seconds, console.OrUnknown(v.Primary, true))
	default:
		e.Line("stopped after %.1f s: %s", v.Seconds, v.Reason)
		e.Line("restarted: %s; not restarted: %s; the primary is %s", console.OrNone(done), console.OrNone(left), console.OrUnknown(v.Primary, true))
	}
	gapText(e, v.CommitGapSeconds, v.GapSeconds, v.GapSource)
	poolsText(e, v.Pools)
	e.ToDo(v.ToDo)
	if v.GoOn != "" {
		e.Line("the rest: %s", v.GoOn)
	}
	return e.String()
}
