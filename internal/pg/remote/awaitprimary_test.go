package remote

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// An attempt that began before the address has moved gets no answer, and does not delay the next one.
func TestAListenerIsFoundByTheFirstAttemptAfterItsMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		moved := began.Add(dialInterval / 2)
		require.True(t, awaitListener(t.Context(), func(ctx context.Context) bool {
			if time.Now().After(moved) {
				return true
			}
			select {
			case <-ctx.Done():
			case <-time.After(dialTimeout):
			}
			return false
		}))
		require.Equal(t, dialInterval, time.Since(began))

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.False(t, awaitListener(ctx, func(context.Context) bool { return false }))
		require.Equal(t, dialInterval+time.Second, time.Since(began))
	})
}

func TestASlowServerGainsALostOneNoTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var timeout PrimaryTimeout
		for _, limit := range []time.Duration{queryTimeout, 2 * queryTimeout, 4 * queryTimeout} {
			began := time.Now()
			_, err := timeout.Ask(t.Context(), func(ctx context.Context) (Upstream, error) {
				toAccept, _ := DialTimeout(ctx)
				require.Equal(t, queryTimeout, toAccept)
				<-ctx.Done()
				return Upstream{}, ctx.Err()
			})
			require.Error(t, err)
			require.Equal(t, limit, time.Since(began))
		}
	})
}
