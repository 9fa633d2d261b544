package faults

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pgsqlms/test/lab"
)

// Variants of F24: who has to replay all of it.
const (
	replayAll      = "all nodes lose their power"
	replayPrimary  = "the primary's postmaster is killed"
	replayBackend  = "a backend of the primary is killed"
	replayStandby  = "a standby's postmaster is killed"
	replayReturned = "the primary's node is destroyed"
)

// perMB is what replaying a MB may take on a machine that does other things as well.
const perMB = 80 * time.Millisecond

// fewCheckpoints leaves all WAL to be replayed after a crash.
var fewCheckpoints = map[string]string{"max_wal_size": "16GB", "checkpoint_timeout": "1h"}

// longReplay has more WAL since the last checkpoint than any time-out of a start allows for.
func longReplay() Fault {
	return Fault{
		ID: "F24", Title: "GB of WAL since the last checkpoint",
		Must:     "a replay that makes progress is no failure, and is not begun again; who has replayed takes over",
		Variants: []string{replayAll, replayPrimary, replayStandby, replayReturned, replayBackend},
		// With asynchronous replication a crashed primary may alone hold the last commits.
		SyncOnly: []string{replayAll, replayStandby, replayReturned, replayBackend},
		// more than 500 MB must be left when the monitor has waited for an answer
		FullSize: []string{replayBackend},
		Bound:    30 * time.Minute, Spoils: true, // the WAL fills the disk
		Prepare: func(ctx context.Context, p *Play) error {
			if err := p.Lab.ConfigurePostgres(ctx, settings(p.Lab, p.Mode, fewCheckpoints)); err != nil {
				return err
			}
			if _, err := p.Lab.SQL(ctx, p.Primary, "checkpoint"); err != nil {
				return err
			}
			p.note("%d MB of WAL", p.Size.WALMB)
			if err := p.writeWAL(ctx, p.Size.WALMB); err != nil {
				return err
			}
			return p.allReplayed(ctx)
		},
		Play: func(ctx context.Context, p *Play) error {
			replay := time.Duration(p.Size.WALMB) * perMB
			p.Allow = Allowance{
				Serve: promoteTime, Whole: streamTime + replay, Starts: map[string]int{}, Fencings: map[string]int{},
			}
			if p.shape().oneConfirmer(p.Mode) { // a standby that runs is waited for, also while it replays
				p.Allow.Serve += replay
			}
			began := time.Now()
			err := p.crashBefore(ctx, replay)
			p.Allow.Uncounted = replay
			if err != nil || p.Variant == replayStandby {
				return err
			}
			to, err := p.awaitPromotion(ctx, began, p.Allow.Serve+60*time.Second)
			if err != nil {
				return err
			}
			p.note("%s is promoted", to)
			return p.awaitWrites(ctx, time.Now(), p.Allow.Serve+60*time.Second)
		},
	}
}

// allReplayed waits until the standbys have nothing left to do.
func (p *Play) allReplayed(ctx context.Context) error {
	end, err := p.Lab.SQL(ctx, p.Primary, "select pg_current_wal_lsn()")
	if err != nil {
		return err
	}
	for _, standby := range p.Standbys {
		err := lab.Await(ctx, 5*time.Minute, time.Second, func(ctx context.Context) error {
			out, err := p.Lab.SQL(ctx, standby, fmt.Sprintf("select pg_last_wal_replay_lsn() >= '%s'", end))
			if err != nil || out != "t" {
				return errors.Join(fmt.Errorf("%s has not replayed %s: %q", standby, end, out), err)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// crashBefore does what the variant has, and says what it allows. Whoever crashes is started once, and once more for
// each fencing.
func (p *Play) crashBefore(ctx context.Context, replay time.Duration) error {
	switch p.Variant {
	case replayAll:
		p.Allow.Promotions, p.Allow.Serve = Exactly(1), 90*time.Second+replay
		// who is up first fences who is late
		p.Allow.Starts, p.Allow.Fencings = each(2, p.nodes()...), each(1, p.nodes()...)
		if err := p.powerLoss(ctx, p.nodes()...); err != nil {
			return err
		}
		return p.inject("power for all", func() error {
			return p.eachOf(p.nodes(), func(node string) error { return p.Lab.Boot(ctx, node) })
		})
	case replayPrimary:
		p.Allow.Promotions, p.Allow.Starts = Exactly(1), each(1, p.Primary)
		p.Allow.Diverging = []string{p.Primary} // what it had flushed and not sent
		p.Allow.Serve += p.monitor() + 10*time.Second
		if p.Mode == Async { // the others wait for it if they hold less
			p.Allow.Serve += replay
		}
		return p.inject("kill -9 of the postmaster of "+p.Primary, func() error {
			return p.Lab.KillPostgres(ctx, p.Primary)
		})
	case replayBackend: // PostgreSQL recovers by itself, until a monitor finds out how long that takes
		p.Allow.Promotions, p.Allow.Starts, p.Allow.Recoveries = Exactly(1), each(1, p.Primary), each(2, p.Primary)
		p.Allow.Diverging = []string{p.Primary}
		p.Allow.Serve += p.monitor() + 20*time.Second
		return p.killBackend(ctx)
	case replayStandby:
		p.Allow.Starts = each(1, p.Standbys[0])
		return p.inject("kill -9 of the postmaster of "+p.Standbys[0], func() error {
			return p.Lab.KillPostgres(ctx, p.Standbys[0])
		})
	case replayReturned:
		whole := p.Allow.Whole
		p.Allow = losing(p)
		p.Allow.Whole = whole
		return p.powerLoss(ctx, p.Primary)
	}
	return fmt.Errorf("no such variant: %q", p.Variant)
}
