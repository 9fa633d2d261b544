package setup

import (
	"context"
	"net/netip"

	"pgsqlms/internal/command"
	"pgsqlms/internal/console"
	"pgsqlms/internal/setup/conftext"
)

// refresh appends the steps that bring the blocks of a node that has joined up to date with the cluster's nodes, and with the
// given password and clients.
func (p *planner) refresh(ctx context.Context, password string, clients []netip.Prefix) error {
	if !p.readPlaces(ctx) {
		return nil
	}
	p.pass(checkInstance, p.Node+" has joined "+p.Resource+" with the data in "+p.layout.DataDir)
	if !p.cib.NeedsJoin(p.resource) { // the administrator has written the files
		return nil
	}
	earlier, err := p.db.ConfiguredConninfo(ctx)
	if err != nil {
		p.refuse(checkInstance, console.FirstLine(err), "a valid "+conninfoSetting, "correct it in "+p.layout.ConfigFile)
		return nil
	}
	p.chooseLogin(password, true)
	changed := p.addEdit(p.settingsEdit([]conftext.Setting{p.conninfo(p.addressIn(earlier), earlier)}, false))
	for _, e := range p.accessEdits(clients) {
		changed = p.addEdit(e) || changed
	}
	if changed {
		reload := command.Cmd{Path: p.layout.Program("pg_ctl"), Args: []string{"reload", "-D", p.layout.DataDir}, User: &p.layout.User}
		p.add("have PostgreSQL read its configuration again, if it runs", byHand(reload), p.db.Reload)
	}
	p.addEdit(p.passwordEdit())
	return nil
}
