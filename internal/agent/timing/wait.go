package timing

import (
	"context"
	"time"

	"pgsqlms/internal/sys/runner"
)

// PollInterval is the pause between two checks that cost neither a process nor a connection.
const PollInterval = 10 * time.Millisecond

// Poll calls done until it returns true or an error. If ctx ends first, Poll calls done once more, so that a late
// success still counts, and then returns ctx's error.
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

// ForQuery returns the context for a short step: a few calls to Pacemaker, or one call after which the caller has to
// continue even if it hangs. Its timeout stretches in a step of ForSlowStep. Other calls need no context of their own;
// see pacemaker.Client.
func ForQuery(ctx context.Context) (context.Context, context.CancelFunc) {
	return runner.WithTimeout(ctx, AttrdTimeout)
}

// ForSlowStep is Part for a step that must not fail for slowness. Its queries may take as long as the step.
//
// Each query gets four fifths of the step's remaining time, instead of its usual second or two. The price is that a
// daemon which hangs for good is told from a slow one only after that time: a candidate whose attrd hangs steps back
// after up to 25 s.
func ForSlowStep(ctx context.Context, fraction float64) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		ctx = runner.WithMaxTimeout(ctx, time.Until(deadline))
	}
	return Part(ctx, fraction)
}

// ForUpkeep returns the context for a monitor's upkeep. Upkeep that is repeated gets more time, or a slow machine would
// never finish it.
func ForUpkeep(ctx context.Context, repeated bool) (context.Context, context.CancelFunc) {
	if repeated {
		return ForSlowStep(ctx, MonitorShare)
	}
	return context.WithTimeout(ctx, MonitorQueryTimeout)
}

// AwaitAttributes repeats a query to attrd until it is complete, or for AttrdTimeout. The last query begins after that
// time, so on a slow machine, too, it sees what was set before. It returns that query's error, or that of an earlier
// one which has timed out.
//
// A voter's notification ends only when its vote has gone round the cluster, so slowness cannot hide a vote from the
// last query.
func AwaitAttributes(ctx context.Context, query func(ctx context.Context, last bool) (complete bool, err error)) error {
	for end := time.Now().Add(AttrdTimeout); ; {
		last := time.Now().After(end)
		bounded, cancel := ForQuery(ctx)
		complete, err := query(bounded, last)
		timedOut := bounded.Err() != nil
		cancel()
		if complete && err == nil || last || timedOut {
			return err
		}
		if err := runner.Pause(ctx, AttrdPollInterval); err != nil {
			return err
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
