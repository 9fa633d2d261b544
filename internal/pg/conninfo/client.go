// Package conninfo holds connection settings: it reads primary_conninfo as the WAL receiver's libpq does, and turns it
// into settings for pgconn and for PostgreSQL's client programs. It also holds the settings of all our sessions.
package conninfo

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/sys/runner"
)

const (
	// Database is the database that every cluster has for administration.
	Database = "postgres"
	// ApplicationName is the application_name of all our connections.
	ApplicationName = "pgsqlms"
	// MaxMessage limits the size of one message from a server, in bytes.
	MaxMessage = 16 << 20
)

// Client is the WAL receiver of one instance, seen as a libpq client: who it is, and where it finds its files.
type Client struct {
	Owner   runner.User // runs the programs in BinDir
	Runner  runner.User // runs the server, so files are read and sockets are opened as this user
	BinDir  string
	DataDir string // relative paths start here

	// Locate maps the path of a file that the settings name to where that file is now.
	Locate func(path string) string
}

func (cl Client) asRunner(fn func() error) error { return runner.AsUser(cl.Runner, fn) }

// walReceiverDatabase is the name under which libpq looks for the password of a
// connection for replication.
const walReceiverDatabase = "replication"

// primaryConfigs returns the settings for a replication connection to each server in c, in order. It ignores this
// process's environment, and reads the system user's files as that user. See libpq.Client.Configs for what is not
// supported.
func (cl Client) primaryConfigs(ctx context.Context, c Conninfo, ignored UserFiles) ([]*pgconn.Config, error) {
	configs, err := cl.libpqClient(ctx).Configs(c.values.Ignoring(ignored).WithPaths(cl.Locate), walReceiverDatabase)
	if err != nil {
		return nil, conninfoError{err}
	}
	for _, config := range configs {
		maps.Copy(config.RuntimeParams, Session{Major: c.major}.Settings())
		config.RuntimeParams["replication"] = "true"
		config.MaxProtocolMessageBodyLen = MaxMessage
		config.DialFunc = cl.primaryDialer(ctx, c.values["requirepeer"])
		if c.virtualIP != "" {
			config.DialFunc = fromOwnAddress(config.DialFunc, c.virtualIP)
		}
		if c.onlyTLS {
			config.Fallbacks = nil
		}
	}
	return configs, nil
}

// primaryDialer returns a dialer that opens Unix sockets as the system user, for peer authentication, and enforces
// requirepeer.
func (cl Client) primaryDialer(ctx context.Context, requirePeer string) pgconn.DialFunc {
	return func(dialing context.Context, network, address string) (net.Conn, error) {
		if network != "unix" {
			return (&net.Dialer{}).DialContext(dialing, network, address)
		}
		return cl.DialSocket(dialing, address, func(peer *syscall.Ucred) error {
			if requirePeer == "" {
				return nil
			}
			wanted, err := runner.LookupUser(ctx, requirePeer)
			if err == nil && wanted.UID != peer.Uid {
				err = fmt.Errorf("requirepeer specifies %q, but the server belongs to uid %d", requirePeer, peer.Uid)
			}
			return err
		})
	}
}

// Configs returns the settings for a replication connection to each server that c names. Enforcing target_session_attrs
// is left to the caller. Its errors wrap ErrConninfo.
//
// Of the UserFiles, the root certificate is ignored. If TLS fails with the client's certificate, it is tried without.
func (cl Client) Configs(ctx context.Context, c Conninfo) ([]*pgconn.Config, error) {
	found, err := cl.UserFiles(ctx, c)
	if err != nil {
		return nil, conninfoError{err}
	}
	anonymous, err := cl.primaryConfigs(ctx, c, found)
	if err != nil || !found.Identity {
		return anonymous, err
	}
	configs, err := cl.primaryConfigs(ctx, c, UserFiles{Roots: found.Roots})
	if errors.Is(err, libpq.ErrCertificate) {
		return anonymous, nil
	}
	for n, config := range configs {
		if config.TLSConfig != nil {
			second := &pgconn.FallbackConfig{Host: config.Host, Port: config.Port, TLSConfig: anonymous[n].TLSConfig}
			config.Fallbacks = slices.Insert(config.Fallbacks, 0, second)
		}
	}
	return configs, err
}

// ForSQL turns the settings for a replication connection into those for an SQL connection. A password for that database
// takes precedence over the replication password that config already has.
func (cl Client) ForSQL(ctx context.Context, config *pgconn.Config, c Conninfo) error {
	config.Database = Database
	delete(config.RuntimeParams, "replication")
	password, err := cl.libpqClient(ctx).Password(c.values.WithPaths(cl.Locate), config)
	if password != "" {
		config.Password = password
	}
	return err
}

// requireAuthMajor is the first version whose libpq knows require_auth.
const requireAuthMajor = 16

// programTrialTimeout limits the logins that show which UserFiles a program must ignore.
const programTrialTimeout = 30 * time.Second

// ForProgram returns a connection string without the password for PostgreSQL's client programs, and environment
// variables that hold the password: other users can read a process's arguments but not its environment. Its errors wrap
// ErrConninfo or ErrWithheld.
func (cl Client) ForProgram(
	ctx context.Context, c Conninfo, database string, major int,
) (dsn string, env []string, err error) {
	if err := c.Withheld(); err != nil {
		return "", nil, err
	}
	configs, err := cl.Configs(ctx, c)
	if err != nil {
		return "", nil, err
	}
	trying, cancel := runner.WithTimeout(ctx, programTrialTimeout)
	defer cancel()
	unrelated, err := cl.Unrelated(trying, c, UserFiles{})
	if err != nil {
		return "", nil, conninfoError{err}
	}
	if len(configs) == 1 { // with several servers each may have its own password, which libpq looks up
		if database != "" {
			err = cl.ForSQL(ctx, configs[0], c)
		}
		if configs[0].Password != "" {
			env = []string{"PGPASSWORD=" + configs[0].Password}
		}
	} else if c.values["password"] != "" {
		env = []string{"PGPASSWORD=" + c.values["password"]}
	}
	values := c.values.WithPaths(cl.Locate).Ignoring(unrelated)
	if addresses, needed := c.Addresses(ctx); needed {
		maps.Copy(values, addresses)
	}
	for _, name := range []string{"password", "dbname", "replication", "service", "servicefile"} {
		// the service's values are already merged in
		delete(values, name)
	}
	if major < requireAuthMajor {
		delete(values, "require_auth")
	}
	values["application_name"] = ApplicationName
	// the last one counts
	values["options"] = strings.TrimSpace(values["options"] + " " + Session{Major: major}.programOptions())
	if values["user"] == "" {
		values["user"] = cl.Runner.Name
	}
	if database != "" {
		values["dbname"] = database
	}
	return libpq.Format(values), env, err
}
