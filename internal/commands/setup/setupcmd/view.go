package setupcmd

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/text/console"
)

// View is the result of init or join, and its JSON.
type View struct {
	// outcome: `done`, `nothing`, `dry run`, `refused`, `declined`, `interrupted`, `failed`
	// seconds: from the first step to the end
	procedure.Summary

	Node   string             `json:"node"`
	Checks diagnosis.Findings `json:"checks"`
	// the steps that were still to do when this run began; steps_done says how many of them the run has completed
	Steps []setupStep `json:"steps"`
	// the timeouts that init has chosen for a new cluster, in words
	Choices string `json:"choices,omitempty"`
	// for how long a running PostgreSQL will be down, in words
	Downtime  string `json:"downtime,omitempty"`
	StepsDone int    `json:"steps_done"`
	// from the shutdown until the primary was ready again
	DownSeconds float64  `json:"down_seconds,omitempty"`
	Next        []string `json:"next,omitempty"` // what to do after a success

	command  string
	remember func() error       // see plan.Plan.Remember
	ignored  diagnosis.Findings // see plan.Plan.Ignored
	remedy   string             // of the step that failed
	down     bool               // the step that failed was part of the downtime
}

// setupStep is a step of init or join.
type setupStep struct {
	Text string `json:"text"`
	// the commands and configuration lines with which you could do this step by hand
	ByHand string `json:"by_hand"`
}

// show takes a plan into the view.
func (v *View) show(p plan.Plan, now time.Time) {
	v.Taken, v.Resource, v.Node, v.Checks, v.Downtime, v.Next = now, p.Resource, p.Node, p.Checks, p.Downtime, p.Next
	v.Steps, v.ignored, v.Choices = []setupStep{}, p.Ignored, p.Choices
	for _, s := range p.Steps {
		v.Steps = append(v.Steps, setupStep{Text: s.Text, ByHand: s.ByHand})
	}
}

// Conclude stores what a later run needs to know of one that has succeeded.
func (v *View) Conclude() {
	hasSucceeded := v.Outcome == procedure.OutcomeDone || v.Outcome == procedure.OutcomeNothing
	if !hasSucceeded || v.DryRun || v.remember == nil {
		return
	}
	if err := v.remember(); err != nil {
		v.Outcome, v.Reason = procedure.OutcomeFailed, err.Error()
	}
}

func (v *View) Findings() diagnosis.Findings { return v.Checks }

// PlanText returns the plan as it is shown before the confirmation prompt. A dry run adds how to do each step by hand.
func (v View) PlanText(s console.Style) string {
	var b strings.Builder
	cli.WritePlanHead(s, &b, cmp.Or(v.Resource, "pgsqlms"), v.command+" on "+cmp.Or(v.Node, "this node"), v.Checks)
	var texts []string
	for _, step := range v.Steps {
		texts = append(texts, step.Text)
	}
	if len(texts) > 0 {
		s.Steps(&b, texts)
	}
	for _, paragraph := range []string{v.Choices, v.Downtime} {
		if paragraph != "" {
			b.WriteString("\n")
			s.Item(&b, "", paragraph)
		}
	}
	for n, step := range v.Steps {
		if !v.DryRun {
			break
		}
		fmt.Fprintf(&b, "\n%s\n", s.Paint(fmt.Sprintf("# %d. %s", n+1, console.Clean(step.Text)), console.Bold))
		for line := range strings.Lines(step.ByHand) {
			code := strings.TrimLeft(line, " ")
			b.WriteString(line[:len(line)-len(code)] + console.Clean(code) + "\n")
		}
	}
	return b.String()
}

func (v *View) EndText(s console.Style) string {
	e := s.Ending()
	again := "pgsqlms " + v.command + " with the same flags, which continues where this run has ended"
	switch {
	case procedure.WriteNothingDone(e, v.Outcome, v.Reason, v.Checks):
	case v.Outcome == procedure.OutcomeInterrupted:
		e.Line("interrupted after %d of %d steps", v.StepsDone, len(v.Steps))
		e.ToDo(again)
	case v.Outcome == procedure.OutcomeFailed:
		e.Line("failed at %s", v.Reason)
		if v.down {
			e.Line("PostgreSQL may be down")
		}
		e.ToDo(cmp.Or(v.remedy, "correct that") + "; then " + again)
	default:
		v.writeSuccess(s, e)
	}
	return e.String()
}

func (v *View) writeSuccess(s console.Style, e *console.Ending) {
	seconds := func(n float64) string { return console.Duration(time.Duration(n * float64(time.Second))) }
	switch {
	case v.Outcome == procedure.OutcomeNothing && len(v.ignored) > 0:
		e.Line("nothing was changed, and not all flags are applied")
		cli.WriteFindings(s, &e.Builder, v.ignored)
	case v.Outcome == procedure.OutcomeNothing:
		e.Line("nothing to do")
	case v.DownSeconds > 0:
		e.Line("done in %s; PostgreSQL was unavailable for %s", seconds(v.Seconds), seconds(v.DownSeconds))
	default:
		e.Line("done in %s", seconds(v.Seconds))
	}
	for _, next := range v.Next {
		e.ToDo(next)
	}
}
