package datadir

import (
	"cmp"
	"path/filepath"

	"pgsqlms/internal/sys/runner"
)

// Config says where an instance is and how it is run.
type Config struct {
	BinDir  string // directory of postgres, pg_ctl and pg_controldata
	PGData  string // what the server is started with; holds its configuration
	DataDir string // what holds the data; PGData when empty
	Host    string // directory of the Unix socket, or a host for TCP
	Port    int

	Database string // that SQL connections go to; postgres when empty

	Superuser string // the role of local connections; that of the system user's name when empty

	StartOpts string // options of postgres, quoted as for a shell; see SplitOptions

	User    runner.User // the system user, who owns the data and the processes
	LogPath string      // file the server's output is appended to; /dev/null when empty

	// RunsAs is the user the server runs as, if the data directory changed owners under a running server. User is then
	// the new owner.
	RunsAs *runner.User
}

// Runner returns the user that the server runs as. Connections are made as that user.
func (c Config) Runner() runner.User {
	if c.RunsAs != nil {
		return *c.RunsAs
	}
	return c.User
}

// Role returns the role as which local connections log in.
func (c Config) Role() string { return cmp.Or(c.Superuser, c.Runner().Name) }

// Program returns the path of one of PostgreSQL's programs.
func (c Config) Program(name string) string {
	if name == "postgres" {
		return c.serverProgram()
	}
	return filepath.Join(c.BinDir, name)
}
