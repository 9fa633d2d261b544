package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"syscall"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/volumes"
	"pgsqlms/internal/text/console"
)

// source is what a joining node knows of the primary.
type source struct {
	node        string
	sql, at     pg.Conninfo // how to connect to it for SQL, and for replication
	report      query.Report
	settings    Values
	conninfo    pg.Conninfo // its own primary_conninfo
	address     string      // the host in that, if it moves with the primary
	config      sourceConfig
	directories []string // that its configuration includes
	tablespaces []string
	trial       newdata.Trial
}

const checkPrimary = "primary"

// askPrimary connects to the primary, and asks for all that the join needs.
func (p *joinPlanner) askPrimary(ctx context.Context) error {
	s := &p.source
	if s.node = p.Primary(); s.node == "" || s.node == p.Node {
		p.Checks.Fail(checkPrimary, "", "no other node is the only primary", "a primary to clone",
			"pgsqlms status, on a node that has joined")
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, connectWait)
	defer cancel()
	conn, err := p.connectToPrimary(ctx)
	if p.Refused() {
		return nil
	}
	if err == nil {
		defer conn.Close()
		err = p.readSource(ctx, conn)
	}
	if err != nil {
		p.Checks.Fail(checkPrimary, "", fmt.Sprintf("%s cannot be asked as %s: %s", s.node, p.login.user,
			console.FirstLine(err)), "an answer", p.connectionToDo(err))
		return nil
	}
	if major := datadir.Major(s.report.Version); major != p.Layout.Major {
		p.Checks.Fail(checkPrimary, "", fmt.Sprintf("%s runs PostgreSQL %d, and %s has %d", s.node, major,
			p.Layout.BinDir, p.Layout.Major), "the same major version",
			"install that version here")
	}
	if dir := s.settings["data_directory"]; filepath.Clean(dir) != filepath.Clean(p.Layout.DataDir) {
		p.Checks.Fail(checkPrimary, "", s.node+" has its data in "+dir,
			p.Layout.DataDir+" as on this node, since its configuration is copied", "add this node by hand")
	}
	p.Layout.ConfigFile, p.Layout.HBAFile, p.ssl = s.settings["config_file"], s.settings["hba_file"], s.settings["ssl"]
	p.checkPaths()
	p.checkReplication(ctx)
	return nil
}

// checkReplication checks that this node can replicate as the role that the other nodes use. In a cluster that was set
// up by hand, that need not be the role that has read the configuration.
func (p *joinPlanner) checkReplication(ctx context.Context) {
	s := &p.source
	theirs := login{user: cmp.Or(s.conninfo.Value("user"), p.Layout.User.Name), password: s.conninfo.Value("password")}
	if theirs.user != p.login.user {
		p.login = theirs
	}
	s.at = p.loginAt(s.node, pg.Conninfo{})
	if p.ssl == "on" && !s.conninfo.AvoidsTLS() { // the primary's agent requires it only of nodes that run
		s.at, s.sql = s.at.RequiringTLS(), s.sql.RequiringTLS()
	}
	if err := p.DB.TryBackup(ctx, s.at); err != nil {
		p.Checks.Fail(checkPrimary, "", fmt.Sprintf("%s does not let %s replicate: %s", s.node, p.login.user,
			console.FirstLine(err)), "two connections and a slot",
			"check pg_hba.conf, max_wal_senders and max_replication_slots there, and at that role's password in "+
				p.PassFile()+" here")
	}
}

// connectToPrimary chooses the login, and connects. If the primary rejects a stored password, it tries the derived one.
func (p *joinPlanner) connectToPrimary(ctx context.Context) (*query.Conn, error) {
	connect := func() (*query.Conn, error) {
		p.source.sql = p.loginAt(p.source.node, pg.Conninfo{})
		return p.DB.ConnectRemote(ctx, p.source.sql)
	}
	if !p.usesOwnRole() {
		p.login = login{user: cmp.Or(p.o.User, p.Layout.User.Name), password: p.o.Password}
		return connect()
	}
	if p.chooseLogin(p.o.Password, true); p.Refused() {
		return nil, errors.New("no password")
	}
	conn, err := connect()
	if derived, missing := p.derivedLogin(); query.IsAuth(err) && missing == nil && p.o.Password == "" &&
		derived.password != p.login.password {
		p.login = derived
		return connect()
	}
	return conn, err
}

// usesOwnRole reports whether the nodes replicate as the role that init creates.
func (p *joinPlanner) usesOwnRole() bool {
	return p.CIB.NeedsJoin(p.Primitive)
}

func (p *joinPlanner) readSource(ctx context.Context, conn *query.Conn) (err error) {
	s := &p.source
	if s.report, err = conn.Report(ctx); err != nil {
		return err
	}
	if s.report.InRecovery {
		return errors.New("it is a standby")
	}
	s.settings = Values{}
	for _, name := range slices.Concat(rootSettings, tlsFileSettings,
		[]string{listenSetting, "ssl", ConninfoSetting}) {
		if s.settings[name], err = conn.CurrentSetting(ctx, name); err != nil {
			return err
		}
	}
	if s.conninfo, err = p.DB.Libpq().Read(ctx, s.settings[ConninfoSetting], p.Layout.Major); err != nil {
		return fmt.Errorf("its %s cannot be read here: %w", ConninfoSetting, err)
	}
	s.address = p.addressIn(ctx, s.conninfo)
	if s.tablespaces, err = conn.Tablespaces(ctx); err != nil {
		return err
	}
	dataDir := s.settings["data_directory"]
	s.config, err = readSourceConfig(ctx, conn, rootsOf(s.settings))
	if query.IsNoPrivilege(err) && volumes.IsBelow(s.settings["config_file"], dataDir) &&
		volumes.IsBelow(s.settings["hba_file"], dataDir) {
		s.config.unread, err = err, nil
	}
	return err
}

// connectionToDo returns the remedy for a primary that cannot be asked.
func (p *joinPlanner) connectionToDo(err error) string {
	node := p.source.node
	switch {
	case query.IsNoPrivilege(err) && p.usesOwnRole():
		return "if that names a file, let " + p.Layout.User.Name + " read it on " + node +
			"; otherwise give the role the rights that pgsqlms init has granted"
	case query.IsNoPrivilege(err):
		return "add --user with a superuser, who may read the configuration files"
	case query.IsAuth(err) && p.usesOwnRole():
		return "pgsqlms init, on " + node +
			", which completes the role and pg_hba.conf there; if that had --password-file, add the same here"
	case query.IsAuth(err):
		return "add --user and --password-file for a superuser that pg_hba.conf on " + node +
			" lets connect to the database postgres"
	case query.IsRefused(err), query.IsTimeout(err), errors.Is(err, syscall.EHOSTUNREACH):
		return "open port " + p.Layout.PortText() + " in the firewall of every node"
	}
	return "pgsqlms status, on " + node
}
