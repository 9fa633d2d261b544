package record

import (
	"context"

	"pgsqlms/internal/election"
	"pgsqlms/internal/wal"
)

func (rec *Keeper) PrimaryVouches(ctx context.Context, record *election.Record, t wal.Timeline) (bool, error) {
	return rec.primaryVouches(ctx, record, t)
}
