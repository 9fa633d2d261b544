package promotion_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/promotion"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/wal"
)

// unpromoted is an instance without a startup process, whose files never show a promotion.
type unpromoted struct {
	system.Postgres
	postmaster int
}

func (unpromoted) PromotedByFiles(context.Context, wal.Timeline) (bool, error) { return false, nil }
func (unpromoted) Workers() ([]pg.Worker, error)                               { return nil, nil }

func (u unpromoted) Processes() (pg.Processes, error) {
	return pg.Processes{Postmaster: u.postmaster}, nil
}

func TestAPromotionIsNotAwaitedAfterPostgreSQLHasExited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		await := func(postmaster int) error {
			a, _ := agenttest.New(nil)
			a.DB = unpromoted{postmaster: postmaster}
			a.Wire()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			return a.Promoter.AwaitWrites(ctx, &promotion.Attempt{})
		}
		require.ErrorContains(t, await(0), "has exited")
		require.ErrorIs(t, await(1), context.DeadlineExceeded)
	})
}
