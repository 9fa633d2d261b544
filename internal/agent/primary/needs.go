package primary

import (
	"context"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// Cluster is what this package needs of Pacemaker, out of system.Cluster.
type Cluster interface {
	Members(ctx context.Context) ([]string, error)
}

// Postgres is what this package needs of PostgreSQL, out of system.Postgres.
type Postgres interface {
	History(t wal.Timeline) (wal.History, error)
	Shutdown(ctx context.Context, mode pg.ShutdownMode) error
}

// Host is what this package needs of the host, out of system.Host.
type Host interface {
	Now() time.Time
}
