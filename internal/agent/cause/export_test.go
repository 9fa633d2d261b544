package cause

import (
	"context"

	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/election"
)

type RoleCause = roleCause

func (ca *Finder) CauseOf(ctx context.Context, t election.Transition) RoleCause {
	return ca.causeOf(ctx, t)
}

func (ca *Finder) Causes() state.File { return ca.causes() }

func (ca *Finder) FoundCause() RoleCause { return ca.foundCause() }
