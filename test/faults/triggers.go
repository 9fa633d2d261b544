package faults

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"pgsqlms/internal/sys/background"
	"pgsqlms/metadata"
	"pgsqlms/test/lab"
)

// Failpoints that no ordinary day comes by: each has a trigger of its own.
const (
	pointNominate   = "start-nominate"
	pointAside      = "notify-aside"
	pointBoth       = "notify-score"
	pointHold       = "promote-hold"
	pointSkipped    = "promote-skipped"
	pointUnarchived = "standby-down"
)

// trigger makes the cluster promote and demote.
type trigger struct {
	name   string
	do     func() error
	after  func() error  // takes back what do left behind
	settle time.Duration // by when the actions that it causes have begun
}

// triggersOf are those that are tried until one comes by a failpoint: what happens every day first.
func (p *Play) triggersOf(ctx context.Context, k killing) []trigger {
	switch k.point {
	case pointNominate:
		return []trigger{p.coldStart(ctx)}
	case pointAside, pointBoth:
		return []trigger{p.lossWithAStarvedBest(ctx)}
	case pointHold:
		return []trigger{p.lossWithoutAVoter(ctx)}
	case pointSkipped:
		return []trigger{p.lossOfTwoInTurn(ctx)}
	case pointUnarchived:
		return []trigger{p.lossWithTheArchive(ctx)}
	}
	everyday := p.triggers(ctx)
	if k.within == afterDemotion { // after a crash or a power loss nobody is demoted who goes on
		return everyday[:1]
	}
	if slices.Contains(notInASwitchover, k.point) {
		return everyday[1:]
	}
	return everyday
}

// notInASwitchover are failpoints for which none has to be tried: nobody votes in it, nor is anybody stopped and
// started.
var notInASwitchover = []string{
	"start-begin", "start-up", "vote-promised", "vote-halted", "notify-voted", "stop-begin", "stop-down",
}

// triggers are those of every day, a switchover first.
func (p *Play) triggers(ctx context.Context) []trigger {
	target := p.Standbys[p.Rand.IntN(len(p.Standbys))]
	return []trigger{
		{"switchover to " + target, func() error { return p.Lab.StartMove(ctx, target) }, func() error {
			// Not on the target, which may have lost its power.
			return p.anywhere(ctx, "crm_resource", "--clear", "--resource", lab.CloneResource)
		}, 15 * time.Second},
		{"crash of the primary's postmaster", func() error {
			return errors.Join(p.crashedLately(ctx, true), p.Lab.KillPostgres(ctx, p.Primary))
		}, nil, p.monitor() + 15*time.Second},
		{"power loss of the primary", func() error {
			return p.losePrimary(ctx, p.Primary)
		}, nil, 30 * time.Second},
	}
}

// coldStart leaves nobody with a promotion score.
func (p *Play) coldStart(ctx context.Context) trigger {
	return trigger{"stop and start of the whole cluster", func() error {
		if err := p.eachOf(p.nodes(), func(n string) error { return p.Lab.StopCluster(ctx, n) }); err != nil {
			return err
		}
		return p.eachOf(p.nodes(), func(n string) error { return p.Lab.StartCluster(ctx, n) })
	}, nil, 60 * time.Second}
}

// lossWithAStarvedBest has the candidate hold less than the other standby.
func (p *Play) lossWithAStarvedBest(ctx context.Context) trigger {
	return trigger{"power loss of the primary, its best standby starved", func() error {
		if err := p.look(ctx); err != nil { // the scores may have changed while the writers began
			return err
		}
		return errors.Join(p.starve(ctx, p.Standbys[0]), p.losePrimary(ctx, p.Primary))
	}, nil, 30 * time.Second}
}

