package site

import (
	"errors"
	"strings"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// View is the result of `pgsqlms site follow` and `pgsqlms site promote`, and its JSON.
type View struct {
	// resource: the clone's name
	// outcome: `done`, `nothing`, `dry run`, `refused`, `declined`, `incomplete`, `interrupted`, `failed`
	procedure.Summary

	sitePlan
	Primary string `json:"primary,omitempty"` // this cluster's primary at the end
	// where this cluster's WAL ends, while neither site has a primary; pass it as `--lsn` to site promote at the other
	// site
	End      string   `json:"end_of_wal,omitempty"`
	Diverged []string `json:"diverged,omitempty"` // the nodes that need a rejoin
	ToDo     string   `json:"to_do,omitempty"`

	follows bool // the command is site follow
}

// note takes the result from a diagnosis, with what is left to do.
func (v *View) note(d *diagnosis.Diagnosis) {
	v.Primary, v.End, v.Diverged, v.ToDo = d.Primary, "", nil, ""
	for _, n := range d.Nodes {
		if n.IsDiverged() || d.IsPastSite(n.Name) {
			v.Diverged = append(v.Diverged, n.Name)
		}
	}
	switch end, silent := endOfWAL(d, v.From); {
	case len(v.Diverged) > 0:
		v.ToDo = "pgsqlms rejoin, on " + strings.Join(v.Diverged, ", ") + "; it says what would be lost"
	case !d.IsStandbySite() || d.Site.IsPrimary():
	case errors.Is(d.Site.Err, survey.ErrOtherCluster):
		v.ToDo = "replace the data on each node by a clone of the other site's: docs/second-site.md"
	case len(silent) > 0:
		v.ToDo = "start PostgreSQL on " + strings.Join(silent, ", ") + ", which may have the last commits, and run " +
			"this command again; pgsqlms site promote at the other site may lose those"
	case end != 0:
		v.End = end.String()
		v.ToDo = "unless the other site is active, run there: pgsqlms site promote --lsn " + shell.Word(v.End)
	}
}

func (v *View) Findings() diagnosis.Findings { return v.Checks }

// PlanText returns the plan as it is shown before the confirmation prompt.
func (v *View) PlanText(s console.Style) string {
	var b strings.Builder
	title := "this cluster becomes the active site"
	if v.follows {
		title = "this cluster becomes the standby of the site at " + v.Address
	}
	cli.WritePlanHead(s, &b, v.Resource, title, v.Checks)
	if len(v.Steps) == 0 {
		return b.String()
	}
	lost := v.Lost
	if len(lost) == 0 {
		lost = []string{"nothing"}
	}
	cli.WriteLosses(s, &b, lost...)
	s.Steps(&b, v.Steps)
	return b.String()
}

func (v *View) EndText(s console.Style) string {
	e := s.Ending()
	role := "this is the active site, and " + v.Primary + " is the primary"
	if v.follows {
		role = "this cluster is the standby of the site at " + v.Address
	}
	switch {
	case procedure.WriteNothingDone(e, v.Outcome, v.Reason, v.Checks):
	case v.Outcome == procedure.OutcomeNothing:
		e.Line("nothing to do: %s", role)
	case v.Outcome == procedure.OutcomeDone:
		e.Line("%s, after %.1f s", role, v.Seconds)
	case v.Outcome == procedure.OutcomeIncomplete:
		e.Line("%s, but %s", role, v.Reason)
	default:
		e.Line("not finished, after %.1f s: %s", v.Seconds, v.Reason)
	}
	if v.End != "" {
		e.Line("no primary answers there yet; the WAL here ends at %s", v.End)
	}
	e.ToDo(v.ToDo)
	return e.String()
}
