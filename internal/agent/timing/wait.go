package timing

import (
	"context"
	"time"
)

// PollInterval is the pause between two checks that cost neither a process nor a connection.
const PollInterval = 10 * time.Millisecond

// Poll calls done until it returns true or an error. If ctx ends first, Poll calls done once more, so that a late success still
// counts, and then returns ctx's error.
func Poll(ctx context.Context, interval time.Duration, done func() (bool, error)) error {
	timer := time.NewTimer(interval)
	defer timer.Stop()
	for {
		ok, err := done()
		if ok || err != nil {
			return err
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		timer.Reset(interval)
		select {
		case <-ctx.Done():
		case <-timer.C:
		}
	}
}

// Part returns a context that ends after the given fraction of ctx's remaining time.
func Part(ctx context.Context, fraction float64) (context.Context, context.CancelFunc) {
	deadline, ok := ctx.Deadline()
	if !ok {
		return context.WithCancel(ctx)
	}
	left := time.Until(deadline)
	return context.WithTimeout(ctx, time.Duration(fraction*float64(left)))
}
