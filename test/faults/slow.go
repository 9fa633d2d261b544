package faults

import (
	"context"
	"errors"
	"time"
)

// slowLoss is a failover on machines that are busy with something else: every step takes many times as long as usual.
func slowLoss() Fault {
	const percent, bound = 10, 3 * time.Minute
	return Fault{
		ID: "F39", Title: "the primary's node destroyed while all nodes together have 10 % of the processors",
		Must:  "a standby is promoted at the first attempt",
		Modes: []Mode{Sync}, Bound: 12 * time.Minute,
		Prepare: func(_ context.Context, p *Play) error {
			p.Every = max(p.Every, 200*time.Millisecond) // or the writers' sessions would use all of it
			return nil
		},
		Play: func(ctx context.Context, p *Play) (err error) {
			p.Allow = losing(p)
			p.Allow.Serve, p.Allow.FirstAttempt = bound, true
			p.Allow.Uncounted = bound - guaranteedTime // the processors stay scarce
			if err := p.inject("10 % of the processors", func() error { return p.Lab.LimitCPU(percent) }); err != nil {
				return err
			}
			defer func() { err = errors.Join(err, p.Lab.LimitCPU(100)) }()
			if err := p.staysDown(ctx); err != nil { // so that it is a standby that is promoted
				return err
			}
			began := time.Now()
			if err := p.powerLoss(ctx, p.Primary); err != nil {
				return err
			}
			to, err := p.awaitPromotion(ctx, began, bound)
			if err != nil {
				return err
			}
			p.note("%s is promoted", to)
			if err := p.awaitPromoted(ctx, to, bound); err != nil {
				return err
			}
			return p.boot(ctx, p.Primary)
		},
	}
}

// awaitPromoted waits until a new primary acknowledges commits, or could if it had a standby.
func (p *Play) awaitPromoted(ctx context.Context, node string, bound time.Duration) error {
	if p.shape().waitsForReturn(p.Mode) {
		return p.awaitRole(ctx, node, "Promoted")
	}
	return p.awaitWrites(ctx, time.Now(), bound)
}
