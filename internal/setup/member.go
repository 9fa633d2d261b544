package setup

import (
	"cmp"
	"context"
	"errors"
	"net/netip"

	"pgsqlms/internal/command"
	"pgsqlms/internal/console"
	"pgsqlms/internal/pg"
)

// refresh appends the steps that bring the blocks of a node that has joined up to date with the cluster's nodes, and with the
// given password and clients.
func (p *planner) refresh(ctx context.Context, password string, clients []netip.Prefix) error {
	if !p.readPlaces(ctx) {
		return nil
	}
	p.pass(checkInstance, p.Node+" has joined "+p.Resource+" with the data in "+p.layout.DataDir)
	if !p.cib.NeedsJoin(p.resource) { // the administrator has written the files
		if password != "" || len(clients) > 0 {
			p.warn("files", "this node was set up by hand, so --clients and --password-file change nothing", "a new node", "edit pg_hba.conf and .pgpass")
		}
		return p.mendUnits(ctx)
	}
	earlier, err := p.db.ConfiguredConninfo(ctx)
	if err != nil {
		p.refuse(checkInstance, console.FirstLine(err), "a valid "+conninfoSetting, "correct it in "+p.layout.ConfigFile)
		return nil
	}
	p.chooseLogin(password, true)
	changed := p.addEdit(p.hostsEdit())
	edits := p.accessEdits(p.ownHBA(), clients)
	changed = p.addEdit(edits[0]) || changed
	if len(clients) > 0 && p.addEdit(edits[1]) {
		changed, p.Next = true, append(p.Next, "pgsqlms join with the same --clients, on each other node: a node has only its own pg_hba.conf")
	}
	p.checkRuleOrder(edited{p.disk(), edits}, false)
	if changed {
		reload := command.Cmd{Path: p.layout.Program("pg_ctl"), Args: []string{"reload", "-D", p.layout.DataDir}, User: &p.layout.User}
		p.add("have PostgreSQL read its configuration again, if it runs", byHand(reload), p.db.Reload)
	}
	if _, stored := p.storedLogin(); (password != "" || !stored) && p.addEdit(p.passwordEdit()) {
		p.checkPassword(ctx, earlier)
	}
	stages := []stage{p.checkAlterSystem}
	if len(clients) > 0 {
		p.warnOfMD5(ctx)
		stages = append(stages, p.warnOfNewMD5)
	}
	return errors.Join(p.run(ctx, stages...), p.prepareHost(ctx, []string{p.layout.DataDir}))
}

// checkPassword tries a password that is about to be stored, unless this run gives it to the role. With a wrong one, a standby
// would stream until the next failover, and no longer.
func (p *planner) checkPassword(ctx context.Context, own pg.Conninfo) {
	primary := p.primary()
	if p.setsPassword && (primary == "" || primary == p.Node) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, connectWait)
	defer cancel()
	conn, err := p.db.ConnectRemote(ctx, p.loginAt(cmp.Or(primary, p.Node), own))
	if err != nil {
		p.refuse("password", "the primary does not accept the one "+p.login.from+": "+console.FirstLine(err), "the password of "+p.login.user,
			"to change it, first run pgsqlms init --password-file FILE on the primary's node")
		return
	}
	conn.Close()
}
