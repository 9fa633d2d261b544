package validate

import (
	"context"
	"io/fs"

	"pgsqlms/internal/pg"
)

// Cluster is what this package needs of Pacemaker, out of system.Cluster.
type Cluster interface {
	Check() error
}

// Postgres is what this package needs of PostgreSQL, out of system.Postgres.
type Postgres interface {
	CheckBinaries() error
	CheckDataDir() error
	CheckVersion(ctx context.Context) error
	CheckWritable() error
	Control(ctx context.Context) (pg.ControlData, error)
	FileType(path string) (fs.FileMode, error)
	IsDataDir(path string) (bool, error)
	MissingVolume() (mountPoint string)
	Processes() (pg.Processes, error)
	ReadConninfo(ctx context.Context, text string) (pg.Conninfo, error)
	SettingOverride(name string) string
	Settings(ctx context.Context, names ...string) (map[string]string, error)
	StandbySignal() (bool, error)
	UnfinishedRejoin() (found string, err error)
	Version() (int, error)
}
