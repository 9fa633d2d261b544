package setup

import "context"

// alterSystemSetting, which exists since alterSystemMajor, can forbid the statement by which the agent changes its settings.
const (
	alterSystemSetting = "allow_alter_system"
	alterSystemMajor   = 17
)

// checkAlterSystem refuses this node's configuration if it forbids ALTER SYSTEM.
func (p *planner) checkAlterSystem(ctx context.Context) error {
	if p.layout.Major < alterSystemMajor {
		return nil
	}
	s, err := p.db.Settings(ctx, alterSystemSetting)
	if s[alterSystemSetting] == "off" {
		p.refuseAlterSystem(p.Node)
	}
	return err
}

func (p *planner) refuseAlterSystem(node string) {
	p.refuse(checkConfiguration, alterSystemSetting+" is off on "+node, "on: the agent sets synchronous_standby_names and primary_slot_name with ALTER SYSTEM",
		"remove that setting from the files of "+node+", and reload PostgreSQL")
}
