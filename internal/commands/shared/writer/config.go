package writer

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/pg/libpq"
)

// Dial opens a connection from wherever the client is to be.
type Dial func(ctx context.Context, network, address string) (net.Conn, error)

// Config says where to write, and how patiently. Zero values take the defaults named here.
type Config struct {
	Name     string   // of the writer, kept with every row; "writer"
	Address  string   // host:port, the VIP's or a node's own; Dial gets the host as it stands here
	Others   []string // further addresses, which are tried in turn as in libpq's list of hosts
	TLS      bool     // encrypt without verifying the server, as sslmode=require does
	Dial     Dial     // required: a writer in a namespace has no default
	User     string   // "postgres"
	Password string
	Database string // "postgres"
	Table    string // "pgsqlms_writes"; made if it is not there
	// NodeSQL is the expression that names the answering node within the insert; "inet_server_addr()", which through a
	// VIP is the VIP. Where a setting tells the node's name, use that.
	NodeSQL string

	// Payload is how many bytes the text of a row has at least: the writer's name, filled up. For load.
	Payload int

	// Work is how long each statement takes in the server before it writes its row.
	Work time.Duration

	Every            time.Duration // between two attempts: 5 ms
	Retry            time.Duration // between two attempts when the first failed: 10 ms
	ConnectTimeout   time.Duration // for connection and login together: 300 ms
	StatementTimeout time.Duration // here and in the server: 300 ms

	// Stagger begins another dial after every such span while the ones before hang, and takes the first that comes
	// through; ConnectTimeout stays the patience with all of them. 0: one dial at a time, which notices only when its
	// time-out is over that the address is back.
	Stagger time.Duration

	// Pinned keeps a session whose server refuses to write, as a client of one node's own address would that does not
	// know of the cluster. Without it a refused writer connects again, because its address may lead elsewhere by now.
	Pinned bool

	// PrimaryOnly ends a session with a standby before it tries to write, as target_session_attrs=primary does.
	PrimaryOnly bool

	// Quiet keeps what the server refuses out of its log, where it would be all there is. The user must be a superuser.
	Quiet bool

	IDs   *IDs      // shared by all writers to a table; one of its own if nil
	Epoch time.Time // shared by all writers whose histories are compared; now if zero
}

func (c Config) withDefaults() Config {
	text := func(field *string, value string) {
		if *field == "" {
			*field = value
		}
	}
	span := func(field *time.Duration, value time.Duration) {
		if *field == 0 {
			*field = value
		}
	}
	text(&c.Name, "writer")
	text(&c.User, "postgres")
	text(&c.Database, "postgres")
	text(&c.Table, "pgsqlms_writes")
	text(&c.NodeSQL, "inet_server_addr()")
	span(&c.Every, 5*time.Millisecond)
	span(&c.Retry, 10*time.Millisecond)
	span(&c.ConnectTimeout, 300*time.Millisecond)
	span(&c.StatementTimeout, 300*time.Millisecond)
	if c.IDs == nil {
		c.IDs = &IDs{}
	}
	if c.Epoch.IsZero() {
		c.Epoch = time.Now()
	}
	return c
}

// connConfig builds pgx's configuration from nothing but c. No PG* variable, service file or password file of the
// caller reaches a measurement.
func (c Config) connConfig() (*pgconn.Config, error) {
	config, err := libpq.EmptyConfig()
	if err != nil {
		return nil, err
	}
	var servers []*pgconn.FallbackConfig
	for _, address := range append([]string{c.Address}, c.Others...) {
		host, portText, err := net.SplitHostPort(address)
		port, portErr := strconv.ParseUint(portText, 10, 16)
		if err = cmp.Or(err, portErr); err != nil {
			return nil, fmt.Errorf("writer address %q: want host:port: %w", address, err)
		}
		server := &pgconn.FallbackConfig{Host: host, Port: uint16(port)}
		if c.TLS {
			server.TLSConfig = &tls.Config{InsecureSkipVerify: true} //nolint:gosec // sslmode=require
		}
		servers = append(servers, server)
	}
	if c.Dial == nil {
		return nil, fmt.Errorf("writer for %s: no dial function", c.Address)
	}
	config.Host, config.Port, config.TLSConfig = servers[0].Host, servers[0].Port, servers[0].TLSConfig
	config.User, config.Password, config.Database, config.Fallbacks = c.User, c.Password, c.Database, servers[1:]
	config.LookupFunc = func(_ context.Context, host string) ([]string, error) { return []string{host}, nil }
	config.RuntimeParams = map[string]string{"application_name": c.Name}
	if c.StatementTimeout != never { // PgBouncer refuses the parameter
		config.RuntimeParams["statement_timeout"] = fmt.Sprint(c.StatementTimeout.Milliseconds())
	}
	if c.PrimaryOnly {
		config.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsPrimary
	}
	if c.Quiet {
		config.RuntimeParams["log_min_messages"] = "log" // which is above errors
	}
	return config, nil
}
