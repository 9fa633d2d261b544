package setup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// A resource from PAF or from pcs resource create is completed by runs of init on each node, in any order, since a run
// changes only its own node's files. A failover may come between any two runs. So a node first only admits the role of
// the nodes, and streams as that role once all others admit it too. The constraints that say that the nodes have joined
// come last. From then on, the resource is like one that init has made.

// complete plans what this node and the CIB lack of a cluster that init has made. It restarts nothing.
func (p *initPlanner) complete(ctx context.Context) error {
	primary := p.Primary()
	if primary == "" || !RunsOn(p.State, p.Resource, p.Node) ||
		primary != p.Node && p.WithStatus(ctx, isNoStreamingStandby) != nil {
		p.Checks.Fail("resource", "", "the cluster has the resource "+p.Resource+" already, and "+p.Node+
			" is neither its primary nor a standby that streams", "a healthy node, whose setup init would complete",
			"pgsqlms status; to add this node: pgsqlms join")
		return nil
	}
	p.compareOptions(ctx, p.CIB.AddressesOf(p.Primitive).IntendedFollowers())
	if p.chooseLogin(p.o.Password, true); !p.ReadPlaces(ctx) {
		return nil
	}
	p.checkPassFile()
	p.checkEnvironment(ctx)
	p.Remember = p.CopyBlocks
	return p.Run(ctx, p.LookAtData, p.checkAlterSystem, p.checkRulesLoad, p.completeFiles,
		func(ctx context.Context) error { return p.finishRole(ctx, primary) }, p.completeResource, p.changeLogin)
}

// completeFiles appends the steps after which this node admits the role, and has the recommended settings.
func (p *initPlanner) completeFiles(ctx context.Context) error {
	have, err := p.currentValues(ctx)
	if err != nil {
		return err
	}
	n := p.needs(p.Primitive.Params, p.Data.Control.Checksums)
	n.scram, n.logFile = len(p.o.Clients) > 0, "" // the log stays where it is now
	on := p.hba().Current()
	on.First, on.InUse = true, true
	edits := p.hba().AccessEdits(on, p.o.Clients)
	wanted := recommendedSettings(have, n)
	if len(wanted) > 0 {
		edits = append(edits, p.SettingsEdit(wanted))
	}
	own, err := p.DB.ConfiguredConninfo(ctx)
	if p.AddEdit(p.passwordEdit()) && own.Value("user") == p.login.user {
		p.checkPassword(ctx, own, p.o.Password != "")
	}
	if len(p.o.Clients) > 0 {
		p.warnOfMD5(ctx)
	}
	before := len(p.Steps)
	for _, e := range edits {
		p.AddEdit(e)
	}
	p.hba().CheckRuleOrder(plan.Edited{Files: p.Disk(), Edits: edits}, false)
	if len(p.Steps) > before {
		p.AddReload()
	}
	if slices.ContainsFunc(wanted, func(s conftext.Setting) bool { return s.Name == hintsSetting }) {
		p.Next = append(p.Next, "pgsqlms restart --pending, once all nodes have "+hintsSetting+
			", which pg_rewind needs; that costs a switchover")
	}
	h := p.Host()
	h.Postmaster = 0 // it is Pacemaker's, and keeps running
	dirs, unread := p.directories()
	return errors.Join(err, unread, h.Prepare(ctx, dirs), h.TakeFromService(ctx))
}

// completeResource appends the changes of the CIB. They wait for the primary's run, so that they are shown once.
func (p *initPlanner) completeResource(context.Context) error {
	if p.Primary() != p.Node {
		return nil
	}
	p.addUpdates(p.CIB.CloneUpdate(p.Primitive, recommendedOperations(), election.ScorePrimary+1))
	p.restoreColocation()
	p.addUpdates(p.CIB.AddressesOf(p.Primitive).Completions()...)
	p.offerOwnAgent()
	return nil
}

// offerOwnAgent names the change of each virtual IP that has the agent IPaddr2, and needs none of its parameters. That
// change restarts the address, so it is left to the administrator.
func (p *initPlanner) offerOwnAgent() {
	for _, name := range p.CIB.AddressesOf(p.Primitive).Replaceable() {
		p.Next = append(p.Next, "so that "+name+" resets the connections of a lost primary, give it the agent "+
			crm.AddressType+" once all nodes have that; the address is restarted: "+shell.Line("cibadmin", "--modify",
			"--xml-text", `<primitive id="`+name+`" type="`+crm.AddressType+`"/>`))
	}
}

// restoreColocation refuses while the address runs on another node than the primary. With the colocation, its
// stickiness would count for that node's promotion, and Pacemaker could move the primary instead of the address.
func (p *initPlanner) restoreColocation() {
	u := p.CIB.AddressesOf(p.Primitive).ColocationUpdate()
	if len(u.Lacks) == 0 {
		return
	}
	for _, n := range p.State.Nodes {
		if n.Online && n.Name != p.Primary() && !p.State.IsStopped(u.Resource, n.Name) {
			p.Checks.Fail("virtual IP", "", u.Resource+" lacks "+u.Lacks[0]+", and runs on "+n.Name,
				"it to be stopped or with the primary, or else that constraint could move the primary",
				"pcs resource disable "+shell.Word(u.Resource)+"; run this again; then pcs resource enable "+
					shell.Word(u.Resource))
			return
		}
	}
	p.addUpdates(u)
}

