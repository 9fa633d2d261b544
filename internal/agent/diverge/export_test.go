package diverge

import (
	"context"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

func (d *Detector) EndPastFork(
	ctx context.Context, record *election.Record, h wal.History, held datadir.WALPosition,
) wal.Position {
	return d.endPastFork(ctx, record, h, held)
}

func (d *Detector) AskForCheckpoint(ctx context.Context, record *election.Record) {
	d.askForCheckpoint(ctx, record)
}

func (d *Detector) Decide(ctx context.Context, o Occasion, f *Facts) Result {
	return d.decide(ctx, o, f)
}