// lossWithoutAVoter keeps a vote away that settles it with synchronous replication.
func (p *Play) lossWithoutAVoter(ctx context.Context) trigger {
	voter := p.Standbys[1]
	standby := []string{"crm_attribute", "--node", voter, "--name", "standby"}
	return trigger{"power loss of the primary, a standby out of service", func() error {
		if err := p.anywhere(ctx, append(standby, "--update", "on")...); err != nil {
			return err
		}
		err := lab.Await(ctx, 30*time.Second, 200*time.Millisecond, func(ctx context.Context) error {
			if out, err := p.Lab.SQL(ctx, voter, "select 1"); err == nil {
				return errors.New(voter + " answers: " + out)
			}
			return nil
		})
		return errors.Join(err, p.losePrimary(ctx, p.Primary))
	}, func() error { // there is no quorum while two nodes boot
		return lab.Await(ctx, time.Minute, time.Second, func(ctx context.Context) error {
			return p.anywhere(ctx, append(standby, "--delete")...)
		})
	}, 45 * time.Second}
}

// lossWithTheArchive has the candidate wait for a restore_command that brings nothing. It hangs for a while only: who
// is killed there starts again with it. The command cannot be paused meanwhile, so that the candidate is restarted.
func (p *Play) lossWithTheArchive(ctx context.Context) trigger {
	configure := func(more map[string]string) error {
		return p.Lab.ConfigurePostgres(ctx, settings(p.Lab, p.Mode, more))
	}
	allowPause := func(allowed bool) error {
		return p.setParameter(ctx, metadata.PauseRestoreCommand, strconv.FormatBool(allowed && p.Lab.Config().Init))
	}
	return trigger{"power loss of the primary, and of the archive", func() error {
		if err := errors.Join(allowPause(false), p.useArchiveAgain(ctx)); err != nil {
			return err
		}
		// %% is a percent sign
		hangs := fmt.Sprintf("test $(date +%%%%s) -lt %d && %s", time.Now().Add(40*time.Second).Unix(), hangingRestore)
		return errors.Join(configure(map[string]string{"restore_command": hangs}), p.losePrimary(ctx, p.Primary))
	}, func() error {
		if err := configure(nil); err != nil {
			// a node may have lost its power, or be diverged: the command does not hang any more
			p.note("%v", err)
		}
		// The backfill's call of restore_command may have begun while that hung, and then the fault lasts until that
		// call has ended. The process may have more work afterwards, so its end is not demanded: I9 judges the result.
		_ = p.awaitBackfill(ctx, 25*time.Second) // what hangingRestore takes, and a moment for each history file
		return allowPause(true)
	}, 60 * time.Second}
}

// awaitBackfill waits for the end of the process that archives the WAL and the history files of earlier timelines.
func (p *Play) awaitBackfill(ctx context.Context, bound time.Duration) error {
	return lab.Await(ctx, bound, time.Second, func(ctx context.Context) error {
		for _, node := range p.Lab.Nodes() {
			if _, err := p.Lab.Run(ctx, node.Name, "pgrep", "-f", string(background.BackfillArchive)); err == nil {
				return errors.New(string(background.BackfillArchive) + " still runs on " + node.Name)
			}
		}
		return nil
	})
}

