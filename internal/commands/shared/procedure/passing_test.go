package procedure

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/shared/cli"
)

func TestTheWaitForAPassingObstacleIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		waited := func(dryRun bool, lasts time.Duration) time.Duration {
			r, began := NewRunner(cli.NewCall(cli.Process{Stdout: &bytes.Buffer{}})), time.Now()
			r.AwaitPassing(t.Context(), dryRun, func() string {
				if time.Since(began) < lasts {
					return "no vote"
				}
				return ""
			})
			return time.Since(began)
		}
		assert.Equal(t, 3*time.Second, waited(false, 3*time.Second))
		assert.Equal(t, passingWait, waited(false, time.Hour))
		assert.Zero(t, waited(true, time.Hour))
	})
}
