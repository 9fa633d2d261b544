package status

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/text/console"
)

// Text formats the view for a terminal.
func (v View) Text(s console.Style) string {
	var b strings.Builder
	b.WriteString(v.title(s))
	rows := make([][]console.Cell, 0, len(v.Nodes))
	for _, n := range v.Nodes {
		rows = append(rows, nodeRow(n))
	}
	s.Table(&b, statusHeading, statusRight, rows, columnRestart, columnUpstream, columnReplayLag)
	cli.CauseSection(s, &b, "Problems", console.Red, cli.CausesAt(diagnosis.LevelError, v.causes))
	// Failed actions with a known cause are shown by that cause.
	if slices.ContainsFunc(v.causes, func(c diagnosis.Cause) bool { return c.Code == diagnosis.FailedActions }) {
		cli.Section(s, &b, "Failed actions", console.Red, v.failureRemarks())
	}
	cli.CauseSection(s, &b, "Not known here", console.Plain, cli.CausesAt(diagnosis.LevelUnknown, v.causes))
	cli.CauseSection(s, &b, "Notices", console.Yellow, cli.CausesAt(diagnosis.LevelWarning, v.causes))
	b.WriteByte('\n')
	for _, line := range v.summaryLines() {
		s.Labelled(&b, line.label, line.text)
	}
	if len(v.others) > 0 {
		s.Labelled(&b, "Resources", "this is "+v.Resource+"; for "+console.And(v.others)+", add --resource")
	}
	return b.String()
}

func (v View) title(s console.Style) string {
	name := v.Resource
	if v.Clone != "" {
		name = v.Clone
	}
	if v.Cluster != "" {
		name += " in cluster " + v.Cluster
	}
	verdict, color := v.verdict()
	if v.tablespaces != "" { // that stops all standbys at once, and takes a person
		verdict += " (" + console.Clean(v.tablespaces) + ")"
	}
	return fmt.Sprintf("%s, %s: %s\n\n", s.Paint(console.Clean(name), console.Bold), console.Time(v.Taken),
		s.Paint(verdict, color))
}

const notReadyYet = "not ready yet"

// verdict returns the end of the title.
func (v View) verdict() (string, console.Color) {
	switch {
	case len(v.Problems) > 0:
		return v.ProblemsText(), console.Red
	case !v.Well:
		return v.UnknownText(), console.Yellow
	case v.noFailover: // on purpose, so the exit code stays 0
		return "no other node could be promoted", console.Yellow
	case len(v.alerts()) > 0:
		return console.Plural(len(v.alerts()), "warning"), console.Yellow
	case v.isSettling():
		return notReadyYet, console.Yellow
	case slices.ContainsFunc(v.causes, diagnosis.Cause.HasRemedy):
		return console.Plural(len(v.causes), "notice"), console.Yellow
	}
	return "all is well", console.Green
}

// Trouble returns the title's verdict with its first cause; empty if all is well.
func (v View) Trouble() string {
	verdict, color := v.verdict()
	if color == console.Green {
		return ""
	}
	for _, level := range []diagnosis.Level{diagnosis.LevelError, diagnosis.LevelUnknown, diagnosis.LevelWarning} {
		if causes := cli.CausesAt(level, v.causes); len(causes) > 0 {
			return verdict + ": " + causes[0].Sentence()
		}
	}
	return verdict
}

// PassingTrouble returns Trouble if all of it may end without a person; otherwise it is empty. That includes a test
// login without an answer, which has less than a second, and is repeated.
func (v View) PassingTrouble() string {
	lasts := func(c diagnosis.Cause) bool { return c.Code != diagnosis.LoginUnanswered && c.HasRemedy() }
	if verdict, _ := v.verdict(); verdict != notReadyYet &&
		(!v.Well || v.noFailover || slices.ContainsFunc(v.causes, lasts)) {
		return ""
	}
	return v.Trouble()
}

