package cause

import (
	"context"

	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/election"
)

type Finding = finding

func (f *Finder) CauseOf(ctx context.Context, t election.Transition) Finding {
	return f.causeOf(ctx, t)
}

func (f *Finder) File() state.File { return f.file() }

func (f *Finder) ReadFinding() Finding { return f.readFinding() }
