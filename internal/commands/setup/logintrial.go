package setup

import (
	"cmp"
	"context"
	"fmt"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/text/shell"
)

// clientDatabase is a database that the rules for the nodes do not name, so that a login to it goes by the rules for
// the clients.
const clientDatabase = "template1"

// addLoginTrial appends the step that logs in over TCP. It repeats the attempt, since a reload takes effect a moment
// later.
func (p *initPlanner) addLoginTrial() {
	l := p.Layout
	p.Steps = append(p.Steps, plan.Step{
		Text: "log in over TCP with the role and password that the standbys use", Timeout: 2 * connectWait,
		ByHand: shell.As(l.User.Name, l.Program("psql"), "-w", "-h", p.Node, "-p", l.PortText(), "-U",
			query.ReplicationRole, "-d", conninfo.Database, "-c", "SELECT"),
		Until: func(ctx context.Context) (missing, fatal error) { return p.tryLogins(ctx), nil },
	})
}

// tryLogins logs in with this node's primary_conninfo, and as a client if this node is among the clients. These are SQL
// connections, because a rule rejects replication from this node. If the rules do not admit this node itself,
// PostgreSQL only has to answer.
func (p *initPlanner) tryLogins(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, connectWait)
	defer cancel()
	own, err := p.DB.ConfiguredConninfo(ctx)
	if err != nil {
		return err
	}
	role := cmp.Or(own.Value("user"), p.Layout.User.Name)
	rules, err := p.hba().RulesIn(p.Disk())
	if err != nil {
		return err
	}
	from := p.network.SourcesFor(ctx, p.Node)
	at := p.withStoredPassword(own).At(p.Node)
	err = p.logIn(ctx, at, conninfo.Database)
	switch {
	case query.IsTransient(err):
		return fmt.Errorf("%w; expected PostgreSQL to accept connections there: check listen_addresses, a pending "+
			"restart and the firewall", err)
	case err != nil && p.hba().Admits(rules, from, conninfo.Database, role):
		return fmt.Errorf("%w; expected %s to log in: check that role, and its password in %s", err, role, p.PassFile())
	case !p.hba().Admits(rules, from, clientDatabase, role):
		return nil
	}
	if err := p.logIn(ctx, at, clientDatabase); query.IsAuth(err) { // other errors concern the database
		return fmt.Errorf(
			"%w; expected the rule for the clients in %s to be in effect: PostgreSQL's log says why it is not", err,
			p.Layout.HBAFile)
	}
	return nil
}

// withStoredPassword adds the role's password to a primary_conninfo that leaves it to .pgpass. That file needs no line
// for this node itself, nor for clientDatabase.
func (p *initPlanner) withStoredPassword(own pg.Conninfo) pg.Conninfo {
	if own.Value("user") != p.login.user || own.Value("password") != "" || own.Value("passfile") != "" {
		return own
	}
	return own.WithPassword(p.login.password)
}

func (p *initPlanner) logIn(ctx context.Context, at pg.Conninfo, database string) error {
	conn, err := p.DB.InDatabase(database).ConnectRemote(ctx, at)
	if err == nil {
		conn.Close()
	}
	return err
}
