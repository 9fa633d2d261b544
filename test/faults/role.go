package faults

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"pgsqlms/test/lab"
)

// takenBack is what an impatient administrator does: the constraint of a move is gone when only half of it is done.
func takenBack() Fault {
	const rounds = 5
	return Fault{
		ID: "F25", Title: "a move taken back while the old primary is already demoted, 5 times",
		Must:  "one promotion each, and none refused",
		Bound: 10 * time.Minute,
		Play: func(ctx context.Context, p *Play) error {
			p.Allow = moving(rounds)
			for range rounds {
				if err := p.moveTakenBack(ctx); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

// moveTakenBack takes a move back between the demotion and the promotion, or a moment later.
func (p *Play) moveTakenBack(ctx context.Context) error {
	if err := p.ready(ctx); err != nil {
		return err
	}
	if err := p.look(ctx); err != nil {
		return err
	}
	target := p.Standbys[p.Rand.IntN(len(p.Standbys))]
	p.Allow.Starts[p.Primary]++
	before, demotions := len(p.promotions()), p.demotions(p.Primary)
	if err := p.inject("move from "+p.Primary+" to "+target, func() error {
		return p.Lab.StartMove(ctx, target)
	}); err != nil {
		return err
	}
	err := lab.Await(ctx, 60*time.Second, 20*time.Millisecond, func(context.Context) error {
		if p.demotions(p.Primary) == demotions {
			return errors.New(p.Primary + " was not demoted")
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := lab.Pause(ctx, time.Duration(p.Rand.IntN(1200))*time.Millisecond); err != nil {
		return err
	}
	if err := p.inject("taken back", func() error { return p.Lab.ClearMove(ctx, target) }); err != nil {
		return err
	}
	if err := p.ready(ctx); err != nil {
		return err
	}
	if made := p.promotions()[before:]; len(made) == 0 {
		return breach(I7, "a move that was taken back made no promotion")
	} else if len(made) > 1 {
		p.remarked(I7, "one move that was taken back made %d promotions: %v", len(made), made)
	}
	return nil
}

// demotions counts those that Pacemaker has seen succeed on a node.
func (p *Play) demotions(node string) int {
	return strings.Count(strings.ToLower(p.logged(node, logPacemaker)), "result of demote operation for pgsqld on "+
		node+": ok")
}

// mutedCandidate keeps the best standby from telling anybody anything: attributes are how votes and scores travel.
func mutedCandidate() Fault {
	return Fault{
		ID: "F26", Title: "the candidate's attribute manager stopped by a signal, then the primary's node destroyed",
		Must: "another candidate is found, and the hung one is not chosen again and again", Fits: threeNodes,
		Prepare: func(ctx context.Context, p *Play) error { return p.coordinatorLast(ctx) },
		Play: func(ctx context.Context, p *Play) error {
			candidate := p.Standbys[0]
			p.Allow = losing(p)
			p.Allow.Starts[candidate] = 2
			// Pacemaker's controller leaves the cluster when it waits for the attribute manager too long
			p.Allow.Fencings[candidate] = 1
			p.Allow.Serve += 45 * time.Second // 25 s of them for the attribute manager, which may only be slow
			if p.Mode == Sync {
				// the candidate's vote settles it, or the old primary's, which is back after its reboot
				p.Allow.Serve += 40 * time.Second
				p.Allow.Starts[p.Standbys[1]] = 2
			} else {
				p.Allow.Forked = []string{candidate} // not forked, but its vote reaches nobody, and nobody waits for it
			}
			p.Allow.Uncounted = p.Allow.Serve - promoteTime // the attribute manager hangs all the while
			if err := p.inject("SIGSTOP of the attribute manager of "+candidate, func() error {
				return p.signalManager(ctx, candidate, unix.SIGSTOP)
			}); err != nil {
				return err
			}
			began := time.Now()
			if err := p.powerLoss(ctx, p.Primary); err != nil {
				return err
			}
			to, err := p.awaitPromotion(ctx, began, p.Allow.Serve+30*time.Second)
			if err == nil {
				p.note("%s is promoted", to)
				err = p.awaitWrites(ctx, time.Now(), 60*time.Second)
			}
			if cont := p.signalManager(ctx, candidate, unix.SIGCONT); err == nil {
				err = cont
			}
			return err
		},
	}
}

// coordinatorLast has Pacemaker's coordinator be neither the primary nor the best standby. One whose attribute manager
// hangs decides nothing at all, and leaves the cluster after half a minute: no agent is asked then.
func (p *Play) coordinatorLast(ctx context.Context) error {
	status, err := p.Lab.Status(ctx)
	if err != nil {
		return err
	}
	if status.DC == p.Primary {
		if err := p.Lab.Move(ctx, p.Standbys[0]); err != nil {
			return err
		}
	}
	return lab.Await(ctx, time.Minute, time.Second, func(ctx context.Context) error {
		if err := p.look(ctx); err != nil || p.Standbys[1] == status.DC {
			return err
		}
		for n, score := range []string{"990", "1000"} {
			if err := p.anywhere(ctx, "attrd_updater", "-n", "master-"+lab.Resource, "-N", p.Standbys[n], "-U",
				score); err != nil {
				return err
			}
		}
		return fmt.Errorf("the coordinator %s is the best standby", status.DC)
	})
}

// signalManager sends a signal to a node's attribute manager.
func (p *Play) signalManager(ctx context.Context, node string, sig unix.Signal) error {
	_, err := p.Lab.Run(ctx, node, "pkill", fmt.Sprintf("-%d", int(sig)), "-x", "pacemaker-attrd")
	return err
}
