package config

import (
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/text/console"
)

// View is the result of `pgsqlms config set`, `unset`, `hba add` and `hba remove`, and its JSON.
type View struct {
	// outcome: `done`, `nothing`, `dry run`, `refused`, `declined`, `incomplete`, `timeout`, `interrupted`, `failed`
	procedure.Summary

	configPlan
	Nodes   []configProgress `json:"nodes"`           // each node's state after the change
	Pending []string         `json:"pending_restart"` // the settings that wait for a restart on any node
	ToDo    string           `json:"to_do,omitempty"`

	options configOptions
}

// configState is what a node has made of a change.
type configState string

const (
	configApplied  configState = "applied"
	configRefused  configState = "refused"
	configWaiting  configState = "not applied"
	configInEffect configState = "still in effect"
	configUnknown  configState = "unknown"
	configDown     configState = "down"
)

// configProgress is one node's state after a change.
type configProgress struct {
	Node string `json:"node"`
	// `applied`, `refused`, `not applied`, `still in effect` (a removed rule), `unknown` or `down`; a node that is down
	// applies the change before its next start
	State  configState `json:"state"`
	Reason string      `json:"reason,omitempty"`
	ToDo   string      `json:"to_do,omitempty"`
}

// notePending notes the settings that wait for a restart.
func (v *View) notePending(f *survey.Survey) {
	v.Pending = []string{}
	for _, node := range f.NodeNames() {
		if report := f.ReportOf(node); report != nil {
			v.Pending = append(v.Pending, report.PendingRestart...)
		}
	}
	slices.Sort(v.Pending)
	v.Pending = slices.Compact(v.Pending)
}

// conclude returns the outcome by the nodes' states.
func (v *View) conclude() procedure.Outcome {
	switch {
	case len(v.nodesIn(configRefused, configWaiting, configInEffect)) > 0:
		return procedure.OutcomeIncomplete
	case len(v.nodesIn(configUnknown)) > 0:
		return procedure.OutcomeTimeout
	}
	return procedure.OutcomeDone
}

func (v *View) nodesIn(states ...configState) (names []string) {
	for _, n := range v.Nodes {
		if slices.Contains(states, n.State) {
			names = append(names, n.Node)
		}
	}
	return names
}

func (v *View) Findings() diagnosis.Findings { return v.Checks }

// PlanText returns the plan as it is shown before the confirmation prompt.
func (v *View) PlanText(s console.Style) string {
	var b strings.Builder
	cli.WritePlanHead(s, &b, v.Resource, "change of "+settings.Described(v.options.names()...)+" on all nodes",
		v.Checks)
	if !v.Refused {
		b.WriteString("\n")
		writeSettings(s, &b, v.Settings, "New value", "by postgresql.conf")
		if len(v.removed) > 0 {
			b.WriteString("rules that are removed:\n" + cli.Indent(strings.Join(v.removed, "\n")+"\n", "     "))
		}
		if v.options.editsRules() {
			writeRules(&b, "rules for all nodes, afterwards", v.Rules)
		}
	}
	if len(v.Steps) > 0 {
		s.Steps(&b, v.Steps)
	}
	return b.String()
}

func (v *View) EndText(s console.Style) string {
	e := s.Ending()
	switch {
	case procedure.WriteNothingDone(e, v.Outcome, v.Reason, v.Checks):
	case v.Outcome == procedure.OutcomeNothing:
		e.Line("nothing to change")
		cli.WriteFindings(s, &e.Builder, slices.DeleteFunc(slices.Clone(v.Checks), func(f diagnosis.Finding) bool {
			// these concern the arguments
			return f.Level != diagnosis.LevelWarning || f.Check != "rule" && f.Check != "setting"
		}))
	case v.Reason != "":
		e.Line("%s", v.Reason)
	default:
		e.Line("applied on: %s, after %.1f s", console.OrNone(v.nodesIn(configApplied)), v.Seconds)
		for _, n := range v.Nodes {
			if n.State == configDown {
				e.Line("%s is down, and applies it before PostgreSQL starts there", n.Node)
			} else if n.State != configApplied {
				e.Line("%s: %s: %s", n.Node, n.State, n.Reason)
				e.ToDo(n.ToDo)
			}
		}
	}
	e.ToDo(v.ToDo)
	if len(v.Pending) > 0 {
		e.Line("waiting for a restart: %s", strings.Join(v.Pending, ", "))
		if allApplied(v.Nodes) {
			e.ToDo("pgsqlms restart --pending")
		}
	}
	return e.String()
}
