package cause

import (
	"context"
	"time"

	"pgsqlms/internal/crm"
)

// Cluster is what this package needs of Pacemaker, out of system.Cluster.
type Cluster interface {
	CIB(ctx context.Context) (crm.CIB, error)
	Property(ctx context.Context, resource string) (value string, ok bool, err error)
	State(ctx context.Context) (crm.State, error)
}

// Host is what this package needs of the host, out of system.Host.
type Host interface {
	Now() time.Time
}