// useArchiveAgain restarts the standbys that run without restore_command after an earlier play, or with the agent's
// filter.
func (p *Play) useArchiveAgain(ctx context.Context) error {
	for _, node := range p.Standbys {
		source, err := p.Lab.SQL(ctx, node, "select source from pg_settings where name = 'restore_command'")
		if err == nil && source == "command line" {
			p.Allow.Starts[node]++
			err = errors.Join(p.Lab.StopCluster(ctx, node), p.Lab.StartCluster(ctx, node), p.ready(ctx))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// rebuildWait is the time for a fenced node to come back, which lossOfTwoInTurn makes 45 s, and to be found diverged.
const rebuildWait = 90 * time.Second

// lossOfTwoInTurn has a timeline begun that the next primary does not hold, and that nobody is there to tell of: nobody
// can stream from who has begun it, and that one stays away until the next promotion. The archive takes nothing
// meanwhile, or a standby could restore that timeline.
func (p *Play) lossOfTwoInTurn(ctx context.Context) trigger {
	const away = 45 * time.Second
	one, other := p.Standbys[0], p.Standbys[1]
	return trigger{"power loss of the primary, and of the next one, which nobody can follow", func() error {
		err := errors.Join(p.Lab.BlockPort(ctx, one, other, pgPort), p.Lab.BlockPort(ctx, other, one, pgPort),
			hangArchive(p.Lab))
		if err != nil {
			return err
		}
		began := time.Now()
		if err := p.losePrimary(ctx, p.Primary); err != nil {
			return err
		}
		next, err := p.awaitPromotion(ctx, began, 60*time.Second)
		if err != nil {
			return err
		}
		// The old primary comes back, could follow as well, and may be the one that is promoted next: it has lost the
		// failpoint.
		if err := errors.Join(p.Lab.BlockPort(ctx, next, p.Primary, pgPort), p.awaitPower(ctx, p.Primary),
			p.setFailpoint(ctx, p.armed)); err != nil {
			return err
		}
		// If the old primary joined after the next loss, it could become the DC and miss it; see awaitCoordinator.
		p.awaitJoined(ctx, p.Primary)
		if killingOf(p.Variant).what == killNode { // a third node is lost meanwhile, and there is no quorum
			p.Allow.Serve += away
			p.Allow.Uncounted += away
		}
		if err := p.Lab.SetFencing(ctx, lab.FencingMode{Reboot: away}); err != nil {
			return err
		}
		if err := p.losePrimary(ctx, next); err != nil {
			return err
		}
		return errors.Join(releaseArchive(p.Lab), p.awaitFenced(ctx, next),
			p.Lab.SetFencing(ctx, lab.FencingMode{Reboot: p.stand.reboot()}))
	}, func() error {
		err := p.eachOf(p.Standbys, func(n string) error { return p.unblock(ctx, n) })
		return errors.Join(err, p.rebuildOneOfTwo(ctx))
	}, 60 * time.Second}
}

// rebuildOneOfTwo does what an administrator has to do where both primaries that were lost come back with WAL that
// nobody had: with synchronous replication no commit is acknowledged before.
func (p *Play) rebuildOneOfTwo(ctx context.Context) error {
	if p.Mode != Sync {
		return nil
	}
	if p.shape().unaided() {
		p.Allow.Serve += rebuildWait // for the first of their repairs
		p.Allow.Uncounted += rebuildWait
		return nil
	}
	for end := time.Now().Add(rebuildWait); time.Now().Before(end); {
		now := p.behindNow(ctx)
		if now.status != nil && slices.ContainsFunc(p.nodes(), func(n string) bool {
			return now.status.Nodes[n].Streaming
		}) {
			return nil
		}
		if diverged := now.diverged(); len(diverged) == len(p.nodes())-1 {
			node := slices.Min(slices.Collect(maps.Keys(diverged)))
			p.Allow.Serve += rebuildWait
			return p.settleDiverged(ctx, node, diverged[node])
		}
		if err := lab.Pause(ctx, time.Second); err != nil {
			return err
		}
	}
	return nil // what is missing then is found by who waits for writes
}

// awaitPower waits for the end of a fenced node's reboot.
func (p *Play) awaitPower(ctx context.Context, node string) error {
	return lab.Await(ctx, 30*time.Second, 100*time.Millisecond, func(ctx context.Context) error {
		power, err := p.Lab.Power(ctx)
		if err != nil {
			return err
		}
		if !power[node].Powered {
			return errors.New(node + " has no power")
		}
		return nil
	})
}

// losePrimary takes a primary's power away.
func (p *Play) losePrimary(ctx context.Context, node string) error {
	p.Allow.AsyncLoss = true
	p.Allow.Fencings[node]++
	p.Allow.Diverging = append(p.Allow.Diverging, node)
	return p.Lab.KillNode(ctx, node)
}
