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

func TestALostServerGetsOnlyTheDialTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lost, err := pgconn.ParseConfig("host=192.0.2.1 sslmode=prefer")
		require.NoError(t, err)
		lost.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		began, reachedSlow := time.Now(), time.Duration(0)
		slow, err := pgconn.ParseConfig("host=192.0.2.2 sslmode=disable")
		require.NoError(t, err)
		slow.DialFunc = func(context.Context, string, string) (net.Conn, error) {
			reachedSlow = time.Since(began)
			unanswered, _ := net.Pipe()
			return unanswered, nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, _, err = connectFirst(WithDialTimeout(ctx, time.Second), []*pgconn.Config{lost, slow})
		assert.True(t, query.IsTimeout(err), err)
		assert.Equal(t, time.Second, reachedSlow)
		assert.Equal(t, time.Minute, time.Since(began), "the slow server gets the rest")
	})
}
