package diverge

import (
	"context"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// Cluster is what this package needs of Pacemaker, out of system.Cluster.
type Cluster interface {
	CIB(ctx context.Context) (crm.CIB, error)
	PrivateOfAll(ctx context.Context, name string) (values map[string]string, err error)
	SetPrivate(ctx context.Context, node, name, value string) error
}

// Postgres is what this package needs of PostgreSQL, out of system.Postgres.
type Postgres interface {
	AskPrimaryOffline(ctx context.Context, held pg.WALPosition) (pg.Upstream, error)
	AskPrimaryOrUseFiles(ctx context.Context) (pg.Upstream, error)
	Control(ctx context.Context) (pg.ControlData, error)
	EndAfter(ctx context.Context, from wal.Position, theirs wal.History) wal.Position
	FirstServer(ctx context.Context) (pg.Server, error)
	History(t wal.Timeline) (wal.History, error)
	NewestTimeline() (wal.Timeline, error)
	RemoveHistory(ctx context.Context, t wal.Timeline) error
	ReplayEnd(ctx context.Context, c pg.ControlData, from wal.Position) (wal.Position, error)
	ReplayedLocalWAL(ctx context.Context) (bool, error)
	Settings(ctx context.Context, names ...string) (map[string]string, error)
	UnfinishedRejoin() (found string, err error)
	HasWayBack() bool
}

// Host is what this package needs of the host, out of system.Host.
type Host interface {
	Now() time.Time
}
