package score

import (
	"context"
	"time"

	"pgsqlms/internal/crm"
)

// Cluster is what this package needs of Pacemaker, out of system.Cluster.
type Cluster interface {
	CIB(ctx context.Context) (crm.CIB, error)
	DeletePermanentScore(ctx context.Context, node, resource string) error
	MayHavePermanentScores(ctx context.Context, resource string) bool
	Members(ctx context.Context) ([]string, error)
	Scores(ctx context.Context, resource string, nodes []string) (scores map[string]int, err error)
	SetScore(ctx context.Context, node, resource string, score int) error
	UnmarkTarget(ctx context.Context, node, resource string) error
	RefreshAttributes(ctx context.Context) error
	StoredScore(ctx context.Context, node, resource string) (score int, ok bool, err error)
}

// Host is what this package needs of the host, out of system.Host.
type Host interface {
	Now() time.Time
}
