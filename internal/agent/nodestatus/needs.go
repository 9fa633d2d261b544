package nodestatus

import (
	"context"
	"time"
)

// Cluster is what this package needs of Pacemaker, out of system.Cluster.
type Cluster interface {
	Private(ctx context.Context, node, name string) (value string, found bool, err error)
	SetPrivate(ctx context.Context, node, name, value string) error
	SetStatus(ctx context.Context, node, resource, text string) error
}

// Host is what this package needs of the host, out of system.Host.
type Host interface {
	Now() time.Time
}
