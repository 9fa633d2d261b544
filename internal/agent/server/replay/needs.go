package replay

import (
	"context"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// Postgres is what this package needs of PostgreSQL, out of system.Postgres.
type Postgres interface {
	Backlog(ctx context.Context, c pg.ControlData) (end wal.Position, bytes uint64, err error)
	Control(ctx context.Context) (pg.ControlData, error)
	PostmasterStatus() pg.PostmasterStatus
	Recovery() (pg.Recovery, error)
	ReplayEnd(ctx context.Context, c pg.ControlData, from wal.Position) (wal.Position, error)
	Replaying() (file string, err error)
	StandbySignal() (bool, error)
	ToReplay(ctx context.Context, file string, segment uint64) (bytes uint64, err error)
	WALPositionOnDisk(ctx context.Context) (pg.WALPosition, error)
	WithCopiedWAL(ctx context.Context, c pg.ControlData, whole wal.Position) (end wal.Position, unreplayed bool)
}
