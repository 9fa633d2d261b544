package pg

import (
	"path/filepath"

	"pgsqlms/internal/command"
	"pgsqlms/internal/pg/process"
)

// Config says where an instance is and how it is run.
type Config struct {
	BinDir  string // directory of postgres, pg_ctl and pg_controldata
	PGData  string // what the server is started with; holds its configuration
	DataDir string // what holds the data; PGData when empty
	Host    string // directory of the Unix socket, or a host for TCP
	Port    int

	Database string // that SQL connections go to; postgres when empty

	StartOpts string // options of postgres, quoted as for a shell; see SplitOptions

	User    command.User // the system user, who owns the data and the processes
	LogPath string       // file the server's output is appended to; /dev/null when empty

	// RunsAs is the user the server runs as, if the data directory changed owners under a running server. User is then the new
	// owner.
	RunsAs *command.User
}

// Instance is one PostgreSQL instance.
type Instance struct {
	*process.Table // its processes

	cfg Config
}

// New returns the instance that c describes. It does no I/O.
func New(c Config) *Instance {
	if c.DataDir == "" {
		c.DataDir = c.PGData
	}
	i := &Instance{cfg: c}
	i.Table = process.NewTable(c.DataDir, c.User, i.runner())
	return i
}

// runner returns the user that the server runs as. Connections are made as that user.
func (i *Instance) runner() command.User {
	if i.cfg.RunsAs != nil {
		return *i.cfg.RunsAs
	}
	return i.cfg.User
}

// path returns the path of a file in the data directory.
func (i *Instance) path(name string) string { return filepath.Join(i.cfg.DataDir, name) }

// Program returns the path of one of PostgreSQL's programs.
func (c Config) Program(name string) string {
	if name == "postgres" {
		return c.serverProgram()
	}
	return filepath.Join(c.BinDir, name)
}

// Config returns the configuration that the instance was made with.
func (i *Instance) Config() Config { return i.cfg }

// WithDataDir returns the same instance with its data in another directory, for data that a rejoin has moved.
func (i *Instance) WithDataDir(dir string) *Instance {
	c := i.cfg
	if c.PGData == c.DataDir {
		c.PGData = dir
	}
	c.DataDir = dir
	return New(c)
}

// InDatabase returns the same instance, whose connections go to another database; to the usual one if the name is empty.
func (i *Instance) InDatabase(name string) *Instance {
	c := i.Config()
	c.Database = name
	return New(c)
}
