package faults

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pgsqlms/test/lab"
)

// Variants of F22: who starts the old primary.
const (
	byTheCluster = "started by the cluster"
	thenByHand   = "then started by hand, as a standby"
)

// divergedConfirmer is an old primary that has more WAL than the new one, none of it the new one's. PostgreSQL's WAL
// receiver tells at first how far it has replayed, on whatever timeline: a primary that hears it takes its own commits
// for confirmed.
func divergedConfirmer() Fault {
	return Fault{
		ID: "F22", Title: "the old primary returns diverged, the other standby blocked, a commit hanging",
		Must:  "the commit goes on hanging",
		Modes: []Mode{Sync}, Variants: []string{byTheCluster, thenByHand}, Fits: threeNodes,
		Needs: Shape{Manual: true}, // where neither a repair nor a primary that goes on alone ends the wait
		Play: func(ctx context.Context, p *Play) error {
			old := p.Primary
			p.Allow = losing(p)
			p.Allow.Starts[old] = 2          // one that is refused by what it meets, and the copy's
			p.Allow.Serve += 2 * time.Minute // the old primary's return is watched while nobody can write
			if err := p.divergeFar(ctx); err != nil {
				return err
			}
			began := time.Now()
			if err := p.powerLoss(ctx, old); err != nil {
				return err
			}
			next, err := p.awaitPromotion(ctx, began, 60*time.Second)
			if err != nil {
				return err
			}
			if err := p.awaitWrites(ctx, time.Now(), 30*time.Second); err != nil {
				return err
			}
			return p.returnToHangingCommit(ctx, old, next, p.standbysBut(next)[0])
		},
	}
}

// standbysBut are the standbys of before without one.
func (p *Play) standbysBut(node string) []string {
	var others []string
	for _, standby := range p.Standbys {
		if standby != node {
			others = append(others, standby)
		}
	}
	return others
}

// divergeFar leaves the primary with some MB of WAL that no standby has, and that nobody was told of. They are in the
// segment in which the next timeline begins: from a later one PostgreSQL does not even begin to receive.
func (p *Play) divergeFar(ctx context.Context) error {
	if _, err := p.Lab.SQL(ctx, p.Primary, "select pg_switch_wal()"); err != nil {
		return err
	}
	if err := p.awaitWrites(ctx, time.Now(), 15*time.Second); err != nil {
		return err
	}
	for _, standby := range p.Standbys {
		if err := p.starve(ctx, standby); err != nil {
			return err
		}
	}
	return p.inject("8 MB of WAL that only "+p.Primary+" has", func() error {
		_, err := p.Lab.SQL(ctx, p.Primary, "set synchronous_commit = local; create table alone as select "+
			"repeat(md5(i::text), 32) from generate_series(1, 7500) i")
		return err
	})
}

// returnToHangingCommit gives a node its power back while a commit of the primary waits for a standby that hears
// nothing.
func (p *Play) returnToHangingCommit(ctx context.Context, old, primary, blocked string) error {
	err := p.inject("replication from "+primary+" to "+blocked+" cut", func() error {
		return p.Lab.BlockPort(ctx, primary, blocked, pgPort)
	})
	if err != nil {
		return err
	}
	commit, err := p.hangingCommit(ctx, primary)
	if err != nil {
		return err
	}
	if err := p.boot(ctx, old); err != nil {
		return err
	}
	err = p.goesOnHanging(ctx, commit, old, primary)
	if len(p.logOf(old).Starts) > 0 {
		p.breached(I4, "PostgreSQL of %s was started, although its WAL has left the primary's history", old)
	}
	if err == nil && p.Variant == thenByHand {
		err = p.startByHand(ctx, commit, old, primary)
	}
	if err != nil {
		return err
	}
	if err := p.inject("replication mended", func() error { return p.Lab.Unblock(ctx, primary) }); err != nil {
		return err
	}
	select {
	case err := <-commit:
		return err
	case <-time.After(guaranteedTime):
		return breach(I6, "the commit still hangs %s after %s can confirm it", guaranteedTime, blocked)
	}
}

// startByHand does what the agent has refused. PostgreSQL connects to the primary by itself. It gets no archive: with
// the new timeline's history file from there, the segment switch does not stop it ("Diverged node started" in
// docs/dev/rare-limits.md).
func (p *Play) startByHand(ctx context.Context, commit <-chan error, old, primary string) error {
	p.Allow.Starts[old]++
	if err := p.Lab.WriteFile(old, p.Lab.PGData()+"/standby.signal", nil, 0o600, "postgres"); err != nil {
		return err
	}
	if err := p.inject("PostgreSQL of "+old+" started by hand", func() error {
		return p.Lab.PgCtl(ctx, old, "start", "--options", "-c restore_command=")
	}); err != nil {
		return err
	}
	if err := p.goesOnHanging(ctx, commit, old, primary); err != nil {
		return err
	}
	return p.Lab.PgCtl(ctx, old, "stop")
}

