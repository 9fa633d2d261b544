package pgbouncer

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/user"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/secret"
)

// defaultPort is PgBouncer's default port.
const defaultPort = "6432"

// New returns the pool for a libpq connection string. Its dbname is the database to pause; without one, all are paused.
// Missing values come from libpq's files, and from its variables in environ.
func New(conninfo string, environ []string) (*Pool, error) {
	given, err := libpq.Parse(conninfo)
	if err != nil {
		return nil, err
	}
	if given.Secret() != "" || given.Misplaced() != "" || secret.In(conninfo) {
		return nil, fmt.Errorf("found a %s, which every user of this machine could read, expected it in ~/.pgpass or "+
			"in the file that PGPASSFILE names",
			cmp.Or(given.Secret(), "password"))
	}
	if given["service"] == "" {
		given["port"] = cmp.Or(given["port"], defaultPort)
	}
	client := thisProcess(environ)
	values, err := client.Complete(given)
	if err != nil {
		return nil, err
	}
	servers, err := values.Servers()
	if err != nil {
		return nil, err
	}
	if len(servers) > 1 {
		return nil, errors.New("found a list of hosts, expected one PgBouncer")
	}
	p := &Pool{Conninfo: conninfo}
	if values["dbname"] != console {
		p.database = values["dbname"]
	}
	_, p.address = pgconn.NetworkAddress(cmp.Or(servers[0].Address, servers[0].Host), servers[0].Port)
	if p.config, err = consoleConfig(client, values, servers[0]); err != nil {
		return nil, err
	}
	return p, nil
}

func consoleConfig(client libpq.Client, values libpq.Values, server libpq.Server) (*pgconn.Config, error) {
	if values["requirepeer"] != "" {
		return nil, errors.New("parameter requirepeer is not supported")
	}
	configs, err := client.Configs(values, console)
	if err != nil {
		return nil, err
	}
	config := configs[0]
	if name := cmp.Or(values["application_name"], values["fallback_application_name"]); name != "" {
		config.RuntimeParams["application_name"] = name
	}
	if config.Password == "" && server.OverSocket() { // a socket is always on this host
		local := config.Copy()
		local.Host = "localhost"
		config.Password, err = client.Password(values, local)
	}
	return config, err
}

// thisProcess returns the libpq defaults of this process. If systemd or cron has set no HOME, the account's home is
// used. PGDATABASE does not choose what is paused, and an empty variable counts as unset.
func thisProcess(environ []string) libpq.Client {
	c := libpq.Client{
		Version: libpq.Newest, Home: runner.Variable(environ, "HOME"), SystemDirs: libpq.UsualSystemDirs,
		As: func(do func() error) error { return do() },
		Environ: slices.DeleteFunc(slices.Clone(environ), func(entry string) bool {
			name, value, _ := strings.Cut(entry, "=")
			return name == "PGDATABASE" || value == ""
		}),
	}
	c.Dir, _ = os.Getwd() // a relative path leads nowhere in a directory that is gone
	if account, err := user.Current(); err == nil {
		c.User, c.Home = account.Username, cmp.Or(c.Home, account.HomeDir)
	}
	return c
}
