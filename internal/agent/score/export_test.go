package score

import (
	"context"
	"time"

	"pgsqlms/internal/pg"
)

func (sc *Keeper) KeepOrder(m *State, wanted map[string]int) map[string]int {
	return sc.keepOrder(m, wanted)
}

func (sc *Keeper) Learn(ctx context.Context, m *State, status pg.Status) (bool, error) {
	return sc.learn(ctx, m, status)
}

func (sc *Keeper) VerifyDue(verified time.Time) bool { return sc.verifyDue(verified) }
