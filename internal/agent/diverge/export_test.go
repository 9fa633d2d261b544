package diverge

import (
	"context"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

var LeftAt = leftAt

func (dv *Judge) EndPastFork(ctx context.Context, record *election.Record, h wal.History, held pg.WALPosition) wal.Position {
	return dv.endPastFork(ctx, record, h, held)
}
