package record

import (
	"context"

	"pgsqlms/internal/election"
	"pgsqlms/internal/wal"
)

func (rk *Keeper) PrimaryVouches(ctx context.Context, record *election.Record, t wal.Timeline) (bool, error) {
	return rk.primaryVouches(ctx, record, t)
}
