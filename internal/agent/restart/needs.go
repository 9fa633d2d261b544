package restart

import (
	"context"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
)

// Cluster is what this package needs of Pacemaker, out of system.Cluster.
type Cluster interface {
	DeletePrivate(ctx context.Context, node, name string) error
	Private(ctx context.Context, node, name string) (value string, ok bool, err error)
	SetPrivate(ctx context.Context, node, name, value string) error
	State(ctx context.Context) (crm.State, error)
}

// Postgres is what this package needs of PostgreSQL, out of system.Postgres.
type Postgres interface {
	InstalledVersion(ctx context.Context) (string, error)
	NextSizes(ctx context.Context) (map[string]int, error)
	Replaced() (file string, err error)
	Report(ctx context.Context) (pg.Report, error)
}

// Host is what this package needs of the host, out of system.Host.
type Host interface {
	Now() time.Time
}
