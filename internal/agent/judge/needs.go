package judge

import (
	"context"

	"pgsqlms/internal/pg"
)

// Cluster is what this package needs of Pacemaker, out of system.Cluster.
type Cluster interface {
	Private(ctx context.Context, node, name string) (value string, ok bool, err error)
	SetPrivate(ctx context.Context, node, name, value string) error
}

// Postgres is what this package needs of PostgreSQL, out of system.Postgres.
type Postgres interface {
	BackupLabel() (bool, error)
	Control(ctx context.Context) (pg.ControlData, error)
	HasPidFile() (bool, error)
	PostmasterStatus() pg.PostmasterStatus
	UnfinishedRejoin() (found string, err error)
}
