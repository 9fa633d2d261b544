package remote

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
)

// A standby that lags by a timeline may vote while it streams from the primary, and its halted WAL receiver then holds
// the slot.
func TestANewPrimaryMayHaveTheSlotInUse(t *testing.T) {
	inUse := Upstream{Timeline: 3, Refusal: "is active", Cause: query.CauseSlotInUse}
	assert.True(t, inUse.IsNewPrimaryFor(2))
	assert.False(t, inUse.IsNewPrimaryFor(3))
	assert.False(t, inUse.LacksSlot())
}

func TestADelayDoesNotExplainAStaleTargetTimeline(t *testing.T) {
	assert.True(t, Upstream{Timeline: 24}.DelayMayExplain(datadir.LacksSnapshot))
	assert.False(t, Upstream{Timeline: 24, StaleTargetTimeline: 19}.DelayMayExplain(datadir.LacksSnapshot))
}

func TestASlowServerIsNotAbsent(t *testing.T) {
	for _, accepts := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			config, err := pgconn.ParseConfig("host=/nowhere sslmode=disable")
			require.NoError(t, err)
			config.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
				if accepts {
					unanswered, _ := net.Pipe()
					return unanswered, nil
				}
				<-ctx.Done()
				return nil, ctx.Err()
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, up, err := connectFirst(ctx, []*pgconn.Config{config})
			assert.True(t, query.IsTimeout(err), err)
			assert.Equal(t, !accepts, up.Absent)
		})
	}
}
