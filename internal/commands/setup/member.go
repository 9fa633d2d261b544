package setup

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
)

// Refresh appends the steps that bring the blocks of a node that has joined up to date with the cluster's nodes, and
// with the given password and clients. setsPassword means that the plan can give the role that password, as that of
// init can.
func (p *Planner) Refresh(ctx context.Context, password string, clients []netip.Prefix, setsPassword bool) error {
	if !p.ReadPlaces(ctx) {
		return nil
	}
	p.Checks.Pass(checkInstance, "", p.Node+" has joined "+p.Resource+" with the data in "+p.Layout.DataDir)
	if !p.CIB.NeedsJoin(p.Primitive) { // the administrator has written the files
		if password != "" || len(clients) > 0 {
			p.Ignore("files", "this node was set up by hand, so --clients and --password-file change nothing",
				"a new node", "edit pg_hba.conf and .pgpass")
		}
		return p.Host().MendUnits(ctx)
	}
	p.chooseLogin(password, true)
	earlier, err := p.refreshBlocks(ctx, clients)
	if err != nil || p.Refused() {
		return err
	}
	if _, stored := p.storedLogin(); (password != "" || !stored) && p.AddEdit(p.passwordEdit()) {
		p.checkPassword(ctx, earlier, setsPassword)
	}
	stages := []plan.Stage{p.checkAlterSystem}
	if len(clients) > 0 {
		p.warnOfMD5(ctx)
		stages = append(stages, p.checkRulesLoad, p.warnOfNewMD5)
	}
	return errors.Join(p.Run(ctx, stages...), p.Host().Prepare(ctx, []string{p.Layout.DataDir}))
}

// refreshBlocks appends the steps that restore and update the blocks. It returns the node's primary_conninfo.
func (p *Planner) refreshBlocks(ctx context.Context, clients []netip.Prefix) (pg.Conninfo, error) {
	p.Remember = p.CopyBlocks
	last, before := p.LastBlocks(), len(p.Steps)
	restored, err := p.lostSettings(ctx, last)
	if err != nil || p.Refused() {
		return pg.Conninfo{}, err
	}
	own, err := p.DB.ConfiguredConninfo(ctx)
	if text := conftext.ValueIn(restored, ConninfoSetting); text != "" {
		own, err = p.DB.UsableConninfo(ctx, text)
	}
	if err != nil {
		p.Checks.Fail(checkInstance, "", console.FirstLine(err), "a valid "+ConninfoSetting,
			"correct it in "+p.Layout.ConfigFile)
	}
	if len(restored) > 0 && p.AddEdit(p.restoreEdit(restored)) {
		p.WarnOfLoss(p.Layout.ConfigFile, last.Settings)
		p.Next = append(p.Next, "pgsqlms restart --pending, if PostgreSQL was started without the block")
	}
	p.AddEdit(p.hostsEdit(restored...))
	p.refreshListening(ctx, restored, clients)
	on := p.hba().Current()
	on.Lost, on.Last = p.hba().LostRules(on.Text, last.RulesCopy), last.RulesCopy
	edits := p.hba().AccessEdits(on, clients)
	p.AddEdit(edits[0])
	if len(edits) > 1 && p.AddEdit(edits[1]) && len(clients) > 0 {
		p.Next = append(p.Next,
			"pgsqlms join with the same --clients, on each other node: a node has only its own pg_hba.conf")
	}
	p.hba().CheckRuleOrder(plan.Edited{Files: p.Disk(), Edits: edits}, false)
	if len(p.Steps) > before {
		p.AddReload()
	}
	return own, nil
}

func (p *Planner) AddReload() {
	reload := runner.Cmd{
		Path: p.Layout.Program("pg_ctl"), Args: []string{"reload", "-D", p.Layout.DataDir}, User: &p.Layout.User,
	}
	p.Add("have PostgreSQL read its configuration again, if it runs", plan.ByHand(reload),
		func(ctx context.Context) error {
			if processes, err := p.DB.Processes(); err != nil || processes.Postmaster == 0 {
				return err
			}
			return p.DB.Reload(ctx)
		})
}

// checkPassword tries a password that is about to be stored, unless this run gives it to the role. With a wrong one, a
// standby would stream until the next failover, and no longer.
func (p *Planner) checkPassword(ctx context.Context, own pg.Conninfo, setsPassword bool) {
	primary := p.Primary()
	if setsPassword && (primary == "" || primary == p.Node) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, connectWait)
	defer cancel()
	conn, err := p.DB.ConnectRemote(ctx, p.loginAt(cmp.Or(primary, p.Node), own))
	if err != nil {
		p.Checks.Fail("password", "", "the primary does not accept the one "+p.login.from+": "+console.FirstLine(err),
			"the password of "+p.login.user,
			"to change it, first run pgsqlms init --password-file FILE on the primary's node")
		return
	}
	conn.Close()
}

// checkRulesLoad refuses a change of the clients' networks that the reload would ignore.
func (p *Planner) checkRulesLoad(ctx context.Context) error {
	var rules []settings.Rule
	_ = p.WithConn(ctx, func(conn *query.Conn) (err error) { // a server that is down does not start with such a file
		rules, err = settings.ReadRules(ctx, conn)
		return err
	})
	if slices.ContainsFunc(rules, settings.Rule.SpoilsFile) {
		p.Checks.Fail("access", "", p.Layout.HBAFile+" has an error, so a reload keeps the former rules",
			"a file that PostgreSQL loads", "correct the file: "+settings.ShowRuleErrors)
	}
	return nil
}
