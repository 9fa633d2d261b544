package faults

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pgsqlms/test/lab"
)

// Variants of the thawed primary: its power goes while Pacemaker deals with the two promoted nodes, or when that is
// over.
const (
	offAmidst     = "8 s too early"
	offAfterwards = "20 s too early"
)

// thawedPrimary is an old primary that rejoins the cluster as the promoted node, beside its successor. Pacemaker then
// has two, and demotes the successor.
func thawedPrimary() Fault {
	const late = 500 * time.Millisecond
	return Fault{
		ID:    "F30",
		Title: "the primary's node frozen, the fence device says \"done\" too early, thawed 0.5 s after the promotion",
		Must:  "the old primary does not override its successor, and no acknowledged row is lost",
		Modes: []Mode{Sync}, Variants: []string{offAmidst, offAfterwards}, Every: true, Fits: threeNodes,
		Play: func(ctx context.Context, p *Play) error {
			old, early := p.Primary, 8*time.Second
			if p.Variant == offAfterwards {
				early = 20 * time.Second
			}
			p.Allow = outliving(p, early)
			if err := errors.Join(p.prefer(ctx, old),
				p.Lab.SetFencing(ctx, lab.FencingMode{Early: early})); err != nil {
				return err
			}
			began := time.Now()
			if err := p.inject("freeze of "+old, func() error { return p.freeze(ctx, old) }); err != nil {
				return err
			}
			p.Allow.Frozen = time.Now()
			to, err := p.awaitPromotion(ctx, began, promoteTime+30*time.Second)
			if err != nil {
				return err
			}
			p.note("%s is promoted", to)
			if err := lab.Pause(ctx, late); err != nil {
				return err
			}
			if err := p.inject("thaw of "+old, func() error { return p.Lab.Thaw(ctx, old) }); err != nil {
				return err
			}
			// The device has lied once. Another fencing, of the node that it takes for gone when its power goes at
			// last, is true.
			if err := p.Lab.SetFencing(ctx, lab.FencingMode{}); err != nil {
				return err
			}
			if err := p.recordStaysTheSuccessors(ctx, to, early); err != nil {
				return err
			}
			_, err = p.Lab.Run(ctx, to, "cibadmin", "--delete", "--xml-text", `<rsc_location id="`+preference+`"/>`)
			return err
		},
	}
}

// recordStaysTheSuccessors watches a node's copy of the record until the old primary has lost its power. An older
// record may come back with its CIB; a later one must not name it.
func (p *Play) recordStaysTheSuccessors(ctx context.Context, node string, early time.Duration) error {
	watching, done := context.WithCancel(ctx)
	defer done()
	off := make(chan error, 1)
	go func() {
		off <- p.Lab.AwaitLateFencings(ctx, early)
		done()
	}()
	var successors uint64 // the serial of the last record that named another node
	for lab.Pause(watching, 300*time.Millisecond) == nil {
		record, err := p.record(watching, node)
		switch {
		case err != nil: // the CIB does not answer while the nodes join
		case record.Node != p.Primary:
			successors = record.Serial
		case successors > 0 && record.Serial > successors:
			p.breached(I2, "%s has replaced the record of its successor: %s", p.Primary, record)
			done()
		}
	}
	return <-off
}

const preference = "preferred-primary"

// prefer has Pacemaker keep a node when it finds two that are promoted. Otherwise that depends on whose monitor wrote
// the promotion scores last.
func (p *Play) prefer(ctx context.Context, node string) error {
	return p.anywhere(ctx, "cibadmin", "--create", "--scope", "constraints", "--xml-text",
		fmt.Sprintf(`<rsc_location id="%s" rsc="%s" role="Master" node="%s" score="5000"/>`, preference,
			lab.CloneResource, node))
}

// outliving is what a primary allows that rejoins after its fencing was confirmed, and loses its power so much later.
func outliving(p *Play, early time.Duration) Allowance {
	a := losing(p)
	a.Promotions = Range{1, 2}        // Pacemaker may demote the successor, and promote it or the third node afterwards
	a.Starts = each(2, p.nodes()...)  // a demotion starts a standby, and so does the recovery from a failed action
	a.Recoveries = each(2, p.Primary) // the others are shut down cleanly
	a.Fencings[p.Primary] = 2         // the loss of its power is that of a member
	a.Mute = []string{p.Primary}      // its actions stood still
	a.Serve = 2*promoteTime + early   // two failovers, the second when the power is gone
	return a
}

