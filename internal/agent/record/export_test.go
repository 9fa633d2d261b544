package record

import (
	"context"

	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/election"
)

type Finding = foundCause

func (f *CauseFinder) CauseOf(ctx context.Context, t election.Transition) Finding {
	return f.causeOf(ctx, t)
}

func (f *CauseFinder) File() state.File { return f.file() }

func (f *CauseFinder) ReadFinding() Finding { return f.readFinding() }
