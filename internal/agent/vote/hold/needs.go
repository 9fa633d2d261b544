package hold

import (
	"context"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
)

// Cluster is what this package needs of Pacemaker, out of system.Cluster.
type Cluster interface {
	Scores(ctx context.Context, resource string, nodes []string) (scores map[string]int, err error)
	State(ctx context.Context) (crm.State, error)
}

// Postgres is what this package needs of PostgreSQL, out of system.Postgres.
type Postgres interface {
	AwaitPrimary(ctx context.Context) (u pg.Upstream, found bool, err error)
	HaltReceiver(ctx context.Context) (halted bool, err error)
	PromotionSignalled() (bool, error)
	ResumeReceiver() error
	Shutdown(ctx context.Context, mode pg.ShutdownMode) error
}

// Host is what this package needs of the host, out of system.Host.
type Host interface {
	Now() time.Time
}
