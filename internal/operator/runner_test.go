package operator

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAnEagerRunnerSlowsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nextPause := func(r *runner) time.Duration {
			began := time.Now()
			r.pause(t.Context())
			return time.Since(began)
		}
		usual := newRunner(nil)
		eager := usual.eagerly()
		require.Equal(t, eagerInterval, nextPause(eager))
		require.Equal(t, pollInterval, nextPause(&usual))
		time.Sleep(2*time.Second - eagerInterval - pollInterval)
		require.Equal(t, 200*time.Millisecond, nextPause(eager))
		time.Sleep(time.Minute)
		require.Equal(t, pollInterval, nextPause(eager))
	})
}
