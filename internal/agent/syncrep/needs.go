package syncrep

import (
	"context"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
)

// Cluster is what this package needs of Pacemaker, out of system.Cluster.
type Cluster interface {
	CIB(ctx context.Context) (crm.CIB, error)
	Private(ctx context.Context, node, name string) (value string, ok bool, err error)
	PrivateOfAll(ctx context.Context, name string) (values map[string]string, err error)
	Probe(ctx context.Context, resource, node string) error
	Quorum(ctx context.Context) (crm.Quorum, error)
	SetPrivate(ctx context.Context, node, name, value string) error
	State(ctx context.Context) (crm.State, error)
}

// Postgres is what this package needs of PostgreSQL, out of system.Postgres.
type Postgres interface {
	ChangeSetting(ctx context.Context, name, value string) error
	Checkup(ctx context.Context) (pg.Checkup, error)
	Connect(ctx context.Context) (system.Conn, error)
	EndSender(w pg.Worker) error
}

// Host is what this package needs of the host, out of system.Host.
type Host interface {
	Now() time.Time
}
