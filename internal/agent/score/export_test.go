package score

import (
	"context"
	"time"

	"pgsqlms/internal/pg/query"
)

func (k *Keeper) KeepOrder(m *State, wanted map[string]int) map[string]int {
	return k.keepOrder(m, wanted)
}

func (k *Keeper) Refresh(ctx context.Context, m *State, status query.Status) (bool, error) {
	return k.refresh(ctx, m, status)
}

func (k *Keeper) VerifyDue(verified time.Time) bool { return k.verifyDue(verified) }
