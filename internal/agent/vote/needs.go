package vote

import (
	"context"
	"time"

	"pgsqlms/internal/agent/vote/switchover"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/wal"
)

// Cluster is what this package needs of Pacemaker, out of system.Cluster.
type Cluster interface {
	CIB(ctx context.Context) (crm.CIB, error)
	Members(ctx context.Context) ([]string, error)
	Quorum(ctx context.Context) (crm.Quorum, error)
	Private(ctx context.Context, node, name string) (value string, ok bool, err error)
}

// Postgres is what this package needs of PostgreSQL, out of system.Postgres.
type Postgres interface {
	switchover.Postgres
	SenderIsStandby(ctx context.Context, address string) (bool, error)
	SkipTimeline(ctx context.Context, t wal.Timeline) error
	UnreadSender() (from string, err error)
}

// Host is what this package needs of the host, out of system.Host.
type Host interface {
	Now() time.Time
}
