package score

import (
	"context"
	"time"

	"pgsqlms/internal/pg/query"
)

func (sc *Scorer) KeepOrder(m *State, wanted map[string]int) map[string]int {
	return sc.keepOrder(m, wanted)
}

func (sc *Scorer) Refresh(ctx context.Context, m *State, status query.Status) (bool, error) {
	return sc.refresh(ctx, m, status)
}

func (sc *Scorer) VerifyDue(verified time.Time) bool { return sc.verifyDue(verified) }
