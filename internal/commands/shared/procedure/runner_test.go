package procedure

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAnEagerRunnerSlowsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nextPause := func(r *Runner) time.Duration {
			began := time.Now()
			r.Pause(t.Context())
			return time.Since(began)
		}
		usual := NewRunner(nil)
		eager := usual.Eagerly()
		require.Equal(t, eagerInterval, nextPause(eager))
		require.Equal(t, PollInterval, nextPause(&usual))
		time.Sleep(2*time.Second - eagerInterval - PollInterval)
		require.Equal(t, 200*time.Millisecond, nextPause(eager))
		time.Sleep(time.Minute)
		require.Equal(t, PollInterval, nextPause(eager))
	})
}
