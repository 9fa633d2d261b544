package diagnosis

import (
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// startRefused reports what would keep this node's running instance from being started again or demoted. All nodes
// share the parameters, and usually the configuration files, so no node is restarted then.
func startRefused(d *Diagnosis) []Case {
	const result = "PostgreSQL runs, but could not be started again: "
	trial, err := d.Start.Get()
	switch {
	case err != nil || !d.Local.OK():
		return nil
	case trial.Settings != "":
		return ReportOn(d.Node, Report(result+trial.Settings, "settings that PostgreSQL accepts",
			"correct that in PostgreSQL's configuration, or in the parameter "+metadata.StartOpts))
	}
	return ReportOn(d.Node, ReportIf(trial.Named && d.Node != "" && trial.ApplicationName != d.Node,
		result+"primary_conninfo has application_name="+console.OrUnset(trial.ApplicationName), "the node's own name",
		"set application_name="+shell.Word(d.Node)+" in primary_conninfo, on "+d.Node))
}

// startUntried reports a trial start that did not finish.
func startUntried(d *Diagnosis) []Case {
	if !d.Local.OK() || d.Has(WrongParameter) { // a wrong bindir or start_opts is the cause then
		return nil
	}
	return Unanswered("whether PostgreSQL could be started again on this node", d.Start.Failure(),
		"run the command again")
}
