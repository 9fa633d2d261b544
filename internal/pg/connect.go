package pg

import (
	"cmp"
	"context"
	"crypto/tls"
	"maps"
	"net"
	"path/filepath"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/pg/query"
)

// templateDatabase is the fallback database, which every cluster has.
const templateDatabase = "template1"

// Connect opens a connection to database postgres as the system user, whose credentials the server's peer
// authentication sees. Nothing in this process's environment has an effect on it (PG* variables, service and password
// files), and neither have the defaults of the server, the role or the database; see conninfo.Session.
//
// The process that answers on a Unix socket must belong to the system user and be the postmaster of this data
// directory, and over TCP be one of its processes; see IsOtherInstance. If Host and Port lead elsewhere, Connect tries
// the addresses in postmaster.pid; see ActualAddress. Classify the error with IsStartingUp, IsTooManyConnections,
// IsRefused, IsTimeout, IsAuth.
func (i *Instance) Connect(ctx context.Context) (*query.Conn, error) {
	return i.connect(ctx, nil)
}

func (i *Instance) connect(ctx context.Context, more map[string]string) (*query.Conn, error) {
	c, err := i.connectTo(ctx, more)
	if err == nil || wasReached(err) {
		return c, err
	}
	return i.connectActualAddress(ctx, more, err)
}

// connectTo connects to the configured address only.
func (i *Instance) connectTo(ctx context.Context, more map[string]string) (*query.Conn, error) {
	config, err := i.connConfig()
	if err != nil {
		return nil, err
	}
	maps.Copy(config.RuntimeParams, more)
	conn, err := i.open(ctx, config)
	if query.SQLState(err) == query.CodeNoDatabase && i.cfg.Database == "" { // dropped, or renamed
		config.Database = templateDatabase
		conn, err = i.open(ctx, config)
	}
	if err != nil {
		return nil, &query.ConnectError{Address: i.address(), Err: err}
	}
	c := &query.Conn{PgConn: conn}
	if !i.overSocket() {
		if err := i.checkBackend(int(conn.PID())); err != nil {
			c.Close()
			return nil, &query.ConnectError{Address: i.address(), Err: err}
		}
	}
	return c, nil
}

// open gets into a primary whose connection slots are all taken, since only its agent can list the standby that its
// commits wait for. A standby gets no such session: its promotion ends every walsender.
func (i *Instance) open(ctx context.Context, config *pgconn.Config) (*pgconn.PgConn, error) {
	conn, err := conninfo.Open(ctx, config)
	if query.IsTooManyConnections(err) && config.RuntimeParams["replication"] == "" {
		if standby, unknown := i.StandbySignal(); unknown == nil && !standby {
			return conninfo.OpenInWALSender(ctx, config, err)
		}
	}
	return conn, err
}

// connConfig builds the complete pgconn configuration for the local server.
func (i *Instance) connConfig() (*pgconn.Config, error) {
	config, err := libpq.EmptyConfig()
	if err != nil {
		return nil, err
	}
	config.Host, config.Port = i.cfg.Host, uint16(i.cfg.Port)
	config.Database, config.User = cmp.Or(i.cfg.Database, conninfo.Database), i.cfg.Role()
	major, _ := i.Version() // if it is unknown, conninfo.Open asks the server
	config.RuntimeParams = conninfo.Session{Major: major, Superuser: true}.Settings()
	config.Fallbacks = nil
	config.MaxProtocolMessageBodyLen = conninfo.MaxMessage
	if config.Password, err = i.Libpq().LocalPassword(i.cfg.Host, i.cfg.Port, config.User); err != nil {
		return nil, err
	}
	if i.overSocket() {
		config.TLSConfig, config.DialFunc = nil, i.dialSocket
	} else {
		preferTLS(config)
	}
	return config, nil
}

// preferTLS sets up libpq's default, sslmode=prefer: TLS without certificate verification if the server offers it, else
// no encryption.
func preferTLS(config *pgconn.Config) {
	config.DialFunc, config.LookupFunc = dialLocal, lookUpLocal
	config.TLSConfig = &tls.Config{InsecureSkipVerify: true, ServerName: config.Host} //nolint:gosec // sslmode=prefer
	config.Fallbacks = []*pgconn.FallbackConfig{{Host: config.Host, Port: config.Port}}
}

// overSocket reports whether Host is the directory of a Unix socket.
func (i *Instance) overSocket() bool { return filepath.IsAbs(i.cfg.Host) }

// address returns the path of the socket, or host and port; for messages.
func (i *Instance) address() string { return query.AddressOf(i.cfg.Host, i.cfg.Port) }

func (i *Instance) dialSocket(ctx context.Context, _, path string) (net.Conn, error) {
	return i.Libpq().DialSocket(ctx, path, i.checkPeer)
}
