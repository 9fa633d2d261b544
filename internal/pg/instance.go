package pg

import (
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/process"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/text/shell"
)

// Config describes an instance to New. All its parts read the same one.
type Config = datadir.Config

// Instance is one PostgreSQL instance. Its own methods need the running server, or several of its parts.
type Instance struct {
	*process.Table // its processes
	*datadir.Dir   // its files and programs
	*remote.Client // its connections to other servers

	cfg Config
}

// New returns the instance that c describes. It does no I/O.
func New(c Config) *Instance {
	if c.DataDir == "" {
		c.DataDir = c.PGData
	}
	i := &Instance{cfg: c}
	i.Table = process.NewTable(c.DataDir, c.User, c.Runner())
	i.Dir = datadir.New(&i.cfg, i.Table)
	i.Client = remote.New(i.Dir)
	return i
}

// WithDataDir returns the same instance with its data in another directory, for data that a rejoin has moved.
func (i *Instance) WithDataDir(dir string) *Instance {
	c := i.cfg
	if c.PGData == c.DataDir {
		c.PGData = dir
	}
	c.DataDir = dir
	return New(c)
}

// InDatabase returns the same instance, whose connections go to another database; to the usual one if the name is
// empty.
func (i *Instance) InDatabase(name string) *Instance {
	c := i.Config()
	c.Database = name
	return New(c)
}

// WithSetting returns the same instance with a setting added to its start options, overriding the configuration.
// Nothing is written, so other starts are not affected.
func (i *Instance) WithSetting(name, value string) *Instance {
	other := i.cfg
	other.StartOpts += " -c " + name + "=" + shell.Exact(value)
	return New(other)
}
