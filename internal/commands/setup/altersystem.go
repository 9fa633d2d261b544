package setup

import (
	"context"

	"pgsqlms/internal/pg/settings"
)

// alterSystemSetting, which exists since alterSystemMajor, can forbid the statement by which the agent changes its
// settings.
const (
	alterSystemSetting = "allow_alter_system"
	alterSystemMajor   = 17
)

// checkAlterSystem refuses this node's configuration if it forbids ALTER SYSTEM. A node that has joined only gets a
// warning.
func (p *Planner) checkAlterSystem(ctx context.Context) error {
	if p.Layout.Major < alterSystemMajor {
		return nil
	}
	s, err := p.DB.Settings(ctx, alterSystemSetting)
	if s[alterSystemSetting] == "off" {
		report := p.Checks.Fail
		if p.Primitive.Name != "" && p.IsAdmitted() {
			report = p.Checks.Warn
		}
		p.reportAlterSystem(report, p.Node)
	}
	return err
}

func (p *Planner) reportAlterSystem(report func(check, node, found, expected, todo string), node string) {
	todo := "remove that setting from the files of " + node + ", and reload PostgreSQL"
	if p.Primitive.Name != "" {
		todo = "if it is set for all nodes: pgsqlms config unset allow_alter_system; otherwise " + todo
	}
	report(checkConfiguration, "", alterSystemSetting+" is off on "+node, "on: otherwise "+settings.WithoutAlterSystem,
		todo)
}
