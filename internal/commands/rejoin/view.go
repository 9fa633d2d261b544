package rejoin

import (
	"fmt"
	"strings"
	"time"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// View is what `pgsqlms rejoin` shows of its plan and its result, and its JSON.
type View struct {
	rejoinPlan
	rejoinResult
	ToDo string `json:"to_do,omitempty"`
}

func (v *View) Findings() diagnosis.Findings { return v.Checks }

// PlanText returns the plan as it is shown before the confirmation prompt.
func (v View) PlanText(s console.Style) string {
	var b strings.Builder
	title := fmt.Sprintf("rejoin of %s", console.OrUnknown(v.Node, true))
	if v.Primary != "" && v.Primary != v.Node {
		title += " to " + v.Primary
	}
	cli.WritePlanHead(s, &b, v.Resource, title, v.Checks)
	if len(v.Steps) == 0 {
		return b.String()
	}
	lost := append([]string{"Would be lost", v.Lost}, v.LostSlotsText...)
	sections := [][]string{{"Found on " + v.Node, v.Problem}, lost}
	if len(v.Cost) > 0 {
		sections = append(sections, append([]string{"Takes"}, v.Cost...))
	}
	for _, section := range sections {
		b.WriteString("\n" + console.Clean(section[0]) + "\n")
		for _, text := range section[1:] {
			for _, part := range console.Wrap(console.Clean(text), s.Columns-2) {
				b.WriteString("  " + part + "\n")
			}
		}
	}
	s.Steps(&b, v.Steps)
	return b.String()
}

func (v *View) Conclude() { v.ToDo = v.todo() }

func (v View) todo() string {
	switch {
	case v.HalfDone != "":
		return "pgsqlms rejoin, on " + v.Node
	case v.unchanged:
		return ""
	case v.Outcome == procedure.OutcomeNotStreaming, v.Outcome == procedure.OutcomeTimeout,
		v.Outcome == procedure.OutcomeFailed, v.Placed:
		return "pgsqlms status"
	case v.Left != "":
		return "rm -r " + shell.Word(v.Left) + ", as root"
	case v.Outcome == procedure.OutcomeDone && v.kept() != "" && !v.keptSafetyCopy:
		return "rm -r " + shell.Word(v.kept()) + ", when you do not need it"
	}
	return ""
}

func (v View) EndText(s console.Style) string {
	e := s.Ending()
	v.outcomeText(e)
	if v.Left != "" {
		e.Line("the old data could not be removed completely: the rest is in %s", v.Left)
	}
	switch {
	case v.HalfDone == "":
	case v.Placed:
		e.Line("the new data is in place, but %s could not be removed: while it is there, PostgreSQL is not started "+
			"on %s", v.HalfDone, v.Node)
	default:
		e.Line("the work is half-done in %s: PostgreSQL is not started on %s until it is done", v.HalfDone, v.Node)
		e.Line("do not remove it: %s/own may hold this node's only configuration", v.HalfDone)
	}
	v.archiveText(e) // before the old data, which the last line may advise to remove
	if v.Kept != "" && (!v.keptSafetyCopy || v.Outcome != procedure.OutcomeDone) {
		e.Line("the old data is kept in %s", v.Kept)
	}
	if v.KeptWAL != "" {
		e.Line("the WAL that only this node had is kept in %s/pg_wal", v.KeptWAL)
	}
	if v.ClearError != "" && !v.Cleared {
		e.Line("the constraint could not be removed: %s", v.ClearError)
		e.ToDo(diagnosis.Deletion(crm.RejoinID(v.Resource, v.Node)))
	}
	e.ToDo(v.ToDo)
	return e.String()
}

// outcomeText writes the line that states the outcome.
func (v View) outcomeText(e *console.Ending) {
	took := console.Duration(time.Duration(v.Summary.Seconds * float64(time.Second)))
	switch {
	case v.unchanged && v.Outcome == procedure.OutcomeRefused:
		e.Line("refused, nothing was done: %s", v.Reason)
	case v.unchanged && v.Outcome != procedure.OutcomeNothing:
		e.Line("not repaired, nothing was done: %s", v.Reason)
	case procedure.WriteNothingDone(e, v.Outcome, "", v.Checks):
	case v.Outcome == procedure.OutcomeNothing:
		e.Line("%s streams from %s: nothing to repair", v.Node, v.Primary)
	case v.Outcome == procedure.OutcomeDone && v.promoted:
		e.Line("%s is repaired, and has taken over from %s, after %s%s", v.Node, v.Primary, took, v.used())
	case v.Outcome == procedure.OutcomeDone:
		e.Line("%s streams from %s, after %s%s", v.Node, v.Primary, took, v.used())
	case v.Outcome == procedure.OutcomeNotStreaming:
		e.Line("%s has new data, and does not stream yet: %s", v.Node, v.Reason)
	case v.Outcome == procedure.OutcomeInterrupted && v.Placed && v.HalfDone == "":
		e.Line("interrupted, after %s: %s has new data, and Pacemaker starts it; the command did not wait until it "+
			"streams", took, v.Node)
	default:
		e.Line("not repaired, after %s: %s", took, v.Reason)
		if v.HalfDone == "" {
			e.Line("the data of %s is unchanged", v.Node)
		}
	}
}

// used names the program that made the data; empty if none was needed.
func (v View) used() string {
	switch v.Used {
	case assess.ByRewind:
		return fmt.Sprintf(" (pg_rewind, %s copied or fetched)", console.Bytes(v.Copied))
	case assess.ByClone:
		if v.Backup != "" {
			return " (" + v.Backup + ")"
		}
		return fmt.Sprintf(" (pg_basebackup, %s fetched)", console.Bytes(v.Copied))
	}
	return ""
}
