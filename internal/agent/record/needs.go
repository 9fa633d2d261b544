package record

import (
	"context"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
)

// Cluster is what this package needs of Pacemaker, out of system.Cluster.
type Cluster interface {
	Members(ctx context.Context) ([]string, error)
	RaiseAdminEpoch(ctx context.Context) error
	Private(ctx context.Context, node, name string) (value string, ok bool, err error)
	PrivateOfAll(ctx context.Context, name string) (values map[string]string, err error)
	Promoted(ctx context.Context, resource string) (nodes []string, err error)
	Property(ctx context.Context, resource string) (value string, ok bool, err error)
	PropertyAt(ctx context.Context, node, resource string) (value string, err error)
	SetPrivate(ctx context.Context, node, name, value string) error
	SetProperty(ctx context.Context, resource, value string) error
	Scores(ctx context.Context, resource string, nodes []string) (scores map[string]int, err error)
	State(ctx context.Context) (crm.State, error)
}

// Postgres is what this package needs of PostgreSQL, out of system.Postgres.
type Postgres interface {
	Control(ctx context.Context) (pg.ControlData, error)
	FirstServer(ctx context.Context) (pg.Server, error)
	IsRejoined() bool
	WALPositionOnDisk(ctx context.Context) (pg.WALPosition, error)
}

// Host is what this package needs of the host, out of system.Host.
type Host interface {
	CIBSaved() (time.Time, error)
	IsOn(ctx context.Context, server pg.Server, name string) bool
	Now() time.Time
}
