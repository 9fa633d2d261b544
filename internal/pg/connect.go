package pg

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"path/filepath"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/libpq"
	"pgsqlms/internal/pg/conninfo"
)

// templateDatabase is the fallback database, which every cluster has.
const templateDatabase = "template1"

// closeTimeout limits sending the Terminate message.
const closeTimeout = time.Second

// Conn is a connection to a server. Its methods return when their ctx ends; the connection is unusable after that.
type Conn struct {
	conn          *pgconn.PgConn
	actualAddress *ActualAddress // nil if it goes to the configured address
}

// Connect opens a connection to database postgres as the system user, whose credentials the server's peer authentication sees.
// Nothing in this process's environment has an effect on it (PG* variables, service and password files), and neither have the
// defaults of the server, the role or the database; see conninfo.Session.
//
// The process that answers on a Unix socket must belong to the system user and be the postmaster of this data directory, and
// over TCP be one of its processes; see IsOtherInstance. If Host and Port lead elsewhere, Connect tries the addresses in
// postmaster.pid; see ActualAddress. Classify the error with IsStartingUp, IsTooManyConnections, IsRefused, IsTimeout, IsAuth.
func (i *Instance) Connect(ctx context.Context) (*Conn, error) {
	return i.connect(ctx, nil)
}

func (i *Instance) connect(ctx context.Context, more map[string]string) (*Conn, error) {
	c, err := i.connectTo(ctx, more)
	if err == nil || wasReached(err) {
		return c, err
	}
	return i.connectActualAddress(ctx, more, err)
}

// connectTo connects to the configured address only.
func (i *Instance) connectTo(ctx context.Context, more map[string]string) (*Conn, error) {
	config, err := i.connConfig()
	if err != nil {
		return nil, err
	}
	for name, value := range more {
		config.RuntimeParams[name] = value
	}
	conn, err := conninfo.Open(ctx, config)
	if sqlState(err) == codeNoDatabase && i.cfg.Database == "" { // dropped, or renamed
		config.Database = templateDatabase
		conn, err = conninfo.Open(ctx, config)
	}
	if err != nil {
		return nil, &connectError{address: i.address(), err: err}
	}
	c := &Conn{conn: conn}
	if !i.overSocket() {
		if err := i.checkBackend(int(conn.PID())); err != nil {
			c.Close()
			return nil, &connectError{address: i.address(), err: err}
		}
	}
	return c, nil
}

// Close sends Terminate and closes the connection.
func (c *Conn) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	_ = c.conn.Close(ctx) // nobody could act on an error
}

// connConfig builds the complete pgconn configuration for the local server.
func (i *Instance) connConfig() (*pgconn.Config, error) {
	config, err := libpq.EmptyConfig()
	if err != nil {
		return nil, err
	}
	config.Host, config.Port = i.cfg.Host, uint16(i.cfg.Port)
	config.Database, config.User = cmp.Or(i.cfg.Database, conninfo.Database), i.cfg.runner().Name
	major, _ := i.Version() // if it is unknown, conninfo.Open asks the server
	config.RuntimeParams = conninfo.Session{Major: major, Superuser: true}.Settings()
	config.Fallbacks = nil
	config.MaxProtocolMessageBodyLen = conninfo.MaxMessage
	if config.Password, err = i.Client().LocalPassword(i.cfg.Host, i.cfg.Port); err != nil {
		return nil, err
	}
	if i.overSocket() {
		config.TLSConfig, config.DialFunc = nil, i.dialSocket
	} else {
		preferTLS(config)
	}
	return config, nil
}

// preferTLS sets up libpq's default, sslmode=prefer: TLS without certificate verification if the server offers it, else no
// encryption.
func preferTLS(config *pgconn.Config) {
	config.DialFunc, config.LookupFunc = dialLocal, lookUpLocal
	config.TLSConfig = &tls.Config{InsecureSkipVerify: true, ServerName: config.Host} //nolint:gosec // sslmode=prefer
	config.Fallbacks = []*pgconn.FallbackConfig{{Host: config.Host, Port: config.Port}}
}

// overSocket reports whether Host is the directory of a Unix socket.
func (i *Instance) overSocket() bool { return filepath.IsAbs(i.cfg.Host) }

// address returns the path of the socket, or host and port; for messages.
func (i *Instance) address() string { return addressOf(i.cfg.Host, i.cfg.Port) }

// addressOf returns the path of PostgreSQL's socket, or host and port.
func addressOf(host string, port int) string {
	if filepath.IsAbs(host) {
		return filepath.Join(host, ".s.PGSQL."+strconv.Itoa(port))
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}

func (i *Instance) dialSocket(ctx context.Context, _, path string) (net.Conn, error) {
	return i.Client().DialSocket(ctx, path, i.checkPeer)
}
