package drill

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/text/console"
)

// View is the result of `pgsqlms drill`, and its JSON.
type View struct {
	// resource: the clone's name
	// outcome: `done` if all steps have passed, `stopped` if not; `nothing`, `dry run`, `refused`, `declined`,
	// `interrupted`
	// reason: why the drill ended early; absent if a step gives the reason
	procedure.Summary

	AskedOn string `json:"asked_on"`
	Setup   Setup  `json:"setup"`
	Plan
	Steps        []Result `json:"steps"`
	Primary      string   `json:"primary,omitempty"` // the primary at the end
	CleanedUp    bool     `json:"cleaned_up"`        // the role, the schema and the rule were removed
	CleanupError string   `json:"cleanup_error,omitempty"`
	Report       string   `json:"report,omitempty"` // the file that was saved
	ToDo         string   `json:"to_do,omitempty"`

	cleanup bool // that is all that was asked for
}

func (v *View) hasFailedStep() bool {
	return slices.ContainsFunc(v.Steps, func(r Result) bool { return !r.Passed })
}

// totals returns how many rows were acknowledged, and how many of them were lost.
func (v *View) totals() (rows, lost int) {
	for _, r := range v.Steps {
		if r.Rows != nil {
			rows, lost = rows+*r.Rows, lost+*r.LostRows
		}
	}
	return rows, lost
}

func (v *View) Findings() diagnosis.Findings { return v.Checks }

func (v *View) PlanText(s console.Style) string {
	var b strings.Builder
	cli.WritePlanHead(s, &b, v.Resource, "drill on "+console.OrUnknown(v.AskedOn, false), v.Checks)
	if v.Refused {
		return b.String()
	}
	var steps []string
	if len(v.Left) > 0 {
		steps = append(steps, "what an interrupted drill has left is removed: "+console.And(v.Left))
	}
	if v.cleanup {
		s.Steps(&b, steps)
		return b.String()
	}
	for n, step := range v.Planned {
		steps = append(steps, v.planOfStep(n, step))
	}
	s.Steps(&b, steps)
	b.WriteByte('\n')
	s.Labelled(&b, "Client", fmt.Sprintf("writes numbered rows at %s. For that, the role and the schema %s in the "+
		"database postgres, and this rule on all nodes, exist until the drill ends: %s",
		console.And(v.Hosts), role, diagnosis.DrillRule))
	s.Labelled(&b, "Downtime", fmt.Sprintf(
		"about %.0f s in all, in up to %s; more under load, or with a slow fence device",
		v.ExpectedSeconds, console.Plural(len(v.Planned), "part")))
	return b.String()
}

// planOfStep says what a step will do.
func (v *View) planOfStep(n int, step Step) string {
	switch {
	case step.Kind == Crash:
		return "crash: the primary's PostgreSQL on " + step.Node + " is killed, and the cluster recovers it, or " +
			"promotes a standby; the drill clears the fail count"
	case step.Kind == Reset:
		by := map[bool]string{true: "its watchdog", false: "its fence device"}[v.ByWatchdog]
		return "reset: " + by + " resets " + step.Node + ", with all else that runs there; a standby is promoted, " +
			"and " + step.Node + " boots and rejoins"
	case n == 0 && step.Node == v.AskedOn:
		return step.title() + ", because only the primary's node can create a login; a drill on " + step.From +
			" needs no such step"
	case step.From == "":
		return step.title() + ", unless it is the primary by then"
	}
	return step.title()
}

var (
	resultHeading = []string{"Step", "Result", "Write gap", "Lost rows", "All stream after", "Primary"}
	resultRight   = []bool{false, false, true, true, true, false}
)

// fields returns a row of the table of results.
func (r Result) fields() []string {
	lost := console.None
	if r.LostRows != nil {
		lost = strconv.Itoa(*r.LostRows)
	}
	result := console.YesNo(&r.Passed, "passed", "FAILED")
	if r.Reason == interrupted {
		result = interrupted
	}
	return []string{
		console.Clean(r.title()), result, seconds(r.GapSeconds), lost,
		seconds(r.StreamSeconds), console.Clean(console.OrUnknown(r.Primary, false)),
	}
}

func seconds(s *float64) string {
	if s == nil {
		return console.None
	}
	return fmt.Sprintf("%.1f s", *s)
}

// summary is the line with which a step ends.
func (r Result) summary() string {
	if r.Reason == interrupted {
		return interrupted
	}
	if !r.Passed {
		return "FAILED: " + r.Reason
	}
	lost := "no row was written yet"
	if r.LostRows != nil {
		lost = fmt.Sprintf("%d of %d rows lost", *r.LostRows, *r.Rows)
	}
	gap := seconds(r.GapSeconds)
	if r.DefaultGapSeconds != nil {
		gap += " (" + seconds(r.DefaultGapSeconds) + " with a driver's defaults)"
	}
	return fmt.Sprintf("passed: write gap %s, %s, all nodes stream after %s", gap, lost, seconds(r.StreamSeconds))
}

// verdict says in one sentence how the drill has ended.
func (v *View) verdict() string {
	rows, _ := v.totals()
	switch failed := slices.IndexFunc(v.Steps, func(r Result) bool { return !r.Passed }); {
	case v.Outcome == procedure.OutcomeInterrupted:
		return "the drill was interrupted"
	case failed >= 0:
		return fmt.Sprintf("the drill has FAILED at the %s: %s", v.Steps[failed].title(), v.Steps[failed].Reason)
	case v.Outcome != procedure.OutcomeDone:
		return "the drill has FAILED: " + v.Reason
	}
	passed := fmt.Sprintf("the drill has passed: %s, and none of %d acknowledged rows was lost",
		console.Plural(len(v.Steps), "step"), rows)
	if v.doubt() != "" {
		return passed + "; but " + v.doubt()
	}
	return passed
}

// doubt returns what a step could not find out; usually empty.
func (v *View) doubt() string {
	if n := slices.IndexFunc(v.Steps, func(r Result) bool { return r.Note != "" }); n >= 0 {
		return v.Steps[n].Note
	}
	return ""
}

func (v *View) EndText(s console.Style) string {
	e := s.Ending()
	switch {
	case procedure.WriteNothingDone(e, v.Outcome, v.Reason, v.Checks):
	case v.Outcome == procedure.OutcomeNothing:
		e.Line("no drill has left anything: nothing to do")
	case v.cleanup && v.CleanedUp:
		e.Line("nothing of a drill is left")
	case !v.cleanup:
		v.writeResults(s, e)
	}
	if v.CleanupError != "" {
		e.Line("the cleanup is incomplete: %s", v.CleanupError)
	}
	e.ToDo(v.ToDo)
	return e.String()
}

func (v *View) writeResults(s console.Style, e *console.Ending) {
	var rows [][]console.Cell
	for _, r := range v.Steps {
		var row []console.Cell
		for _, text := range r.fields() {
			row = append(row, console.Cell{Text: text})
		}
		row[1].Color = map[bool]console.Color{true: console.Green, false: console.Red}[r.Passed]
		rows = append(rows, row)
	}
	if len(rows) > 0 {
		s.Table(&e.Builder, resultHeading, resultRight, rows)
		e.WriteByte('\n')
	}
	e.Line("%s", v.verdict())
	e.Line("the primary is %s", console.OrUnknown(v.Primary, true))
	if v.hasFailedStep() && v.Reason != "" {
		e.Line("%s", v.Reason)
	}
	if v.Report != "" {
		e.Line("the report is in %s", v.Report)
	}
}
