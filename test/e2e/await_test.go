//go:build lab

package e2e

import (
	"context"
	"fmt"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// awaitEvery is the pause between two looks, each of which starts processes on a small machine.
const awaitEvery = 200 * time.Millisecond

// await calls missing until it returns nil, and fails the test with what it said last after lab.HangLimit.
func (c *cluster) await(what string, missing func() error) {
	c.t.Helper()
	require.NoError(c.t, awaitErr(c.ctx, what, missing))
}

// awaitErr is await for a function that is called from within a scenario.
func awaitErr(ctx context.Context, what string, missing func() error) error {
	err := lab.Await(ctx, lab.HangLimit, awaitEvery, func(context.Context) error { return missing() })
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// stays looks again and again for a length of time, for what must not happen, and returns the first error.
func stays(ctx context.Context, what string, length time.Duration, broken func() error) error {
	for end := time.Now().Add(length); time.Now().Before(end); {
		if err := broken(); err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
		if err := lab.Pause(ctx, awaitEvery); err != nil {
			return err
		}
	}
	return nil
}
