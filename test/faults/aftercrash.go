package faults

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/metadata"
	"pgsqlms/test/lab"
)

// crashWAL is more MB of WAL than a crashed primary replays before another node takes over by itself.
const crashWAL = 600

// recoverAtOnce is the variant with a first crash, which is mended without Pacemaker. The variant recover has a second
// one.
const recoverAtOnce = "recover at once"

// Variants in which something else goes wrong while the crashed primary is kept down for a standby to take over.
const (
	failoverUnwatched = "failover, the watcher is killed"
	failoverUnsettled = "failover, a standby's node is lost"
)

// ruledCrash is the administrator's choice of what follows a crash of the primary, against what the cluster would do by
// itself: little WAL and another primary, or much WAL and the same.
func ruledCrash() Fault {
	return Fault{
		ID: "F29", Title: "the primary's postmaster killed, with `after_crash` set",
		Must: "another node is promoted, or the same, as the parameter says",
		Variants: []string{
			metadata.AfterCrashFailover, metadata.AfterCrashRecover, recoverAtOnce, failoverUnwatched,
			failoverUnsettled,
		},
		Modes: []Mode{Sync}, Bound: 10 * time.Minute,
		Prepare: func(ctx context.Context, p *Play) error {
			if strings.HasPrefix(p.Variant, metadata.AfterCrashFailover) {
				return p.setParameter(ctx, metadata.AfterCrash, metadata.AfterCrashFailover)
			}
			return p.prepareRecovery(ctx)
		},
		Restore: func(ctx context.Context, p *Play) error {
			if err := p.Lab.ConfigurePostgres(ctx, settings(p.Lab, p.Mode, nil)); err != nil {
				return err
			}
			return p.setParameter(ctx, metadata.AfterCrash, metadata.AfterCrashAuto)
		},
		Play: func(ctx context.Context, p *Play) error {
			p.Allow = Allowance{
				Promotions: Exactly(1), Starts: each(1, p.Primary), Diverging: []string{p.Primary},
				Serve: p.monitor() + promoteTime + crashWAL*perMB, Whole: streamTime, Uncounted: crashWAL * perMB,
			}
			if p.Variant == failoverUnsettled && len(p.Standbys) > 1 {
				return p.crashWithAStandby(ctx)
			}
			began := time.Now()
			err := p.inject("kill -9 of the postmaster of "+p.Primary, func() error {
				return p.Lab.KillPostgres(ctx, p.Primary)
			})
			if err == nil && p.Variant == failoverUnwatched {
				err = p.killWatcherWhileKeptDown(ctx)
			}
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
			if err := p.awaitWrites(ctx, time.Now(), 30*time.Second); err != nil {
				return err
			}
			return p.awaitLetStart(ctx)
		},
	}
}

// keptDown asks whether the constraint is there by which the agent keeps a crashed primary down.
func (p *Play) keptDown() string {
	return fmt.Sprintf(`cibadmin --query --xpath "//rsc_location[@id='%s']"`,
		crm.CrashedID(lab.CloneResource, p.Primary))
}

// killWatcherWhileKeptDown leaves the constraint to its own end. There is none with two nodes.
func (p *Play) killWatcherWhileKeptDown(ctx context.Context) error {
	if p.script(ctx, p.Primary, "for i in $(seq 20); do "+p.keptDown()+" && exit; done; exit 1") != nil {
		p.note("%s is not kept down, so its watcher is left alone", p.Primary)
		return nil // the rest is played without
	}
	return p.inject("kill -9 of the watcher of "+p.Primary, func() error {
		return p.script(ctx, p.Primary, "pkill -9 --full '/pgsqlms watch-postmaster$'")
	})
}

// awaitLetStart waits until that constraint is gone.
func (p *Play) awaitLetStart(ctx context.Context) error {
	err := lab.Await(ctx, time.Minute, time.Second, func(ctx context.Context) error {
		return p.script(ctx, p.Primary, p.keptDown()+" && exit 1 || [ $? = 105 ]") // no such object
	})
	if err != nil && ctx.Err() == nil {
		return breach(I5, "a constraint of the agent's is left for %s: %v", p.Primary, err)
	}
	return err
}

// crashWithAStandby makes the agent wrong in its belief that the standbys' votes are enough: the crashed primary has to
// be started, and to vote.
func (p *Play) crashWithAStandby(ctx context.Context) error {
	left, lost := p.Standbys[0], p.Standbys[1]
	p.Allow.Starts[left], p.Allow.Starts[lost], p.Allow.Fencings = refused, 1, each(1, lost)
	p.Allow.Diverging = append(p.Allow.Diverging, lost)
	if err := p.staysDown(ctx); err != nil {
		return err
	}
	began := time.Now()
	if err := p.powerLoss(ctx, lost); err != nil {
		return err
	}
	if err := p.inject("kill -9 of the postmaster of "+p.Primary, func() error {
		return p.Lab.KillPostgres(ctx, p.Primary)
	}); err != nil {
		return err
	}
	if _, err := p.awaitPromotion(ctx, began, p.Allow.Serve+30*time.Second); err != nil {
		return err
	}
	if err := errors.Join(p.boot(ctx, lost), p.awaitLetStart(ctx)); err != nil {
		return err
	}
	return p.awaitWrites(ctx, time.Now(), p.Allow.Serve)
}

// prepareRecovery leaves more to replay than a primary is waited for unless the parameter says so.
func (p *Play) prepareRecovery(ctx context.Context) error {
	if err := p.setParameter(ctx, metadata.AfterCrash, metadata.AfterCrashRecover); err != nil {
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

// setParameter sets a parameter of the resource.
func (p *Play) setParameter(ctx context.Context, name, value string) error {
	err := p.anywhere(ctx, "crm_resource", "--resource", lab.Resource, "--set-parameter", name,
		"--parameter-value", value)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}
