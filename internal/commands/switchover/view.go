package switchover

import (
	"fmt"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/poolpause"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// View is the result of `pgsqlms switchover`, and its JSON.
type View struct {
	// resource: the clone's name
	// outcome: `done`, `nothing`, `dry run`, `refused`, `declined`, `interrupted`, `failed`, `timeout`, `cancelled`,
	// `not followed`, `elsewhere`, `returned`
	// seconds: from the request to the outcome, without the cleanup and the wait for standbys
	procedure.Summary

	Plan
	primitive string
	byAgent   bool // the target's agent cancelled the switchover
	// the followers that did not start on the target
	NotStarted []string `json:"not_started,omitempty"`
	Primary    string   `json:"primary,omitempty"` // the primary at the end, according to Pacemaker
	GapSeconds *float64 `json:"without_primary_seconds"`
	GapSource  string   `json:"without_primary_measured,omitempty"`
	// how long clients could not commit: until the new primary had its synchronous standbys and its virtual IP; null if
	// not known
	CommitGapSeconds *float64 `json:"without_commits_seconds"`
	// the PgBouncers that were paused during the switchover
	Pools []poolpause.Pool `json:"pools,omitempty"`
	// the command has removed its own constraint; false if it made none
	Cleared    bool   `json:"constraint_removed"`
	ClearError string `json:"constraint_error,omitempty"`
	ToDo       string `json:"to_do,omitempty"`
}

// measure stores the time without a primary: as measured over SQL, or else as Pacemaker showed it.
func (v *View) measure(bySQL time.Duration, p progress) {
	gap := bySQL
	v.GapSource = fmt.Sprintf("both instances were asked over SQL every %s", console.Duration(procedure.ProbeInterval))
	if gap == 0 && !p.lastPrimary.IsZero() && !p.nextPrimary.IsZero() {
		gap = p.nextPrimary.Sub(p.lastPrimary)
		v.GapSource = fmt.Sprintf("as Pacemaker says, asked every %s", console.Duration(procedure.PollInterval))
	}
	if gap == 0 {
		v.GapSource = ""
		return
	}
	seconds := gap.Seconds()
	v.GapSeconds = &seconds
}

// measureCommits stores the time until a client could commit again, which also takes the virtual IP. A switchover is
// not done while commits wait for a standby.
func (v *View) measureCommits(g *Gap, p progress) {
	if v.Outcome == procedure.OutcomeDone && g.commitsWait() {
		v.Outcome, v.Reason = procedure.OutcomeUnfollowed, "commits still wait for a synchronous standby"
	}
	if v.Outcome == procedure.OutcomeDone {
		v.CommitGapSeconds = g.WithoutCommits(p.followed)
	}
}

// GapText writes how long clients had to wait, as far as that is known.
func GapText(e *console.Ending, withoutCommits, withoutPrimary *float64, source string) {
	if withoutCommits != nil {
		e.Line("no commit was possible for at most %.1f s", *withoutCommits)
	}
	if withoutPrimary != nil {
		e.Line("no node was a primary for at most %.1f s (%s)", *withoutPrimary, source)
	}
}

func (v *View) Findings() diagnosis.Findings { return v.Checks }

// PlanText returns the plan as it is shown before the confirmation prompt.
func (v View) PlanText(s console.Style) string {
	var b strings.Builder
	title := "switchover"
	switch {
	case v.Target != "":
		title += fmt.Sprintf(" from %s to %s", console.OrUnknown(v.From, true), v.Target)
	case v.From != "":
		title += " from " + v.From
	}
	cli.WritePlanHead(s, &b, v.Resource, title, v.Checks)
	if len(v.Steps) == 0 {
		return b.String()
	}
	s.Steps(&b, v.Steps)
	fmt.Fprintf(&b, "  like: %s\n  waits at most %s\n", console.Clean(v.Command), console.Duration(v.Bound))
	return b.String()
}

func (v *View) Conclude() { v.ToDo = v.Remedy() }

func (v View) Remedy() string {
	switch v.Outcome {
	case procedure.OutcomeCancelled:
		if !v.byAgent {
			return "pgsqlms status"
		}
		return diagnosis.Cleanup(v.primitive, v.Target)
	case procedure.OutcomeReturned:
		return "check for a constraint that prefers another node: pgsqlms status, crm_mon -1 -r -f"
	case procedure.OutcomeUnfollowed:
		if len(v.NotStarted) == 0 {
			return "pgsqlms status"
		}
		return "crm_mon -1 -r -f, which says why; then crm_resource --cleanup -r " + shell.Word(v.NotStarted[0])
	case procedure.OutcomeTimeout, procedure.OutcomeInterrupted, procedure.OutcomeFailed, procedure.OutcomeElsewhere:
		return "pgsqlms status"
	}
	return ""
}

// ClearByHand returns the command that removes the constraint manually.
func (v View) ClearByHand() string {
	return "crm_resource --clear -r " + shell.Word(v.Resource) + " --node " + shell.Word(v.Target)
}

func (v View) EndText(s console.Style) string {
	e := s.Ending()
	switch {
	case procedure.WriteNothingDone(e, v.Outcome, v.Reason, v.Checks):
	case v.Outcome == procedure.OutcomeNothing:
		e.Line("%s is the primary already: nothing to do", v.Primary)
	case v.Outcome == procedure.OutcomeDone:
		e.Line("%s is the primary now, after %.1f s", v.Target, v.Seconds)
	case v.Outcome == procedure.OutcomeUnfollowed:
		e.Line("%s is the primary now, after %.1f s, but %s", v.Target, v.Seconds, v.Reason)
	case v.Outcome == procedure.OutcomeElsewhere:
		e.Line("not done: %s; the primary is %s", v.Reason, console.OrUnknown(v.Primary, true))
	case v.Outcome == procedure.OutcomeReturned:
		e.Line("%s was promoted after %.1f s, and demoted when the constraint was removed; the primary is %s", v.Target,
			v.Seconds, console.OrUnknown(v.Primary, true))
	case v.Outcome == procedure.OutcomeCancelled:
		by := "cancelled"
		if v.byAgent {
			by = "cancelled by the agent on " + v.Target
		}
		e.Line("%s: %s", by, v.Reason)
		e.Line("the primary is %s", console.OrUnknown(v.Primary, true))
	case v.Outcome == procedure.OutcomeFailed:
		e.Line("no switchover took place: %s", v.Reason)
	default:
		e.Line("%s after %.1f s; the primary is %s, and Pacemaker may still be at work", v.Reason, v.Seconds,
			console.OrUnknown(v.Primary, true))
	}
	GapText(e, v.CommitGapSeconds, v.GapSeconds, v.GapSource)
	poolpause.PoolsText(e, v.Pools)
	if v.ClearError != "" && !v.Cleared {
		e.Line("the constraint could not be removed: %s", v.ClearError)
		e.ToDo(v.ClearByHand())
	}
	e.ToDo(v.ToDo)
	return e.String()
}