// isSettling reports whether something is under way that ends without a person.
func (v View) isSettling() bool {
	return slices.ContainsFunc(v.causes, func(c diagnosis.Cause) bool { return c.Shown&diagnosis.InTitle != 0 }) ||
		slices.ContainsFunc(v.Nodes, func(n diagnosis.Node) bool {
			return n.State == diagnosis.StateStarting || n.Role == diagnosis.RoleStandby && !n.Follows() &&
				n.State != diagnosis.StateUnknown
		})
}

// alerts returns the notices that somebody should act on.
func (v View) alerts() []diagnosis.Cause {
	return slices.DeleteFunc(cli.CausesAt(diagnosis.LevelWarning, v.causes), func(c diagnosis.Cause) bool {
		return c.Shown&diagnosis.InAlerts == 0
	})
}

// UnknownText returns the verdict for a status that has no problem but is incomplete.
func (v View) UnknownText() string {
	return fmt.Sprintf("%d unknown", len(v.Unknown))
}

var (
	statusHeading = []string{
		"", "Node", "Role", "State", "TL", "Position", "Lag", "Replay lag", "Upstream", "Score", "Restart",
	}
	statusRight = []bool{false, false, false, false, true, true, true, true, false, true, false}
)

// The columns that are left out on a narrow terminal. A pending restart also has a notice.
const (
	columnReplayLag = 7
	columnUpstream  = 8
	columnRestart   = 10
)

const (
	columnState = 3
	columnScore = 9
)

// maxStateWidth is the length of the longest diagnosis.State.
const maxStateWidth = len(diagnosis.StateFollowsAnother)

func nodeRow(n diagnosis.Node) []console.Cell {
	here := console.Cell{Text: " "}
	if n.Here {
		here.Text = "*"
	}
	silent, place := console.None, console.None
	if n.Role == diagnosis.RoleStandby {
		silent = console.NotKnown
	}
	if n.Role != diagnosis.RoleNone {
		place = console.NotKnown
	}
	cells := []console.Cell{
		here, {Text: console.Clean(n.Name)}, {Text: shownRole(n)},
		{Text: console.Clip(console.Clean(string(n.State)), maxStateWidth), Color: stateColor(n.State)}, {Text: place},
		{Text: place}, {Text: silent}, {Text: silent}, {Text: console.None}, scoreCell(n), restartCell(n),
	}
	markByDesign(n, cells)
	if n.Timeline != 0 {
		cells[4].Text = n.Timeline.String()
	}
	if n.LSN != "" {
		cells[5].Text = n.LSN
	}
	if n.LagBytes != nil {
		cells[6].Text = console.Bytes(*n.LagBytes)
	}
	if n.BehindSeconds != nil {
		cells[7].Text = console.Duration(time.Duration(*n.BehindSeconds * float64(time.Second)))
	}
	if n.Upstream != "" {
		cells[8].Text = console.Clean(n.Upstream)
	}
	return cells
}

// markByDesign changes the cells that would look like a problem, where the node's description explains them.
func markByDesign(n diagnosis.Node, cells []console.Cell) {
	switch {
	case n.AwaitsDelay:
		cells[columnState] = console.Cell{Text: "delayed"}
	case n.Description.NotJoined && n.State == diagnosis.StateStopped:
		cells[columnState] = console.Cell{Text: "not joined"}
	case n.Description.OnlyVotes && n.State == diagnosis.StateStopped:
		cells[columnState] = console.Cell{Text: "quorum only"}
	}
	if !n.Description.MayBePrimary && !n.Description.NotJoined && n.Role != diagnosis.RolePrimary {
		cells[columnScore] = console.Cell{Text: "never"}
	}
}

func shownRole(n diagnosis.Node) string {
	switch {
	case n.Role == diagnosis.RolePrimary:
		return "Primary"
	case n.Role != diagnosis.RoleStandby:
		return console.None
	case n.Sync == "sync":
		return "Sync Standby"
	case n.Sync == "quorum":
		return "Quorum Standby"
	case n.Sync == "potential":
		return "Potential Sync"
	}
	return "Standby"
}

