package slots

import (
	"context"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
)

// Cluster is what this package needs of Pacemaker, out of system.Cluster.
type Cluster interface {
	CIB(ctx context.Context) (crm.CIB, error)
	PrivateOfAll(ctx context.Context, name string) (values map[string]string, err error)
	SetPrivate(ctx context.Context, node, name, value string) error
}

// Postgres is what this package needs of PostgreSQL, out of system.Postgres.
type Postgres interface {
	ChangeSetting(ctx context.Context, name, value string) error
	Connect(ctx context.Context) (system.Conn, error)
	Settings(ctx context.Context, names ...string) (map[string]string, error)
	ReleaseXmin(ctx context.Context, slot string, catalogXmin uint64) error
}

// Host is what this package needs of the host, out of system.Host.
type Host interface {
	Now() time.Time
}