// oldPrimaryInTheList is an old primary that lives on outside of the cluster, and a standby whose host list leads there
// first.
func oldPrimaryInTheList() Fault {
	return Fault{
		ID: "F35", Title: "the old primary outlives a fencing that did nothing, and a standby with a host list " +
			"starts after the failover",
		Must:  "its start is refused until the old primary is off; no acknowledged row is lost",
		Modes: []Mode{Sync}, Fits: threeNodes, Needs: Shape{Nodes: 3, HostList: true}, Spoils: true,
		// the first of every list
		Prepare: func(ctx context.Context, p *Play) error { return p.Lab.Move(ctx, p.nodes()[0]) },
		Play: func(ctx context.Context, p *Play) error {
			old, late := p.Primary, p.lastStandby()
			p.Allow = losing(p)
			// the successor is refused once, until the stopped standby is a witness
			p.Allow.Starts = each(1, p.nodes()...)
			p.Allow.Serve += streamTime // the successor has no standby until the old primary is off
			p.Allow.Reasons = []string{`start on ` + late + `: .*an old primary answers`}
			if err := errors.Join(p.keepHostList(ctx, late), p.takeOut(ctx, late)); err != nil {
				return err
			}
			if err := p.outliveFencing(ctx); err != nil {
				return err
			}
			if err := p.standbyMode(ctx, late, "off"); err != nil {
				return err
			}
			if err := p.startRefused(ctx, late); err != nil {
				return err
			}
			if err := p.powerLoss(ctx, old); err != nil {
				return err
			}
			if err := p.cleanUp(ctx, late); err != nil {
				return err
			}
			if err := p.awaitWrites(ctx, time.Now(), streamTime); err != nil {
				return err
			}
			return p.boot(ctx, old)
		},
	}
}

// keepHostList makes a standby's primary_conninfo the administrator's. In the list that join has written, a start would
// put the new primary first, and never meet the old one.
func (p *Play) keepHostList(ctx context.Context, standby string) error {
	alter, err := p.Lab.SQL(ctx, standby,
		"select format('alter system set primary_conninfo = %L', current_setting('primary_conninfo'))")
	if err == nil {
		_, err = p.Lab.SQL(ctx, standby, alter)
	}
	return err
}

// outliveFencing leaves the primary running and in reach, without Pacemaker, and another node promoted.
func (p *Play) outliveFencing(ctx context.Context) error {
	if err := p.Lab.SetFencing(ctx, lab.FencingMode{Early: -1}); err != nil {
		return err
	}
	began := time.Now()
	err := p.inject("cut of "+p.Primary+", and kill -9 of its Corosync", func() error {
		return errors.Join(p.Lab.Cut(ctx, p.Primary), p.Lab.KillCorosync(p.Primary))
	})
	if err != nil {
		return err
	}
	to, err := p.awaitPromotion(ctx, began, promoteTime+30*time.Second)
	if err != nil {
		return err
	}
	p.note("%s is promoted", to)
	if err := p.awaitRole(ctx, to, "Promoted"); err != nil {
		return err
	}
	return p.inject("the network of "+p.Primary+" is mended", func() error { return p.Lab.Heal(ctx, p.Primary) })
}

// startRefused waits until the start of a standby has failed, and wants that it does not stream from the old primary
// instead.
func (p *Play) startRefused(ctx context.Context, standby string) error {
	var streams bool
	err := lab.Await(ctx, 30*time.Second, 200*time.Millisecond, func(ctx context.Context) error {
		for _, failure := range p.logOf(standby).Failures {
			if failure.Operation == "start" {
				p.note("refused: %s", failure)
				return nil
			}
		}
		n, err := p.Lab.SQL(ctx, p.Primary,
			"select count(*) from pg_stat_replication where flush_lsn is not null and application_name = '"+standby+"'")
		if streams = n == "1"; streams {
			return nil
		}
		return errors.Join(fmt.Errorf("the start on %s was not refused", standby), err)
	})
	switch {
	case err != nil && ctx.Err() == nil:
		return breach(I8, "%v", err)
	case streams:
		// With the old primary off, the rows are counted on its successor.
		return errors.Join(breach(I2, "%s streams from the old primary %s", standby, p.Primary),
			p.powerLoss(ctx, p.Primary))
	}
	return err
}
