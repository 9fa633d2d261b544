package settings

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/sys/runner"
)

// untilRecovery is the whole configuration of a postmaster that only reads pg_hba.conf. It does so after it has made a
// socket (PostmasterMain in postmaster.c). Its startup process then ends with noWALMessage.
//
// The view pg_hba_file_rules would not do. It needs a running server, and reads only the real file, in which an error
// would fail the next start.
const untilRecovery = `listen_addresses = ''
unix_socket_directories = 'global'
shared_buffers = 1MB
max_connections = 10
huge_pages = off
dynamic_shared_memory_type = mmap
lc_messages = 'C'
log_line_prefix = ''
`

const noWALMessage = `required WAL directory "pg_wal" does not exist`

// parse has PostgreSQL read the whole candidate, since a reload ignores a file with any error. After a failure it tries
// the block alone, because a message about another line may quote a password.
func (e accessEdit) parse(ctx context.Context, place trialPlace, candidate string) error {
	return e.withParser(ctx, place, func(dir string, read parser) error {
		said, err := read("hba_file=" + candidate)
		if err != nil || strings.Contains(said, noWALMessage) {
			return err
		}
		block := filepath.Join(dir, "global", "rules")
		text := strings.Join(e.rules, "\n") + "\nlocal all all reject\n" // a file without a rule is an error
		if err := runner.AsUser(e.User, func() error { return os.WriteFile(block, []byte(text), 0o600) }); err != nil {
			return err
		}
		switch said, err := read("hba_file=" + block); {
		case err != nil:
			return err
		case !strings.Contains(said, noWALMessage):
			return errors.New("PostgreSQL does not accept the rules: " + firstComplaint(said))
		}
		return fmt.Errorf("%s has an error outside the block %q: %s", e.path, conftext.Managed, ShowRuleErrors)
	})
}

// parser runs a postmaster with untilRecovery and further settings, and returns its messages.
type parser func(settings ...string) (string, error)

// withParser calls use with that postmaster's directory.
func (e accessEdit) withParser(ctx context.Context, place trialPlace, use func(dir string, read parser) error) error {
	options, err := e.optionsOfRules(ctx)
	if err != nil {
		return err
	}
	return withTrialDir(e.Config, place, untilRecovery, func(dir string) error {
		if err := runner.AsUser(e.User, func() error { return os.Remove(filepath.Join(dir, "pg_wal")) }); err != nil {
			return err
		}
		return use(dir, func(settings ...string) (string, error) {
			args := append([]string{"-D", dir, "-c", "config_file=" + filepath.Join(dir, autoConfName)}, options...)
			for _, setting := range settings {
				args = append(args, "-c", setting)
			}
			out, err := runner.Run(ctx, runner.Cmd{
				Path: e.Program("postgres"), Args: args, User: &e.User, Inherited: e.ServerEnvironment(),
			})
			if err != nil {
				return "", fmt.Errorf("trial start: %w", err)
			}
			return out.Stderr, nil
		})
	})
}

// oauthMajor is the first version with the method oauth.
const oauthMajor = 18

// optionsOfRules returns the instance's settings without which PostgreSQL takes a valid rule for an error
// (check_oauth_validator in auth-oauth.c).
func (e accessEdit) optionsOfRules(ctx context.Context) ([]string, error) {
	const name = "oauth_validator_libraries"
	db := pg.New(e.Config)
	if major, err := db.Version(); err != nil || major < oauthMajor {
		return nil, err
	}
	value, err := db.Setting(ctx, name)
	return []string{"-c", name + "=" + value}, err
}

// firstComplaint returns a trial's first message about a line of the file, or why it has ended. The trial runs without
// TLS.
func firstComplaint(output string) string {
	var last string
	for line := range strings.Lines(output) {
		switch level, text, _ := strings.Cut(strings.TrimSpace(line), ":  "); {
		case level == "LOG":
			last = text
		case level == "CONTEXT" && !strings.HasPrefix(last, "hostssl record cannot match"):
			return last
		case level == "FATAL":
			return text
		}
	}
	return runner.FirstLine(output)
}

