package faults

import (
	"context"
	"fmt"
	"strings"
	"time"

	"pgsqlms/test/lab"
)

// moving is what so many switchovers allow. A demotion shuts PostgreSQL down cleanly, so that no start of it is a crash
// recovery.
func moving(switchovers int) Allowance {
	return Allowance{
		Promotions: Exactly(switchovers), Starts: map[string]int{}, Recoveries: map[string]int{}, Serve: promoteTime,
		Whole: streamTime,
	}
}

// manySwitchovers moves the role about under load. Every seventh is one that must not be made: its target is starved.
func manySwitchovers() Fault {
	return Fault{
		ID: "F18", Title: "switchovers under load, every seventh to a starved standby",
		Must:  "each one timeline; unsafe ones cancelled and the old primary back",
		Bound: 2 * time.Hour,
		Prepare: func(ctx context.Context, p *Play) error {
			p.Load = Load{Writers: 2, Every: 2 * time.Millisecond, Payload: 500}

			// The last scenario's backfill may still run. Each refusal by the archive costs it seconds, and
			// each switchover would make it begin again; see "The WAL archive" in docs/backups.md.
			return p.awaitBackfill(ctx, lab.HangLimit)
		},
		Play: func(ctx context.Context, p *Play) error {
			n := p.Size.Switchovers
			p.Allow = moving(n)
			for i := range n {
				p.note("switchover %d of %d", i+1, n)
				unsafe := i%7 == 6
				if err := p.switchover(ctx, unsafe); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

// restartedHandover is a planned handover whose transition Pacemaker computes anew, when the primary is down already.
// With a node off, only the old primary's word of where its WAL ends proves that nothing is missing.
func restartedHandover() Fault {
	return Fault{
		ID: "F36",
		Title: "one of four nodes off, the primary's node put into standby mode, and a node attribute changed " +
			"meanwhile",
		Must:  "a standby is promoted within seconds",
		Modes: []Mode{Sync}, Fits: threeNodes, Needs: Shape{Nodes: 4}, Spoils: true,
		Play: func(ctx context.Context, p *Play) error {
			off := p.lastStandby()
			p.Allow = moving(1)
			p.Allow.Starts = map[string]int{p.Primary: 2, off: 1} // by its demotion, and after the standby mode
			p.Allow.Recoveries, p.Allow.Fencings = each(1, off), each(1, off)
			if err := p.loseForGood(ctx, off); err != nil {
				return err
			}
			began := time.Now()
			err := p.inject("standby mode of "+p.Primary+" on, and an attribute changed once its postmaster is gone",
				func() error {
					return p.script(ctx, p.Primary, fmt.Sprintf(`crm_attribute --node %s --name standby --update on
timeout 30 sh -c 'while test -e %s/postmaster.pid; do sleep 0.01; done'
attrd_updater --name unrelated --update 1`, p.Primary, p.Lab.PGData()))
				})
			if err != nil {
				return err
			}
			if err := p.awaitSuccessor(ctx, began, p.Allow.Serve+30*time.Second); err != nil {
				return err
			}
			if err := p.standbyMode(ctx, p.Primary, "off"); err != nil {
				return err
			}
			return p.boot(ctx, off)
		},
	}
}

// loseForGood takes a standby's power away, and waits until the cluster has dealt with that. The node stays off.
func (p *Play) loseForGood(ctx context.Context, standby string) error {
	if err := p.staysDown(ctx); err != nil {
		return err
	}
	if err := p.powerLoss(ctx, standby); err != nil {
		return err
	}
	if err := p.awaitFenced(ctx, standby); err != nil {
		return err
	}
	return p.awaitRole(ctx, standby, "Stopped")
}

// switchover moves the role to one of the standbys, drawn by chance, and waits until the cluster is whole again.
func (p *Play) switchover(ctx context.Context, unsafe bool) error {
	if err := p.ready(ctx); err != nil {
		return err
	}
	if err := p.look(ctx); err != nil {
		return err
	}
	target := p.Standbys[p.Rand.IntN(len(p.Standbys))]
	before := len(p.promotions())
	p.Allow.Starts[p.Primary]++
	var err error
	if unsafe {
		err = p.unsafeSwitchover(ctx, target)
	} else {
		err = p.inject("move from "+p.Primary+" to "+target, func() error { return p.Lab.Move(ctx, target) })
	}
	if err != nil {
		return breach(I6, "%v", err)
	}
	want := target
	if unsafe {
		want = p.Primary
	}
	made := p.promotions()[before:]
	if len(made) != 1 || made[0].node != want {
		var nodes []string
		for _, one := range made {
			nodes = append(nodes, one.node)
		}
		return breach(I7, "a switchover from %s to %s (unsafe: %t) promoted %v, expected %s alone", p.Primary, target,
			unsafe, nodes, want)
	}
	return nil
}

// ready waits for the next switchover's begin.
func (p *Play) ready(ctx context.Context) error {
	bounded, cancel := context.WithTimeout(ctx, p.Allow.Whole+wholeSlack)
	defer cancel()
	if err := p.Lab.WaitWhole(bounded); err != nil {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return breach(I5, "%s", missingIn(err))
	}
	return nil
}

// unsafeSwitchover asks for one to a standby that lacks the primary's last WAL, and waits until the primary is back.
func (p *Play) unsafeSwitchover(ctx context.Context, target string) error {
	p.Allow.Starts[target]++ // a failed promotion is followed by a stop and a start
	p.Allow.Reasons = append(p.Allow.Reasons, `promote on `+target+`: .*switchover cancelled`)
	if err := p.starve(ctx, target); err != nil {
		return err
	}
	began := time.Now()
	if err := p.inject("move from "+p.Primary+" to the starved "+target, func() error {
		return p.Lab.StartMove(ctx, target)
	}); err != nil {
		return err
	}
	err := lab.Await(ctx, 60*time.Second, 100*time.Millisecond, func(context.Context) error {
		for _, failure := range p.logOf(target).Failures {
			if failure.Operation == "promote" && failure.At.After(began) &&
				strings.Contains(failure.Reason, "switchover cancelled") {
				return nil
			}
		}
		return fmt.Errorf("the switchover to %s was not cancelled", target)
	})
	if err != nil {
		return err
	}
	if _, err := p.awaitPromotion(ctx, began, 60*time.Second); err != nil {
		return err
	}
	if p.shape().pair() && p.Mode == Sync { // commits wait for the starved one, which connects anew afterwards
		p.Allow.Serve = max(p.Allow.Serve, time.Since(began)+promoteTime)
	} else if err := p.awaitWrites(ctx, time.Now(), 60*time.Second); err != nil {
		return err
	}
	if err := p.Lab.ClearMove(ctx, target); err != nil {
		return err
	}
	if err := p.Lab.Unblock(ctx, p.Primary); err != nil {
		return err
	}
	// Pacemaker remembers the failed promotion, and recovers from it again after a later demotion of that node.
	_, err = p.Lab.Run(ctx, p.Primary, "crm_resource", "--cleanup", "--resource", lab.Resource, "--node", target)
	return err
}
