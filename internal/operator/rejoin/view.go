package rejoin

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"pgsqlms/internal/console"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/operator/cli"
	"pgsqlms/internal/operator/procedure"
	"pgsqlms/internal/operator/rejoin/assess"
	"pgsqlms/internal/shell"
)

// View is the result of `pgsqlms rejoin`, and its JSON.
type View struct {
	Taken    time.Time `json:"time"`
	Resource string    `json:"resource"` // the clone's name
	rejoinPlan
	primitive  string
	DryRun     bool              `json:"dry_run"`
	Outcome    procedure.Outcome `json:"outcome"` // `done`, `nothing`, `dry run`, `refused`, `declined`, `interrupted`, `failed`, `not streaming`
	Reason     string            `json:"reason,omitempty"`
	Seconds    float64           `json:"seconds,omitempty"`                // from the request to the end
	Used       assess.Way        `json:"used,omitempty"`                   // how the data was made in the end: `rewind` or `clone`
	Copied     uint64            `json:"bytes_copied,omitempty"`           // or fetched
	Kept       string            `json:"old_data_kept,omitempty"`          // where the old data is
	KeptWAL    string            `json:"diverged_wal_kept,omitempty"`      // after a rejoin in place: the directory whose pg_wal has what only this node had
	Archived   int               `json:"wal_files_archived,omitempty"`     // that this node had not archived as the primary
	Unarchived []string          `json:"wal_files_not_archived,omitempty"` // those that archive_command did not take; the archive may have them
	Withheld   []string          `json:"wal_files_diverged,omitempty"`     // past the fork: not archived, because a restore would follow them
	Partial    string            `json:"last_wal_file,omitempty"`          // of the old data: it is not complete, and in no archive
	Left       string            `json:"old_data_left,omitempty"`          // where what could not be removed of the old data is
	HalfDone   string            `json:"half_done,omitempty"`              // where work was left that keeps the instance from starting
	Placed     bool              `json:"new_data_in_place"`                // set only with the outcomes `failed` and `interrupted`; false after a success
	Cleared    bool              `json:"constraint_removed"`               // the command has removed its own constraint; false if it made none
	ClearError string            `json:"constraint_error,omitempty"`
	ToDo       string            `json:"to_do,omitempty"`

	keptSafetyCopy bool // Kept is a way back, which the repair process cuts down once the node streams

	promoted   bool // the instance has become the primary before it streamed
	unchanged  bool // the rejoin ended before it changed anything
	prevented  bool // it has begun, and met an obstacle before its first change; see errPrevented
	sourceLost bool // it has failed because the primary was gone
}

// planText returns the plan as it is shown before the confirmation prompt.
func (v View) planText(s console.Style) string {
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

// end shows the outcome and returns the exit code.
func (v *View) end(c *cli.Call, o procedure.Outcome) (cli.ExitCode, error) {
	v.Outcome = o
	v.ToDo = v.todo()
	return procedure.PrintOutcome(c, o, v)
}

// endUnchanged ends a rejoin that has changed nothing, with the reason.
func (v *View) endUnchanged(c *cli.Call, o procedure.Outcome, why string) (cli.ExitCode, error) {
	v.unchanged, v.Reason = true, why
	return v.end(c, o)
}

func (v View) todo() string {
	switch {
	case v.HalfDone != "":
		return "pgsqlms rejoin, on " + v.Node
	case v.unchanged:
		return ""
	case v.Outcome == procedure.OutcomeNotStreaming, v.Outcome == procedure.OutcomeTimeout, v.Outcome == procedure.OutcomeFailed, v.Placed:
		return "pgsqlms status"
	case v.Left != "":
		return "rm -r " + shell.Word(v.Left) + ", as root"
	case v.Outcome == procedure.OutcomeDone && v.kept() != "" && !v.keptSafetyCopy:
		return "rm -r " + shell.Word(v.kept()) + ", when you do not need it"
	}
	return ""
}

// kept returns the directory with what is kept of the old data; empty if there is none.
func (v View) kept() string { return cmp.Or(v.Kept, v.KeptWAL) }

// clearByHand returns the command that removes the constraint manually.
func (v View) clearByHand() string {
	return diagnosis.Deletion(v.constraint())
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
		e.Line("the new data is in place, but %s could not be removed: while it is there, PostgreSQL is not started on %s", v.HalfDone, v.Node)
	default:
		e.Line("the work is half-done in %s: PostgreSQL is not started on %s until it is done", v.HalfDone, v.Node)
		e.Line("do not remove it: %s/own may hold this node's only configuration", v.HalfDone)
	}
	if v.Kept != "" && (!v.keptSafetyCopy || v.Outcome != procedure.OutcomeDone) {
		e.Line("the old data is kept in %s", v.Kept)
	}
	if v.KeptWAL != "" {
		e.Line("the WAL that only this node had is kept in %s/pg_wal", v.KeptWAL)
	}
	v.archiveText(e)
	if v.ClearError != "" && !v.Cleared {
		e.Line("the constraint could not be removed: %s", v.ClearError)
		e.ToDo(v.clearByHand())
	}
	e.ToDo(v.ToDo)
	return e.String()
}

// outcomeText writes the line that states the outcome.
func (v View) outcomeText(e *console.Ending) {
	took := console.Duration(time.Duration(v.Seconds * float64(time.Second)))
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
		e.Line("interrupted, after %s: %s has new data, and Pacemaker starts it; the command did not wait until it streams", took, v.Node)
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

func (v View) constraint() string { return crm.RejoinID(v.Resource, v.Node) }
