//go:build realpg

package pg

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/pgtest"
)

// A postmaster's exit is noticed at once, and only a killed one leaves postmaster.pid behind.
func TestRealWatch(t *testing.T) {
	for mode, left := range map[ShutdownMode]bool{Fast: false, Immediate: false, Kill: true} {
		t.Run(string(mode), func(t *testing.T) {
			s := newPrimary(t).start()
			w, err := s.Watch()
			require.NoError(t, err)
			defer w.Close()
			ended := make(chan time.Time, 1)
			go func() {
				if w.Ended(t.Context()) == nil {
					ended <- time.Now()
				}
			}()
			s.stop(mode)
			select {
			case <-ended:
			case <-time.After(pgtest.Patience):
				require.Fail(t, "the end of the postmaster was not noticed")
			}
			found, err := s.LeftPidFile(w.PID)
			require.NoError(t, err)
			require.Equal(t, left, found)
			_, err = s.Watch()
			require.Error(t, err, "nothing runs")
		})
	}
}
