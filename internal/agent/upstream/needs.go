package upstream

import (
	"context"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// Postgres is what this package needs of PostgreSQL, out of system.Postgres.
type Postgres interface {
	AskUpstream(ctx context.Context, r pg.Route, end wal.Position) (pg.Source, error)
	FirstServer(ctx context.Context) (pg.Server, error)
	Route(ctx context.Context) (pg.Route, error)
	SetRoute(ctx context.Context, r pg.Route) error
}

// Host is what this package needs of the host, out of system.Host.
type Host interface {
	Now() time.Time
}