func (p *Planner) addUpdates(all ...crm.Update) {
	for _, u := range all {
		if len(u.Lacks) > 0 {
			p.AddChange("give "+u.Resource+", which keeps running, "+strings.Join(u.Lacks, "; "), u.Change)
		}
	}
}

// changeLogin appends the steps after which this node streams as the role, if all other nodes admit that. The last node
// to do so also writes the constraints.
func (p *initPlanner) changeLogin(ctx context.Context) error {
	nodes := p.CIB.DatabaseNodes(p.Resource)
	if p.warnOfKeptOff(nodes) {
		return nil
	}
	own, err := p.DB.ConfiguredConninfo(ctx)
	if err != nil {
		return err
	}
	var closed, unchanged []string
	for _, node := range slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return node == p.Node }) {
		if user, err := p.userOf(ctx, node, own); err != nil {
			closed = append(closed, node)
			p.Checks.Pass("replication", "", node+" does not admit "+p.login.user+" yet: "+console.FirstLine(err))
		} else if user != p.login.user {
			unchanged = append(unchanged, node)
		}
	}
	if len(closed) > 0 {
		p.Next = append(p.Next, fmt.Sprintf("pgsqlms init, on %s, and then again here: %s streams as %s only when "+
			"all nodes admit that role; if they have run it, add --verbose here", console.And(closed), p.Node,
			p.login.user))
		return nil
	}
	if own.Value("user") != p.login.user || p.blockConninfo() == "" {
		p.addConninfo(own)
	}
	if len(unchanged) > 0 {
		p.Next = append(p.Next, "pgsqlms init, again on "+console.And(unchanged))
		return nil
	}
	if !p.CIB.HasID(crm.JoinedID(p.Primitive.Clone, p.Node)) {
		p.AddChange("let Pacemaker run PostgreSQL on "+console.And(nodes)+", and on a new node only after its join",
			crm.JoinAll(p.Primitive.Clone, nodes))
		p.Next = append(p.Next, "pgsqlms check, on every node")
	}
	return nil
}

// warnOfKeptOff reports whether a node that may have data is kept from running. Left out of the constraints, it would
// count as a node without data: it would never start again, and an election that needs its vote would not get it.
func (p *initPlanner) warnOfKeptOff(nodes []string) (found bool) {
	for _, node := range nodes {
		if why := p.CIB.KeptOffBy(p.State, p.Primitive, node); why != "" {
			found = true
			p.Checks.Warn("resource", node, "init cannot finish while PostgreSQL is kept off "+node+" ("+why+")",
				"a node that runs PostgreSQL, or is declared to have no data",
				"if "+node+" has data, let PostgreSQL run there, and run pgsqlms init there; if it has none: "+
					diagnosis.KeepOff(p.Primitive, node))
			p.Next = append(p.Next,
				"pgsqlms init, again here, once "+node+" runs PostgreSQL or is declared to have no data")
		}
	}
	return found
}

// userOf logs in to another node as a standby and pg_rewind would, and returns the user in its primary_conninfo.
func (p *initPlanner) userOf(ctx context.Context, node string, own pg.Conninfo) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, connectWait)
	defer cancel()
	at := p.loginAt(node, own)
	if _, err := p.DB.TryReplication(ctx, at); err != nil {
		return "", err
	}
	conn, err := p.DB.ConnectRemote(ctx, at)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	text, err := conn.CurrentSetting(ctx, ConninfoSetting)
	values, _ := libpq.Parse(text) // a line that cannot be read is not the one that init writes
	return values["user"], err
}

// addConninfo appends the steps that put the list of nodes and the role into effect.
func (p *initPlanner) addConninfo(own pg.Conninfo) {
	p.AddEdit(p.SettingsEdit([]conftext.Setting{p.conninfo("", own)}))
	if auto, _ := p.Read(p.ResetEdit()); conftext.Sets(auto, ConninfoSetting) {
		const reset = "ALTER SYSTEM RESET " + ConninfoSetting // the agent changes that file too, so no edit
		p.Add("remove what ALTER SYSTEM has set for "+ConninfoSetting, p.SQLByHand(reset),
			func(ctx context.Context) error {
				return p.WithConn(ctx, func(conn *query.Conn) error { _, err := conn.Query(ctx, reset); return err })
			})
	}
	p.AddReload()
	if p.Layout.Major < pg.ReloadsConninfoMajor {
		p.Next = append(p.Next,
			"pgsqlms restart --pending: PostgreSQL 12 takes another primary_conninfo only at a start")
	}
}
