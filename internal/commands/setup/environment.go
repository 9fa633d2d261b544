package setup

import (
	"context"
	"slices"
	"strings"

	"pgsqlms/internal/text/console"
)

// checkEnvironment names the variables that the instance has under its service, and will lack under Pacemaker.
func (p *initPlanner) checkEnvironment(ctx context.Context) {
	const check = "environment"
	file := p.Layout.EnvironmentFile()
	given, withheld, err := p.Layout.OwnVariables()
	if err != nil {
		p.Checks.Fail(check, "", console.FirstLine(err), "a file that PostgreSQL can read, since join copies it",
			"let "+p.Layout.User.Name+" read "+file+", or rename that file")
	}
	if len(withheld) > 0 {
		p.Checks.Warn(check, "", "PostgreSQL will not get "+console.And(withheld)+" from "+file,
			"no variable of libpq, which would change how a standby connects, and no include",
			"if archive_command or restore_command needs them, set them in that command")
	}
	if p.IsDebian() || !p.HasSystemd() { // pg_ctlcluster passes on nothing of the service's
		return
	}
	units := p.BootUnits(ctx, p.Layout)
	if len(units) == 0 {
		return
	}
	shown, _ := p.Systemctl().Show(ctx, units, "Environment", "EnvironmentFiles") // handOver reports the error
	for _, unit := range shown {
		var lost []string
		for _, entry := range unit.List("Environment") {
			name, _, _ := strings.Cut(entry, "=")
			if name != "PGDATA" && !strings.HasPrefix(name, "PG_OOM_") && !slices.Contains(given, entry) {
				lost = append(lost, name)
			}
		}
		example := "NAME"
		if len(lost) > 0 {
			example = lost[0]
		}
		if files := unit.List("EnvironmentFiles"); len(files) > 0 && len(given) == 0 {
			lost = append(lost, "the variables in "+files[0])
		}
		if len(lost) > 0 {
			p.Checks.Warn(check, "", "PostgreSQL will not get "+console.And(lost)+" from "+unit["Id"],
				"no variable that archive_command or restore_command needs",
				"write them into "+file+", as in "+example+" = 'value'")
		}
	}
}
