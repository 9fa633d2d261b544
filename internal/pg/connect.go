package pg

import (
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

const (
	// templateDatabase is the one that no cluster can do without.
	templateDatabase = "template1"
	// closeTimeout limits the sending of the closing message.
	closeTimeout = time.Second
)

// Conn is a connection to the instance. What its methods do ends with their
// ctx; after that the connection is of no more use.
type Conn struct {
	conn          *pgconn.PgConn
	actualAddress *Detour // nil if it goes to the configured address
}

// Connect opens a connection to database postgres as the system user, whose
// credentials the server's peer authentication sees. Nothing in this process's
// environment has an effect on it (PG* variables, service and password files),
// and no setting of the role or of the database can make its queries time out.
//
// What answers on a Unix socket must belong to the system user and be the
// postmaster of this data directory, and over TCP be one of its processes; see
// IsOtherInstance. Where Host and Port lead elsewhere, the server is asked where it listens
// itself; see Detour. Judge the error with
// IsStartingUp, IsTooManyConnections, IsRefused, IsTimeout, IsAuth.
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

// connectTo connects to the configured address and to no other.
func (i *Instance) connectTo(ctx context.Context, more map[string]string) (*Conn, error) {
	config, err := i.connConfig()
	if err != nil {
		return nil, err
	}
	for name, value := range more {
		config.RuntimeParams[name] = value
	}
	conn, err := pgconn.ConnectConfig(ctx, config)
	if sqlState(err) == codeNoDatabase { // dropped, or renamed
		config.Database = templateDatabase
		conn, err = pgconn.ConnectConfig(ctx, config)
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

// Close tells the server goodbye and closes the connection.
func (c *Conn) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	_ = c.conn.Close(ctx) // nobody is left to be told
}

// connConfig builds the whole configuration here.
func (i *Instance) connConfig() (*pgconn.Config, error) {
	config, err := libpq.EmptyConfig()
	if err != nil {
		return nil, err
	}
	config.Host, config.Port = i.cfg.Host, uint16(i.cfg.Port)
	config.Database, config.User = conninfo.Database, i.runner().Name
	config.RuntimeParams = i.runtimeParams()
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

// preferTLS does what libpq does unless told otherwise: encrypted without checking the certificate when the server can, else
// unencrypted.
func preferTLS(config *pgconn.Config) {
	config.DialFunc, config.LookupFunc = dialLocal, lookUpLocal
	config.TLSConfig = &tls.Config{InsecureSkipVerify: true, ServerName: config.Host} //nolint:gosec // sslmode=prefer
	config.Fallbacks = []*pgconn.FallbackConfig{{Host: config.Host, Port: config.Port}}
}

// runtimeParams are sent with the first message. As the client's own they win
// over ALTER ROLE, ALTER DATABASE and postgresql.conf. A role's serializable
// isolation would be refused by a standby. A parameter the server does not
// know would end the connection, so the one that came later is sent only where
// it is known to exist.
func (i *Instance) runtimeParams() map[string]string {
	params := map[string]string{
		"application_name":              conninfo.ApplicationName,
		"client_encoding":               "UTF8",
		"client_min_messages":           "error",
		"default_transaction_isolation": "read committed",
		"lock_timeout":                  "0",
		"search_path":                   "pg_catalog",
		"statement_timeout":             "0",
	}
	if major, err := i.Version(); err == nil && major >= 17 {
		params["transaction_timeout"] = "0"
	}
	return params
}

// overSocket reports whether Host is the directory of a Unix socket.
func (i *Instance) overSocket() bool { return filepath.IsAbs(i.cfg.Host) }

// address returns the path of the socket, or host and port; for messages.
func (i *Instance) address() string { return addressOf(i.cfg.Host, i.cfg.Port) }

// addressOf returns where PostgreSQL puts its socket, or host and port.
func addressOf(host string, port int) string {
	if filepath.IsAbs(host) {
		return filepath.Join(host, ".s.PGSQL."+strconv.Itoa(port))
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}

func (i *Instance) dialSocket(ctx context.Context, _, path string) (net.Conn, error) {
	return i.Client().DialSocket(ctx, path, i.checkPeer)
}
