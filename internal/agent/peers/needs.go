package peers

import (
	"context"

	"pgsqlms/internal/crm"
)

// Cluster is what this package needs of Pacemaker, out of system.Cluster.
type Cluster interface {
	Private(ctx context.Context, node, name string) (value string, ok bool, err error)
	Promoted(ctx context.Context, resource string) (nodes []string, err error)
	State(ctx context.Context) (crm.State, error)
}
