package standby

import (
	"context"
	"time"

	"pgsqlms/internal/pg"
)

// Postgres is what this package needs of PostgreSQL, out of system.Postgres.
type Postgres interface {
	EndSender(w pg.Worker) error
	FirstServer(ctx context.Context) (pg.Server, error)
	RestartReceiver(ctx context.Context) (bool, error)
	RestoreHangs(patience time.Duration) string
	RunsWithout(name string) time.Duration
}

// Host is what this package needs of the host, out of system.Host.
type Host interface {
	Now() time.Time
}
