package diverge

import (
	"context"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

func (j *Judge) EndPastFork(
	ctx context.Context, record *election.Record, h wal.History, held datadir.WALPosition,
) wal.Position {
	return j.endPastFork(ctx, record, h, held)
}

func (j *Judge) AskForCheckpoint(ctx context.Context, record *election.Record) {
	j.askForCheckpoint(ctx, record)
}

func (j *Judge) Decide(ctx context.Context, o Occasion, f *Facts) Result { return j.decide(ctx, o, f) }