// checkLogins refuses a candidate that may lock out the agent or another node.
func (e accessEdit) checkLogins(ctx context.Context, nodes Nodes, candidate string) error {
	db := pg.New(e.Config)
	values, err := db.Settings(ctx, "ssl", "primary_conninfo")
	if err != nil {
		return err
	}
	upstream, upstreamErr := db.ReadConninfo(ctx, values["primary_conninfo"])
	major, versionErr := db.Version()
	before, beforeErr := conftext.Load(e.disk, conftext.Roots{HBA: e.path, Major: major})
	after, afterErr := conftext.Load(e.disk, conftext.Roots{HBA: candidate, Major: major})
	nodeNames, namesErr := nodes()
	own, ownErr := names.OwnNetworks()
	if err := cmp.Or(upstreamErr, versionErr, beforeErr, afterErr, namesErr, ownErr); err != nil {
		return err
	}
	g := loginGuard{before: before.Rules, after: after.Rules, ssl: values["ssl"] == "on"}
	l := conftext.Login{Role: e.Role(), Database: conninfo.Database, TLS: g.ssl, Server: own}
	if g.agent = []conftext.Login{l}; !filepath.IsAbs(e.Host) {
		g.agent = loginsFrom(ctx, l, e.Host)
	}
	l.Role = cmp.Or(upstream.Value("user"), e.Runner().Name)
	l.TLS = g.ssl && upstream.Value("sslmode") != "disable"
	g.nodes = loginsFrom(ctx, l, nodeNames...)
	return g.check()
}

// loginsFrom returns a login for each address of the hosts. A host whose name does not resolve may have any address.
func loginsFrom(ctx context.Context, l conftext.Login, hosts ...string) (all []conftext.Login) {
	ctx, cancel := halfOf(ctx)
	defer cancel()
	for _, l.Host = range hosts {
		addresses, err := remote.LookupHost(ctx, l.Host)
		if err != nil {
			addresses = []netip.Addr{{}}
		}
		for _, l.Address = range addresses {
			all = append(all, l)
		}
	}
	return all
}

// loginGuard judges a change of pg_hba.conf by the logins that the cluster needs.
type loginGuard struct {
	before, after []conftext.Entry
	agent, nodes  []conftext.Login // to the database postgres; the nodes also replicate
	ssl           bool
}

func (g loginGuard) check() error {
	var errs []error
	for _, l := range g.agent {
		errs = append(errs, g.keeps(l, "the agent"))
	}
	for _, l := range g.nodes {
		standby := l
		standby.Database = conftext.Replication
		if !l.IsFromServer() && !l.Address.IsLoopback() {
			errs = append(errs, g.keeps(standby, "replication from "+l.Host),
				g.keeps(l, "pg_rewind and pgsqlms on "+l.Host))
		} else if r, found := standby.AdmittedBy(g.before, g.after); found {
			errs = append(errs, fmt.Errorf("the rule %q would let %s replicate from itself", r.Brief(), l.Host))
		}
	}
	for _, e := range g.after {
		if !slices.ContainsFunc(g.before, func(old conftext.Entry) bool { return old.Text == e.Text }) {
			errs = append(errs, g.checkNew(e.Rule))
		}
	}
	return cmp.Or(append(errs, g.checkFile())...)
}

// checkFile refuses a file that locks the cluster out with or without the change. PostgreSQL may not have loaded it
// yet, as when a template has overwritten it. The nodes may replicate from other addresses than their names have, so
// any rule for their role counts.
func (g loginGuard) checkFile() error {
	fromOthers := slices.DeleteFunc(slices.Clone(g.after), func(e conftext.Entry) bool {
		network, _ := e.Network()
		return network.Addr().IsLoopback()
	})
	replicates := func(l conftext.Login) bool {
		l.Database, l.Address = conftext.Replication, netip.Addr{}
		return l.MayPass(fromOthers)
	}
	switch {
	case !slices.ContainsFunc(g.agent, func(l conftext.Login) bool { return l.MayPass(g.after) }):
		return errors.New("pg_hba.conf has no rule that admits the agent, so a reload would lock it out")
	case len(g.nodes) > 1 && !slices.ContainsFunc(g.nodes, replicates):
		return errors.New("pg_hba.conf has no rule that admits the standbys, so a reload would lock them out")
	}
	return nil
}

// keeps returns an error if the change may lock a login out.
func (g loginGuard) keeps(l conftext.Login, who string) error {
	switch r, found := l.LockedOutBy(g.before, g.after); {
	case !found:
		return nil
	case r.Text == "":
		return fmt.Errorf("no rule would admit %s, with the role %q", who, l.Role)
	default:
		return fmt.Errorf("the rule %q may lock out %s, with the role %q", r.Brief(), who, l.Role)
	}
}

// checkNew refuses a rule that cannot match. It also refuses one that rejects all replication by the nodes' role, even
// below their own rules: a second site uses that role too.
func (g loginGuard) checkNew(r conftext.Rule) error {
	network, isNetwork := r.Network()
	everywhere := r.Address == "all" || isNetwork && network.Bits() == 0
	switch {
	case r.Type == "hostssl" && !g.ssl:
		return fmt.Errorf("the rule %q cannot match, because the setting ssl is off", r.Brief())
	case everywhere && r.Type != "hostnossl" && r.Rejects() && r.ForReplication() &&
		slices.ContainsFunc(g.nodes, func(l conftext.Login) bool { return r.MayName(l.Role) }):
		return fmt.Errorf("the rule %q may lock out replication from a new node or another site", r.Brief())
	}
	return nil
}
