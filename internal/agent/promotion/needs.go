package promotion

import (
	"context"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// Postgres is what this package needs of PostgreSQL, out of system.Postgres.
type Postgres interface {
	ConfiguredStatus(ctx context.Context) (pg.Status, error)
	Connect(ctx context.Context) (system.Conn, error)
	Control(ctx context.Context) (pg.ControlData, error)
	EndPrograms(w pg.Worker, atOnce bool) error
	EndSlotSync(w pg.Worker) error
	NewestTimeline() (newest wal.Timeline, err error)
	PostmasterStatus() pg.PostmasterStatus
	Processes() (pg.Processes, error)
	Promote(ctx context.Context) error
	PromotedByFiles(ctx context.Context, before wal.Timeline) (bool, error)
	Restoring(lately time.Duration) (yes bool)
	StandbySignal() (bool, error)
	Workers() ([]pg.Worker, error)
}

// Host is what this package needs of the host, out of system.Host.
type Host interface {
	Now() time.Time
}
