package operator

import (
	"fmt"
	"strings"
	"time"

	"pgsqlms/internal/console"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/shell"
)

// switchoverView is the result of `pgsqlms switchover`, and its JSON.
type switchoverView struct {
	Taken    time.Time `json:"time"`
	Resource string    `json:"resource"`
	switchoverPlan
	primitive   string
	commitsWait bool    // they still wait for a standby
	byAgent     bool    // the target's agent cancelled the switchover
	DryRun      bool    `json:"dry_run"`
	Outcome     outcome `json:"outcome"` /* `done`, `nothing`, `dry run`, `refused`, `declined`, `interrupted`, `failed`,
	`timeout`, `cancelled`, `not followed`, `elsewhere`, `returned` */
	Reason           string       `json:"reason,omitempty"`
	NotStarted       []string     `json:"not_started,omitempty"` // of the followers
	Primary          string       `json:"primary,omitempty"`     // the promoted node in the end, as Pacemaker says
	Seconds          float64      `json:"seconds,omitempty"`     // from the request to the end
	GapSeconds       *float64     `json:"without_primary_seconds"`
	GapSource        string       `json:"without_primary_measured,omitempty"`
	CommitGapSeconds *float64     `json:"without_commits_seconds"` // until the new primary had its synchronous standbys and its virtual IP; null if not known
	Pools            []pausedPool `json:"pools,omitempty"`         // that were paused meanwhile
	Cleared          bool         `json:"constraint_removed"`      // whether the command's own constraint is gone
	ClearError       string       `json:"constraint_error,omitempty"`
	ToDo             string       `json:"to_do,omitempty"`
}

// measure stores the time without a primary: as measured over SQL, or else as Pacemaker showed it.
func (v *switchoverView) measure(bySQL time.Duration, p progress) {
	gap := bySQL
	v.GapSource = fmt.Sprintf("both instances were asked over SQL every %s", console.Duration(probeInterval))
	if gap == 0 && !p.lastPrimary.IsZero() && !p.nextPrimary.IsZero() {
		gap = p.nextPrimary.Sub(p.lastPrimary)
		v.GapSource = fmt.Sprintf("as Pacemaker says, asked every %s", console.Duration(pollInterval))
	}
	if gap == 0 {
		v.GapSource = ""
		return
	}
	seconds := gap.Seconds()
	v.GapSeconds = &seconds
}

// measureCommits stores the time until a client could commit again, which also takes the virtual IP.
func (v *switchoverView) measureCommits(g *gap, p progress) {
	v.commitsWait = g.commitsWait()
	if v.Outcome == outcomeDone {
		v.CommitGapSeconds = g.withoutCommits(p.followed)
	}
}

// gapText writes how long clients had to wait, as far as that is known.
func gapText(e *console.Ending, withoutCommits, withoutPrimary *float64, source string) {
	if withoutCommits != nil {
		e.Line("no commit was possible for at most %.1f s", *withoutCommits)
	}
	if withoutPrimary != nil {
		e.Line("no node was a primary for at most %.1f s (%s)", *withoutPrimary, source)
	}
}

// planText returns the plan as it is shown before the confirmation prompt.
func (v switchoverView) planText(s console.Style) string {
	var b strings.Builder
	title := "switchover"
	switch {
	case v.Target != "":
		title += fmt.Sprintf(" from %s to %s", console.OrUnknown(v.From, true), v.Target)
	case v.From != "":
		title += " from " + v.From
	}
	writePlanHead(s, &b, v.Resource, title, v.Checks)
	if len(v.Steps) == 0 {
		return b.String()
	}
	s.Steps(&b, v.Steps)
	fmt.Fprintf(&b, "  like: %s\n  waits at most %s\n", console.Clean(v.Command), console.Duration(v.Bound))
	return b.String()
}

// end shows the outcome and returns the exit code.
func (v *switchoverView) end(c *call, o outcome) (ExitCode, error) {
	v.Outcome = o
	v.ToDo = v.todo()
	return printOutcome(c, o, v)
}

func (v switchoverView) todo() string {
	switch v.Outcome {
	case outcomeCancelled:
		if !v.byAgent {
			return "pgsqlms status"
		}
		return diagnosis.Cleanup(v.primitive, v.Target)
	case outcomeReturned:
		return "check for a constraint that prefers another node: pgsqlms status, crm_mon -1 -r -f"
	case outcomeUnfollowed:
		return "crm_mon -1 -r -f, which says why; then crm_resource --cleanup -r " + shell.Word(v.NotStarted[0])
	case outcomeTimeout, outcomeInterrupted, outcomeFailed, outcomeElsewhere:
		return "pgsqlms status"
	}
	if v.commitsWait {
		return "pgsqlms status"
	}
	return ""
}

// clearByHand returns the command that removes the constraint manually.
func (v switchoverView) clearByHand() string {
	return "crm_resource --clear -r " + shell.Word(v.Resource) + " --node " + shell.Word(v.Target)
}

func (v switchoverView) endText(s console.Style) string {
	e := s.Ending()
	switch {
	case v.Outcome == outcomeRefused && v.Reason != "":
		e.Line("refused, nothing was done: %s", v.Reason)
	case writeNothingDone(e, v.Outcome, v.Checks):
	case v.Outcome == outcomeNothing:
		e.Line("%s is the primary already: nothing to do", v.Primary)
	case v.Outcome == outcomeDone:
		e.Line("%s is the primary now, after %.1f s", v.Target, v.Seconds)
	case v.Outcome == outcomeUnfollowed:
		e.Line("%s is the primary now, after %.1f s, but %s", v.Target, v.Seconds, v.Reason)
	case v.Outcome == outcomeElsewhere:
		e.Line("not done: %s; the primary is %s", v.Reason, console.OrUnknown(v.Primary, true))
	case v.Outcome == outcomeReturned:
		e.Line("%s was promoted after %.1f s, and demoted when the constraint was removed; the primary is %s", v.Target, v.Seconds, console.OrUnknown(v.Primary, true))
	case v.Outcome == outcomeCancelled:
		by := "cancelled"
		if v.byAgent {
			by = "cancelled by the agent on " + v.Target
		}
		e.Line("%s: %s", by, v.Reason)
		e.Line("the primary is %s", console.OrUnknown(v.Primary, true))
	case v.Outcome == outcomeFailed:
		e.Line("no switchover took place: %s", v.Reason)
	default:
		e.Line("%s after %.1f s; the primary is %s, and Pacemaker may still be at work", v.Reason, v.Seconds, console.OrUnknown(v.Primary, true))
	}
	gapText(e, v.CommitGapSeconds, v.GapSeconds, v.GapSource)
	if v.commitsWait {
		e.Line("commits still wait for a synchronous standby")
	}
	poolsText(e, v.Pools)
	if v.ClearError != "" && !v.Cleared {
		e.Line("the constraint could not be removed: %s", v.ClearError)
		e.ToDo(v.clearByHand())
	}
	e.ToDo(v.ToDo)
	return e.String()
}
