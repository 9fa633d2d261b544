package faults

import (
	"context"
	"errors"
	"time"

	"pgsqlms/test/lab"
)

// Variants of F44 and F45: when the primary's node is lost.
const (
	inBulk        = "during bulk writes"
	atSegmentEnd  = "at a segment's end"
	inLargeRecord = "within a record of three segments"
)

// cuts bring each of these moments about.
var cuts = map[string]func(*Play, context.Context, string) error{
	inBulk: (*Play).writeInBulk, atSegmentEnd: (*Play).stopAtSegmentEnd, inLargeRecord: (*Play).stopInLargeRecord,
}

// lossAmidstWAL leaves standbys that have received more than the next timeline keeps.
func lossAmidstWAL() Fault {
	return Fault{
		ID: "F44", Title: "the primary's node destroyed in the middle of a WAL record",
		Must:     "the other standby follows from the fork, without a panic, and clients write again",
		Variants: []string{inBulk, atSegmentEnd, inLargeRecord},
		Play: func(ctx context.Context, p *Play) error {
			p.Allow = losingAmidstWAL(p)
			return p.loseAmidstWAL(ctx)
		},
	}
}

// losingAmidstWAL allows each standby one start, by which its agent may make it begin at the fork.
func losingAmidstWAL(p *Play) Allowance {
	a := losing(p)
	a.Starts = each(1, p.nodes()...)
	a.Serve += 3 * segmentMB * perMB
	return a
}

// loseAmidstWAL returns when another node is promoted.
func (p *Play) loseAmidstWAL(ctx context.Context) error {
	err := p.inject("power loss of "+p.Primary+" "+p.Variant, func() error {
		return p.powerLossAt(ctx, p.Primary, p.Variant, nil)
	})
	if err != nil {
		return err
	}
	_, err = p.awaitPromotion(ctx, p.fault, p.Allow.Serve+30*time.Second)
	return err
}

// powerLossAt takes a primary's power at one of those moments. It does so even if the moment does not come, since that
// ends the filters and the stopped processes. brink, if set, is done just before.
func (p *Play) powerLossAt(ctx context.Context, primary, moment string, brink func() error) error {
	err := cuts[moment](p, ctx, primary)
	if err == nil && brink != nil {
		err = brink()
	}
	err = errors.Join(err, p.Lab.KillNode(context.WithoutCancel(ctx), primary))
	p.clientsHeld.Store(false)
	p.noteWALEnds(ctx, primary)
	return err
}

// secondLoss leaves the first commits of a timeline on one standby, which has only just begun to follow it.
func secondLoss() Fault {
	return Fault{
		ID: "F45", Title: "as F44, and the new primary's node destroyed as soon as it has acknowledged a commit",
		Must:  "no acknowledged row is lost; the election may wait for the second node",
		Modes: []Mode{Sync}, Variants: []string{inBulk, atSegmentEnd, inLargeRecord}, Fits: threeNodes,
		Play: func(ctx context.Context, p *Play) error {
			p.Allow = losingAmidstWAL(p)
			if err := p.staysDown(ctx); err != nil {
				return err
			}
			if err := p.loseAmidstWAL(ctx); err != nil {
				return err
			}
			second, err := p.loseSuccessor(ctx)
			if err != nil {
				return err
			}
			return p.returnInTurn(ctx, second)
		},
	}
}

// loseSuccessor does not wait for a probe, in whose time the standby could mend its WAL.
func (p *Play) loseSuccessor(ctx context.Context) (string, error) {
	p.injecting.RLock()
	defer p.injecting.RUnlock()
	if err := p.awaitWrites(ctx, time.Now(), p.Allow.Serve); err != nil {
		return "", err
	}
	ack, _ := p.clients.vip.Newest()
	p.Allow.Promotions, p.Allow.Starts = Exactly(2), each(refused, p.nodes()...)
	p.Allow.Fencings[ack.Node] = 1
	p.Allow.Diverging = append(p.Allow.Diverging, ack.Node)
	p.Allow.Serve += streamTime + waitWatched + repairTime // the only other node may need a repair to confirm commits
	return ack.Node, p.powerLoss(ctx, ack.Node)
}

// returnInTurn boots the first primary, which makes a quorum, and the second one when the election has had its time.
func (p *Play) returnInTurn(ctx context.Context, second string) error {
	if err := p.boot(ctx, p.Primary); err != nil {
		return err
	}
	if err := p.awaitFenced(ctx, second); err != nil {
		return err
	}
	err := lab.Await(ctx, waitWatched, 100*time.Millisecond, func(context.Context) error {
		if len(p.promotions()) < 2 {
			return errors.New("nobody is promoted")
		}
		return nil
	})
	if err != nil {
		p.note("the election waits for %s", second)
	}
	return p.boot(ctx, second)
}
