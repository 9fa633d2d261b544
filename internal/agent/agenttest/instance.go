package agenttest

import (
	"context"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/wal"
)

// FakeInstance answers the only query that an election makes to PostgreSQL.
type FakeInstance struct {
	system.Postgres
	OnEndsWithShutdown func(context.Context, wal.Position) (bool, error)
}

func (f *FakeInstance) EndsWithShutdown(ctx context.Context, end wal.Position) (bool, error) {
	return f.OnEndsWithShutdown(ctx, end)
}