func stateColor(s diagnosis.State) console.Color {
	switch s {
	case diagnosis.StateRunning, diagnosis.StateStreaming:
		return console.Green
	case diagnosis.StateCatchingUp, diagnosis.StateStarting, diagnosis.StateJoining, diagnosis.StateUnknown:
		return console.Yellow
	}
	return console.Red
}

func scoreCell(n diagnosis.Node) console.Cell {
	switch {
	case !n.ScoreKnown:
		return console.Cell{Text: console.NotKnown}
	case n.Score == nil:
		return console.Cell{Text: "none"}
	case *n.Score < 0:
		return console.Cell{Text: diagnosis.ScoreText(*n.Score), Color: console.Red}
	}
	return console.Cell{Text: diagnosis.ScoreText(*n.Score)}
}

func restartCell(n diagnosis.Node) console.Cell {
	switch {
	case len(n.PendingRestart) > 0:
		return console.Cell{Text: "pending", Color: console.Yellow}
	case n.PendingRestart != nil || n.Role == diagnosis.RoleNone:
		return console.Cell{Text: console.None}
	}
	return console.Cell{Text: console.NotKnown}
}

type fact struct{ label, text string }

// summaryLines returns the lines below the problems.
func (v View) summaryLines() (lines []fact) {
	p := v.Pacemaker
	add := func(label, format string, args ...any) {
		lines = append(lines, fact{label, fmt.Sprintf(format, args...)})
	}
	add("Cluster", "quorum %s, fencing %s, maintenance mode %s, DC %s",
		console.YesNo(p.Quorum, "yes", "NO"), console.YesNo(p.Fencing, "on", "OFF"),
		console.YesNo(p.Maintenance, "ON", "off"), console.OrUnknown(p.DC, p.Source == sourceLive))
	if v.Site != nil {
		add("Site", "%s", v.Site.text())
	}
	for _, n := range v.Nodes {
		if text := n.Description.String(); text != "" {
			add("Node", "%s: %s", n.Name, text)
		}
	}
	for _, f := range v.Followers {
		add("Colocated", "%s on %s", f.Name, console.OrUnknown(strings.Join(f.Nodes, ", "), true))
	}
	if v.Promotion != nil {
		add("Promoted", "%s at %s", v.Promotion.Node, v.when(v.Promotion.At))
	}
	if r := v.Record; r != nil {
		begun := ""
		if r.Begun != "" {
			begun = " at " + r.Begun
		}
		add("Record", "timeline %s, begun by %s%s; to acknowledge a commit, %s", r.Timeline, r.Node, begun,
			strings.Join(r.Sync, "; before: "))
	}
	if f := v.Fencing; f != nil {
		at := "not completed"
		if f.At != nil {
			at = v.when(*f.At)
		}
		add("Fenced", "%s (%s, asked for by %s): %s, %s", f.Target, f.Action, f.By, f.Status, at)
	}
	for _, c := range v.Constraints {
		if !c.shownElsewhere {
			add("Rule", "%s %s", c.ID, c.Text)
		}
	}
	return lines
}

// when formats a time, with its age at the survey.
func (v View) when(t time.Time) string {
	return fmt.Sprintf("%s (%s ago)", console.Time(t), console.Duration(v.Taken.Sub(t)))
}

func (v View) failureRemarks() (remarks []cli.Remark) {
	for _, f := range v.Failures {
		at := ""
		if f.At != nil {
			at = ", " + v.when(*f.At)
		}
		text := fmt.Sprintf("%s exited with %d (%s)%s", f.Operation, f.Code, f.Text, at)
		if f.why != "" {
			text += ": " + f.why
		}
		remarks = append(remarks, cli.Remark{Node: f.Node, Text: text, ToDo: f.todo})
	}
	return remarks
}

// FirstProblem returns the most urgent problem, or "".
func (v View) FirstProblem() string {
	if causes := cli.CausesAt(diagnosis.LevelError, v.causes); len(causes) > 0 {
		return causes[0].Sentence()
	}
	return ""
}

// ProblemsText counts the problems by their causes, as in "2 problems".
func (v View) ProblemsText() string {
	return console.Plural(len(cli.CausesAt(diagnosis.LevelError, v.causes)), "problem")
}
