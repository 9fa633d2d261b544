package record

import (
	"context"

	"pgsqlms/internal/election"
	"pgsqlms/internal/wal"
)

func (rk *Keeper) PrimaryVouches(ctx context.Context, record *election.Record, t wal.Timeline) (bool, error) {
	_, vouches, err := rk.primaryVouches(ctx, record, t)
	return vouches, err
}
