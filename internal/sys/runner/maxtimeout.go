package runner

import (
	"context"
	"time"
)

// Most queries have a short timeout, because their caller can do without the answer or asks again soon. Where it
// cannot, a slow machine must delay the step and not fail it. Such a caller gives its context a maximum timeout, and
// the short timeouts below it stretch.

type maxTimeoutKey struct{}

// stretchShare is the share of a context's remaining time that a stretched timeout may take. The rest is for reporting
// the failure.
const stretchShare = 0.8

// WithMaxTimeout returns a context in which WithTimeout allows up to d. Zero removes the maximum.
func WithMaxTimeout(ctx context.Context, d time.Duration) context.Context {
	return context.WithValue(ctx, maxTimeoutKey{}, d)
}

// MaxTimeout returns what WithMaxTimeout has set, or zero.
func MaxTimeout(ctx context.Context) time.Duration {
	d, _ := ctx.Value(maxTimeoutKey{}).(time.Duration)
	return d
}

// WithTimeout is context.WithTimeout for a timeout that stretches to the context's MaxTimeout.
func WithTimeout(ctx context.Context, usual time.Duration) (context.Context, context.CancelFunc) {
	stretched := MaxTimeout(ctx)
	if deadline, bounded := ctx.Deadline(); bounded {
		stretched = min(stretched, time.Duration(stretchShare*float64(time.Until(deadline))))
	}
	return context.WithTimeout(ctx, max(usual, stretched))
}
