package remove

import (
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// View is the result of `pgsqlms remove`, and its JSON.
type View struct {
	// resource: the clone's name
	// outcome: `done`, `nothing`, `dry run`, `refused`, `declined`, `interrupted`, `failed`
	procedure.Summary

	Node string `json:"node"` // the node that is removed
	removalPlan
	ToDo string `json:"to_do,omitempty"`

	future future
}

func (v *View) Findings() diagnosis.Findings { return v.Checks }

// PlanText returns the plan as it is shown before the confirmation prompt.
func (v *View) PlanText(s console.Style) string {
	var b strings.Builder
	cli.WritePlanHead(s, &b, v.Resource, "removal of "+v.Node, v.Checks)
	if len(v.Steps) > 0 {
		s.Steps(&b, v.Steps)
	}
	return b.String()
}

func (v *View) EndText(s console.Style) string {
	e := s.Ending()
	switch {
	case procedure.WriteNothingDone(e, v.Outcome, v.Reason, v.Checks):
		if v.DryRun {
			v.writeNext(e, "after the removal, you would run:")
		}
	case v.Outcome == procedure.OutcomeDone || v.Outcome == procedure.OutcomeNothing:
		e.Line("%s is removed from %s", v.Node, v.Resource)
		if v.Outcome == procedure.OutcomeNothing { // no plan was shown, and its warnings concern the commands below
			cli.WriteFindings(s, &e.Builder, slices.DeleteFunc(slices.Clone(v.Checks), func(f diagnosis.Finding) bool {
				return f.Level == diagnosis.LevelOK
			}))
		}
		v.writeRest(e)
	default:
		e.Line("not finished, after %.1f s: %s", v.Seconds, v.Reason)
	}
	e.ToDo(v.ToDo)
	return e.String()
}

// writeRest says what is left to do with the machine.
func (v *View) writeRest(e *console.Ending) {
	node := shell.Word(v.Node)
	switch v.future {
	case leaves:
		e.Line("to replace the machine once it is off: pgsqlms remove --replace %s", node)
		e.Line("the machine keeps the replication password; before others get its disks, change that: %s", passwordPage)
		v.writeNext(e, "to take it out of the cluster for good, run:")
	case replaced:
		e.Line("this node's corosync.conf lacks %s until pcs adds it again: do not reload or restart Corosync before "+
			"that", v.Node)
		e.Line("when the new machine is prepared (%s), let pcs log in there:", diagnosis.ReplacePage)
		e.WriteString("    pcs host auth " + console.Clean(node) + " -u hacluster\n")
		v.writeNext(e, "if that shows \""+v.Node+": Authorized\", run on this node:")
		e.Line("and then on %s:", v.Node)
		e.WriteString("    pgsqlms join\n")
	case stays:
		e.ToDo("declare the node as in docs/two-nodes.md#a-quorum-only-node")
	}
}

// writeNext chains the commands: if maintenance mode ended after a failed start, a node without a watchdog would count
// as fenced.
func (v *View) writeNext(e *console.Ending, heading string) {
	if len(v.Next) > 0 {
		e.Line("%s", heading)
	}
	for n, command := range v.Next {
		if n < len(v.Next)-1 {
			command += " &&"
		}
		e.WriteString("    " + console.Clean(command) + "\n")
	}
}
