package pgbouncer

import (
	"context"
	"crypto/tls"
	"errors"
	"slices"
	"strings"

	"pgsqlms/internal/pg/query"
)

// The reasons why a pool cannot be paused.
var (
	ErrPaused     = errors.New("it is paused already")
	ErrNoDatabase = errors.New("PgBouncer lists no such database")
	ErrNoAdmin    = errors.New("the user is not among admin_users")
	ErrSharedPort = errors.New("so_reuseport is on, so each connection to this port may reach another process")
	ErrBalanced   = errors.New("connections to this address reach more than one process")
)

// settings are the relevant settings of PgBouncer. Those that it did not show are zero.
type settings struct {
	admins    []string
	sharePort bool   // so_reuseport
	authQuery bool   // a login may need a connection to PostgreSQL
	socketDir string // empty without a Unix socket
	port      string
}

// Check returns why the pool cannot be paused; nil if no reason is known.
func (p *Pool) Check(ctx context.Context) error {
	s, err := connect(ctx, p.config)
	if err != nil {
		return err
	}
	defer s.close()
	if err := p.readSettings(ctx, s); err != nil {
		return err
	}
	state, err := p.state(ctx, s)
	switch {
	case err != nil:
		return err
	case state.databasePaused || state.allPaused:
		return ErrPaused
	case p.database != "" && !state.listed: // with an entry "*", PAUSE would take any name
		return ErrNoDatabase
	case p.settings.admins != nil && p.User() != ownUser && !slices.Contains(p.settings.admins, p.User()):
		return ErrNoAdmin
	}
	return p.checkSingleProcess(ctx, s)
}

// SharesPort reports whether Check has found a process that may be one of several on its port.
func (p *Pool) SharesPort() bool { return p.settings.sharePort }

func (p *Pool) readSettings(ctx context.Context, s *session) error {
	table, err := s.ask(ctx, "SHOW CONFIG")
	if err != nil {
		return query.ServerError(err)
	}
	values := map[string]string{}
	for _, row := range table {
		values[row["key"]] = row["value"]
	}
	p.settings = settings{
		sharePort: values["so_reuseport"] == "1", authQuery: values["auth_user"] != "",
		socketDir: values["unix_socket_dir"], port: values["listen_port"],
	}
	if list, shown := values["admin_users"]; shown {
		p.settings.admins = append([]string{}, strings.Fields(strings.ReplaceAll(list, ",", " "))...)
	}
	return nil
}

// state is the pause state that the console shows.
type state struct {
	listed         bool // SHOW DATABASES lists the pool's database
	databasePaused bool
	allPaused      bool // or suspended
	allKnown       bool // false before 1.19, which does not show allPaused
}

func (p *Pool) state(ctx context.Context, s *session) (found state, err error) {
	databases, err := s.ask(ctx, "SHOW DATABASES")
	if err != nil {
		return found, query.ServerError(err)
	}
	for _, d := range databases {
		if d["name"] == p.database {
			found.listed, found.databasePaused = true, d["paused"] == "1"
		}
	}
	modes, err := s.ask(ctx, "SHOW STATE")
	if err != nil && refusal(err) == nil {
		return found, err
	}
	found.allKnown = len(modes) > 0
	found.allPaused = slices.ContainsFunc(modes, func(m map[string]string) bool {
		return m["key"] != "active" && m["value"] == "yes"
	})
	return found, nil
}

// otherLogins is the number of further connections that test where the address leads. A round-robin load balancer is
// found by the first.
const otherLogins = 4

// checkSingleProcess returns an error if another connection may reach a different process than s did. A pause applies
// to one process only.
func (p *Pool) checkSingleProcess(ctx context.Context, s *session) error {
	if p.overSocket() {
		return nil
	}
	if p.settings.sharePort {
		return ErrSharedPort
	}
	first, err := consoleClients(ctx, s)
	if err != nil || len(first) == 0 {
		return err
	}
	config := p.config.Copy()
	if _, encrypted := s.conn.Conn().(*tls.Conn); !encrypted { // a refused attempt with TLS would take every other turn
		config.TLSConfig, config.Fallbacks = nil, nil
	}
	for range otherLogins {
		other, err := connect(ctx, config)
		if err != nil {
			return err
		}
		seen, err := consoleClients(ctx, other)
		other.close()
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(first, func(c client) bool { return slices.Contains(seen, c) }) {
			// the same process would list s at least
			return ErrBalanced
		}
	}
	return nil
}

// client identifies a connection, distinct from those of other processes.
type client struct{ address, port, since, memory string }

// consoleClients returns the admin console connections of the process that s has reached.
func consoleClients(ctx context.Context, s *session) (found []client, err error) {
	table, err := s.ask(ctx, "SHOW CLIENTS")
	for _, row := range table {
		if row["database"] == console {
			found = append(found, client{row["addr"], row["port"], row["connect_time"], row["ptr"]})
		}
	}
	return found, query.ServerError(err)
}
