package datadir

import (
	"path/filepath"

	"pgsqlms/internal/pg/process"
)

// Dir is the data directory of an instance, with the programs that read it. No method needs a connection.
type Dir struct {
	cfg       *Config
	processes *process.Table
}

// New returns the directory c.DataDir. It keeps c instead of a copy, so that it cannot disagree with its instance.
func New(c *Config, processes *process.Table) *Dir { return &Dir{cfg: c, processes: processes} }

// Path returns the path of a file in the data directory.
func (d *Dir) Path(name string) string { return filepath.Join(d.cfg.DataDir, name) }

// Config returns the configuration that the instance was made with.
func (d *Dir) Config() Config { return *d.cfg }
