package ballot

import (
	"context"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
)

// Cluster is what this package needs of Pacemaker, out of system.Cluster.
type Cluster interface {
	AllowPromotion(ctx context.Context, clone, node string) error
	BanPromotion(ctx context.Context, clone, node string, until time.Time) error
	CIB(ctx context.Context) (crm.CIB, error)
	DeletePrivate(ctx context.Context, node, name string) error
	Private(ctx context.Context, node, name string) (value string, ok bool, err error)
	PrivateOfAll(ctx context.Context, name string) (values map[string]string, err error)
	Probe(ctx context.Context, resource, node string) error
	SetPrivate(ctx context.Context, node, name, value string) error
	State(ctx context.Context) (crm.State, error)
}

// Postgres is what this package needs of PostgreSQL, out of system.Postgres.
type Postgres interface {
	BackupLabel() (bool, error)
	Control(ctx context.Context) (pg.ControlData, error)
	StandbySignal() (bool, error)
	WALPosition(ctx context.Context) (pg.WALPosition, error)
	WALPositionOnDisk(ctx context.Context) (pg.WALPosition, error)
	UnfinishedRejoin() (found string, err error)
}

// Host is what this package needs of the host, out of system.Host.
type Host interface {
	Now() time.Time
}
