package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/pg/query"
	"pgsqlms/metadata"
	"pgsqlms/test/lab"
)

// An outage of the archive stands for a night: it lasts until PostgreSQL alone would have removed unarchived WAL from
// the standbys. A small wal_keep_size, and checkpoints on demand, make that a matter of seconds.
const (
	outageKeepSize = "32MB"
	outageSegments = 5 // more than outageKeepSize and the current segment
)

// Variants of F43: what happens while the archive is away.
const (
	rebooted     = "the primary's node is rebooted in standby mode"
	rewound      = "the primary loses its power, and is rewound"
	recloned     = "the primary loses its power, and is re-cloned"
	switchedOver = "pgsqlms switchover"
	movedTwice   = "two changes of primary in a row"
	blackedOut   = "all nodes lose their power"
)

// archiveOutage changes the primary when no standby would have the unarchived WAL by wal_keep_size.
func archiveOutage() Fault {
	events := map[string]func(*Play, context.Context) error{
		rebooted: (*Play).rebootPrimary, rewound: (*Play).loseDiverged, recloned: (*Play).loseAndReclone,
		switchedOver: (*Play).switchOverByCommand, movedTwice: (*Play).moveTwice, blackedOut: (*Play).blackOut,
	}
	return Fault{
		ID: "F43", Title: "the archive is away for longer than wal_keep_size lasts, and the primary changes",
		Must:     "once the archive is back, a restore from the earlier backup has every row, and no gap is reported",
		Variants: []string{rebooted, rewound, recloned, switchedOver, movedTwice, blackedOut},
		Fits:     func(s Shape, _ string) bool { return !s.Manual }, // which has no slots
		Bound:    10 * time.Minute,
		Prepare:  repairOfReclone(metadata.RepairOff), Restore: repairOfReclone(metadata.RepairAuto),
		Play: func(ctx context.Context, p *Play) error {
			if err := p.beginOutage(ctx); err != nil {
				return err
			}
			return events[p.Variant](p, ctx)
		},
	}
}

// repairOfReclone sets the parameter repair in the variant that re-clones a node.
func repairOfReclone(value string) func(context.Context, *Play) error {
	return func(ctx context.Context, p *Play) error {
		if p.Variant != recloned {
			return nil
		}
		return p.setParameter(ctx, metadata.Repair, value)
	}
}

// beginOutage takes the archive away, and returns when wal_keep_size has run out. The runner calls endOutage.
func (p *Play) beginOutage(ctx context.Context) error {
	if err := p.keepLittleWAL(ctx, nil); err != nil {
		return err
	}
	if err := p.inject("the archive is away", func() error { return p.takeArchiveAway(ctx) }); err != nil {
		return err
	}
	return p.outlastKeptWAL(ctx)
}

func (p *Play) takeArchiveAway(context.Context) error {
	p.outage = true
	return removeArchive(p.Lab)
}

// keepLittleWAL sets wal_keep_size to outageKeepSize, and further settings.
func (p *Play) keepLittleWAL(ctx context.Context, more map[string]string) error {
	all := settings(p.Lab, p.Mode, more)
	all["wal_keep_size"] = outageKeepSize
	if err := p.Lab.ConfigurePostgres(ctx, all); err != nil {
		return err
	}
	return p.eachOf(p.nodes(), func(node string) error {
		return lab.Await(ctx, 15*time.Second, 100*time.Millisecond, func(ctx context.Context) error {
			if size, err := p.Lab.SQL(ctx, node, "show wal_keep_size"); err != nil || size != outageKeepSize {
				return errors.Join(fmt.Errorf("wal_keep_size of %s is %q, not %s", node, size, outageKeepSize), err)
			}
			return nil
		})
	})
}

// endOutage is called when all nodes stream again. Before the archive returns, wal_keep_size runs out once more: a
// former primary then makes its first restartpoint.
func (p *Play) endOutage(ctx context.Context) error {
	if !p.outage {
		return nil
	}
	if err := p.outlastKeptWAL(ctx); err != nil {
		return err
	}
	return p.inject("the archive is back", func() error { return returnArchive(p.Lab) })
}

// outlastKeptWAL writes more segments than wal_keep_size keeps, each with an acknowledged row. Then every node removes
// the WAL that it does not need.
func (p *Play) outlastKeptWAL(ctx context.Context) error {
	primary, err := p.Lab.Primary(ctx)
	if err != nil {
		return err
	}
	for range outageSegments {
		if _, err := p.awaitAck(ctx, time.Now(), streamTime); err != nil {
			return fmt.Errorf("a row for the next segment: %w", err)
		}
		if _, err := p.Lab.SQL(ctx, primary, "select pg_switch_wal()"); err != nil {
			return err
		}
	}
	end, err := p.Lab.SQL(ctx, primary, "checkpoint; select pg_current_wal_flush_lsn()")
	if err != nil {
		return err
	}
	standbys := slices.DeleteFunc(p.nodes(), func(node string) bool { return node == primary })
	if err := p.eachOf(standbys, func(node string) error { return p.awaitReplay(ctx, node, end) }); err != nil {
		return err
	}
	if err := p.eachOf(standbys, func(node string) error { return p.restartpoint(ctx, node, end) }); err != nil {
		return err
	}
	p.note("%s has written %d segments, and all nodes have made a checkpoint at %s", primary, outageSegments, end)
	return nil
}

