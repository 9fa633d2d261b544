package lab

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// HangLimit is the bound for a test's wait for one condition. It only ends a test that hangs, and says nothing about
// speed: durations are asserted in test/sim.
const HangLimit = 5 * time.Minute

// Await asks again and again until nothing is missing. When the bound is over, or
// ctx, its error has what was missing last.
func Await(ctx context.Context, bound, every time.Duration, missing func(context.Context) error) error {
	bounded, cancel := context.WithTimeout(ctx, bound)
	defer cancel()
	for {
		err := missing(bounded)
		if err == nil {
			return nil
		}
		if Pause(bounded, every) == nil {
			continue
		}
		if ctx.Err() != nil {
			return errors.Join(context.Cause(ctx), err)
		}
		return fmt.Errorf("not within %v: %w", bound.Round(time.Millisecond), err)
	}
}

// Pause lets a length of time pass, unless ctx ends before.
func Pause(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-t.C:
		return nil
	}
}
