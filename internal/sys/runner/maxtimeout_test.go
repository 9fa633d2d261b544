package runner_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/sys/runner"
)

func TestATimeoutStretchesToThePatience(t *testing.T) {
	const usual = 2 * time.Second
	for name, c := range map[string]struct{ patience, left, want time.Duration }{
		"without patience":        {0, time.Minute, usual},
		"with it":                 {20 * time.Second, time.Minute, 20 * time.Second},
		"time is left to report":  {time.Minute, 10 * time.Second, 8 * time.Second},
		"never less than usual":   {time.Second, time.Minute, usual},
		"never past the deadline": {time.Minute, time.Second, time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			outer, cancel := context.WithTimeout(runner.WithMaxTimeout(t.Context(), c.patience), c.left)
			defer cancel()
			ctx, cancel := runner.WithTimeout(outer, usual)
			defer cancel()
			deadline, _ := ctx.Deadline()
			assert.Equal(t, c.want, time.Until(deadline), name)
		})
	}
}
