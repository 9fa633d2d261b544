package pg

import (
	"path/filepath"

	"pgsqlms/internal/command"
	"pgsqlms/internal/pg/process"
)

// Config describes an instance to New. All its parts read the same one.
type Config = DirConfig

// DirConfig says where an instance is and how it is run.
type DirConfig struct {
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

// Instance is one PostgreSQL instance. Its own methods need the running server, or several of its parts.
type Instance struct {
	*process.Table // its processes
	*Dir           // its files and programs
	*Remote        // its connections to other servers

	cfg Config
}

// New returns the instance that c describes. It does no I/O.
func New(c Config) *Instance {
	if c.DataDir == "" {
		c.DataDir = c.PGData
	}
	i := &Instance{cfg: c}
	i.Table = process.NewTable(c.DataDir, c.User, c.runner())
	i.Dir = NewDir(&i.cfg, i.Table)
	i.Remote = NewRemote(i.Dir)
	return i
}

// Dir is the data directory of an instance, with the programs that read it. No method needs a connection.
type Dir struct {
	cfg       *DirConfig
	processes *process.Table
}

// NewDir returns the directory c.DataDir. It keeps c instead of a copy, so that it cannot disagree with its instance.
func NewDir(c *DirConfig, processes *process.Table) *Dir { return &Dir{cfg: c, processes: processes} }

// Remote asks other servers on behalf of an instance, which need not run.
type Remote struct {
	dir *Dir
}

// NewRemote returns the client that connects with the user, files and settings of dir.
func NewRemote(dir *Dir) *Remote { return &Remote{dir: dir} }

// runner returns the user that the server runs as. Connections are made as that user.
func (c DirConfig) runner() command.User {
	if c.RunsAs != nil {
		return *c.RunsAs
	}
	return c.User
}

// path returns the path of a file in the data directory.
func (d *Dir) path(name string) string { return filepath.Join(d.cfg.DataDir, name) }

// Program returns the path of one of PostgreSQL's programs.
func (c DirConfig) Program(name string) string {
	if name == "postgres" {
		return c.serverProgram()
	}
	return filepath.Join(c.BinDir, name)
}

// Config returns the configuration that the instance was made with.
func (d *Dir) Config() DirConfig { return *d.cfg }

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