// hangingCommit begins a commit on a node that nobody can confirm, and returns when it waits. The channel tells how it
// ended.
func (p *Play) hangingCommit(ctx context.Context, node string) (<-chan error, error) {
	conn, err := p.connect(ctx, node, node)
	if err != nil {
		return nil, err
	}
	ended := make(chan error, 1)
	go func() {
		err := conn.Exec(ctx, "create table if not exists held (n int); insert into held values (1)").Close()
		ended <- errors.Join(err, conn.Close(context.WithoutCancel(ctx)))
	}()
	waits := fmt.Sprintf("select count(*) from pg_stat_activity where pid = %d and wait_event = 'SyncRep'", conn.PID())
	return ended, lab.Await(ctx, 10*time.Second, 50*time.Millisecond, func(ctx context.Context) error {
		if n, err := p.Lab.SQL(ctx, node, waits); err != nil || n != "1" {
			return errors.Join(fmt.Errorf("the commit on %s does not wait for a standby: %q", node, n), err)
		}
		return nil
	})
}

// goesOnHanging watches the commit until the cluster has found out what the node is that has come back, and some
// seconds more.
func (p *Play) goesOnHanging(ctx context.Context, commit <-chan error, old, primary string) error {
	const most, more = 75 * time.Second, 8 * time.Second
	end := time.Now().Add(most)
	known := false
	for time.Now().Before(end) {
		select {
		case err := <-commit:
			if err != nil {
				return err
			}
			return breach(I1, "a commit on %s was acknowledged when %s came back, which does not hold it; nobody "+
				"else could confirm it", primary, old)
		default:
		}
		if said := p.behindNow(ctx).diverged()[old]; said != "" && !known {
			p.note("%s is found: %s", old, said)
			known, end = true, time.Now().Add(more)
		}
		if err := lab.Pause(ctx, 300*time.Millisecond); err != nil {
			return err
		}
	}
	p.note("the commit still hangs (%s found diverged: %t)", old, known)
	return nil
}

// Variants of a fencing that was no fencing: how long the old primary goes on.
const (
	untilNoQuorum = "Pacemaker stops the old primary for want of quorum"
	untilPower    = "the old primary goes on until its power is off"
)

// lyingFencing leaves two primaries, each with clients and standbys in reach. Who has voted for the one must not
// confirm the other's.
func lyingFencing() Fault {
	const early = 10 * time.Second
	return Fault{
		ID: "F23", Title: "the fence device says \"done\" 10 s too early, only Corosync's network cut",
		Must:  "no acknowledged row is lost, no two nodes acknowledge",
		Modes: []Mode{Sync}, Variants: []string{untilPower, untilNoQuorum}, Fits: threeNodes,
		Prepare: func(ctx context.Context, p *Play) error {
			if p.Variant != untilPower {
				return nil
			}
			return p.quorumPolicy(ctx, "freeze")
		},
		Restore: heedQuorum,
		Play: func(ctx context.Context, p *Play) error {
			p.Allow = losing(p)
			// A candidate that has noticed it waits for the power to be off, and is started anew for each promotion
			// that it refuses.
			p.Allow.Starts = each(refused, p.Standbys...)
			p.Allow.Starts[p.Primary] = 2
			p.Allow.Serve += early + 15*time.Second
			p.Allow.Uncounted = early
			if err := p.Lab.SetFencing(ctx, lab.FencingMode{Early: early, Reboot: -1}); err != nil {
				return err
			}
			began := time.Now()
			if err := p.inject("Corosync's network of "+p.Primary+" cut", func() error {
				return p.Lab.CutCluster(ctx, p.Primary)
			}); err != nil {
				return err
			}
			to, err := p.awaitPromotion(ctx, began, 90*time.Second)
			if err != nil {
				return err
			}
			p.note("%s is promoted", to)
			return p.afterTheLie(ctx)
		},
	}
}

// afterTheLie waits until the old primary has lost its power in earnest, and gives it back, with the network.
func (p *Play) afterTheLie(ctx context.Context) error {
	err := lab.Await(ctx, 60*time.Second, 100*time.Millisecond, func(ctx context.Context) error {
		power, err := p.Lab.Power(ctx)
		if err != nil || power[p.Primary].Powered {
			return errors.Join(fmt.Errorf("%s still has power", p.Primary), err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	p.note("the power of %s is off", p.Primary)
	if err := p.Lab.Heal(ctx, p.Primary); err != nil {
		return err
	}
	return p.boot(ctx, p.Primary)
}
