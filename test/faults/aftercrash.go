package faults

import (
	"context"
	"fmt"
	"time"

	"pgsqlms/metadata"
	"pgsqlms/test/lab"
)

// crashWAL is more MB of WAL than a crashed primary replays before another node takes over by itself.
const crashWAL = 600

// recoverAtOnce is the variant with a first crash, which is mended without Pacemaker. The variant recover has a second one.
const recoverAtOnce = "recover at once"

// ruledCrash is the administrator's choice of what follows a crash of the primary, against what the cluster would do by itself:
// little WAL and another primary, or much WAL and the same.
func ruledCrash() Fault {
	return Fault{
		ID: "F29", Title: "the primary's postmaster killed, with `after_crash` set", Must: "another node is promoted, or the same, as the parameter says",
		Variants: []string{metadata.AfterCrashFailover, metadata.AfterCrashRecover, recoverAtOnce}, Modes: []Mode{Sync}, Bound: 10 * time.Minute,
		Prepare: func(ctx context.Context, p *Play) error {
			if p.Variant == metadata.AfterCrashFailover {
				return p.setAfterCrash(ctx, p.Variant)
			}
			return p.prepareRecovery(ctx)
		},
		Restore: func(ctx context.Context, p *Play) error {
			if err := p.Lab.ConfigurePostgres(ctx, settings(p.Lab, p.Mode, nil)); err != nil {
				return err
			}
			return p.setAfterCrash(ctx, metadata.AfterCrashAuto)
		},
		Play: func(ctx context.Context, p *Play) error {
			p.Allow = Allowance{
				Promotions: Exactly(1), Starts: each(1, p.Primary), Diverging: []string{p.Primary},
				Serve: p.monitor() + promoteTime + crashWAL*perMB, Whole: streamTime,
			}
			began := time.Now()
			err := p.inject("kill -9 of the postmaster of "+p.Primary, func() error { return p.Lab.KillPostgres(ctx, p.Primary) })
			if err != nil {
				return err
			}
			if p.Variant == recoverAtOnce {
				p.Allow.Promotions, p.Allow.Diverging = Exactly(0), nil
				return p.awaitWrites(ctx, time.Now(), p.Allow.Serve+30*time.Second)
			}
			to, err := p.awaitPromotion(ctx, began, p.Allow.Serve+30*time.Second)
			if err != nil {
				return err
			}
			if same := to == p.Primary; same != (p.Variant == metadata.AfterCrashRecover) {
				return breach(I7, "%s is promoted after a crash of %s, with after_crash=%s", to, p.Primary, p.Variant)
			}
			return p.awaitWrites(ctx, time.Now(), 30*time.Second)
		},
	}
}

// prepareRecovery leaves more to replay than a primary is waited for unless the parameter says so.
func (p *Play) prepareRecovery(ctx context.Context) error {
	if err := p.setAfterCrash(ctx, metadata.AfterCrashRecover); err != nil {
		return err
	}
	if err := p.Lab.ConfigurePostgres(ctx, settings(p.Lab, p.Mode, fewCheckpoints)); err != nil {
		return err
	}
	if err := p.writeWAL(ctx, crashWAL); err != nil {
		return err
	}
	if err := p.allReplayed(ctx); err != nil {
		return err
	}
	return p.crashedLately(ctx, p.Variant != recoverAtOnce)
}

func (p *Play) setAfterCrash(ctx context.Context, value string) error {
	err := p.anywhere(ctx, "crm_resource", "--resource", lab.Resource, "--set-parameter", metadata.AfterCrash, "--parameter-value", value)
	if err != nil {
		return fmt.Errorf("%s: %w", metadata.AfterCrash, err)
	}
	return nil
}