// restartpoint has a standby remove its old WAL. All nodes must have the WAL up to end. The standby's slots for those
// nodes are advanced first, which its agent would do within two minutes. No other slot is touched.
func (p *Play) restartpoint(ctx context.Context, standby, end string) error {
	var slots []string
	for _, node := range p.nodes() {
		slots = append(slots, query.MemberSlot(node))
	}
	_, err := p.Lab.SQL(ctx, standby, fmt.Sprintf(`select pg_replication_slot_advance(slot_name, '%[1]s')
from pg_replication_slots where slot_name = any('{%[2]s}') and not active and restart_lsn < '%[1]s'; checkpoint`,
		end, strings.Join(slots, ",")))
	return err
}

// rebootPrimary does what an administrator does for a new kernel.
func (p *Play) rebootPrimary(ctx context.Context) error {
	old, began := p.Primary, time.Now()
	p.Allow = moving(1)
	p.Allow.Starts[old] = 2 // by its demotion, and after the standby mode
	if err := p.standbyMode(ctx, old, "on"); err != nil {
		return err
	}
	if _, err := p.awaitPromotion(ctx, began, p.Allow.Serve+30*time.Second); err != nil {
		return err
	}
	if err := p.awaitRole(ctx, old, "Stopped"); err != nil {
		return err
	}
	if err := p.inject("shutdown of "+old, func() error { return p.shutDown(ctx, old) }); err != nil {
		return err
	}
	if err := p.boot(ctx, old); err != nil {
		return err
	}
	p.awaitJoined(ctx, old)
	if p.shape().waitsForReturn(p.Mode) {
		p.Allow.Serve += time.Since(began)
	}
	return p.standbyMode(ctx, old, "off")
}

// shutDown takes a node's power when all is stopped and flushed.
func (p *Play) shutDown(ctx context.Context, node string) error {
	if err := p.Lab.StopCluster(ctx, node); err != nil {
		return err
	}
	if _, err := p.Lab.Run(ctx, node, "sync", "--file-system", p.Lab.PGData(), "/var/lib/pgsqlms"); err != nil {
		return err
	}
	return p.Lab.KillNode(ctx, node)
}

// loseDiverged takes the primary's power away when it has WAL that no standby has.
func (p *Play) loseDiverged(ctx context.Context) error {
	began := time.Now()
	p.Allow = losing(p)
	if err := p.divergeFar(ctx); err != nil {
		return err
	}
	p.Allow.Serve += time.Since(began) // commits have waited for the starved standbys
	if err := p.powerLoss(ctx, p.Primary); err != nil {
		return err
	}
	_, err := p.awaitPromotion(ctx, began, p.Allow.Serve+30*time.Second)
	return err
}

// loseAndReclone needs repair=off, because the agent would rewind the node.
func (p *Play) loseAndReclone(ctx context.Context) error {
	old, began := p.Primary, time.Now()
	if err := p.loseDiverged(ctx); err != nil {
		return err
	}
	err := lab.Await(ctx, streamTime+wholeSlack, time.Second, func(ctx context.Context) error {
		if p.behindNow(ctx).diverged()[old] == "" {
			return errors.New(old + " is not reported as diverged")
		}
		return nil
	})
	if err == nil {
		p.Allow.allowRebuilding(old)
		p.rejoined = append(p.rejoined, old)
		err = p.command(ctx, old, "rejoin", "--clone", "--checkpoint", "--yes")
	}
	if err != nil && ctx.Err() == nil {
		return breach(I5, "%v", err)
	}
	if p.shape().waitsForReturn(p.Mode) {
		p.Allow.Serve += time.Since(began)
	}
	return err
}

func (p *Play) switchOverByCommand(ctx context.Context) error {
	p.Allow = moving(1)
	p.Allow.Starts[p.Primary] = 1
	err := p.command(ctx, p.Primary, "switchover", p.Standbys[0], "--yes", "--allow-data-loss")
	if err != nil && ctx.Err() == nil {
		return breach(I6, "%v", err)
	}
	return err
}

// command runs a command of pgsqlms on a node. Any exit code but 0 is an error.
func (p *Play) command(ctx context.Context, node string, args ...string) error {
	return p.inject("pgsqlms "+strings.Join(args, " ")+" on "+node, func() error {
		_, err := p.Lab.Run(ctx, node, append([]string{"pgsqlms"}, args...)...)
		return err
	})
}

// moveTwice ends at a primary whose predecessor has not written the unarchived WAL itself. Of two nodes, it ends at the
// first primary.
func (p *Play) moveTwice(ctx context.Context) error {
	p.Allow = moving(2)
	from := p.Primary
	for _, to := range append(slices.Clone(p.Standbys), p.Primary)[:2] {
		if err := p.ready(ctx); err != nil {
			return err
		}
		p.Allow.Starts[from]++
		err := p.inject("move from "+from+" to "+to, func() error { return p.Lab.Move(ctx, to) })
		if err != nil {
			return breach(I6, "%v", err)
		}
		from = to
	}
	return nil
}

// blackOut boots all nodes again, in an order that the seed draws.
func (p *Play) blackOut(ctx context.Context) error {
	return p.loseAll(ctx, p.byRoles([3]int(p.Rand.Perm(3))), false)
}
