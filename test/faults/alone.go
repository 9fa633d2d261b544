package faults

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"strings"
	"time"

	"pgsqlms/metadata"
	"pgsqlms/test/lab"
)

// waitWatched is how long standbys that run and have a quorum are watched for a promotion that must not come: a wrong
// one takes seconds.
const waitWatched = 10 * time.Second

// afterAlone is what it allows that a primary is lost which may have gone on alone: nobody else is promoted.
func afterAlone(p *Play) Allowance {
	a := losing(p)
	a.FencedFirst, a.Diverging, a.Forked = "", nil, p.Standbys // not forked, and not to be promoted either
	a.Starts = each(refused, p.Standbys...)
	a.Starts[p.Primary] = 2 // by a demotion for want of quorum or after a refusal, and after its boot
	a.Serve += streamTime + waitWatched
	return a
}

// coldStartAfterAlone has the CIB of a node win that does not know that the primary went on alone. A node that is its
// own coordinator for a while raises the epoch of its copy.
func coldStartAfterAlone() Fault {
	return Fault{
		ID:    "F33",
		Title: "the primary goes on alone, all nodes lose their power, and the one that does not know it boots first",
		Must:  "no standby is promoted; the last primary is, and no acknowledged row is lost",
		Modes: []Mode{Sync}, Fits: mayGoAlone, Needs: Shape{Nodes: 3, KeepList: metadata.SyncPrefer},
		Play: func(ctx context.Context, p *Play) error {
			p.Allow = afterAlone(p)
			p.Allow.Serve += streamTime + waitWatched // the standbys boot first, and are watched twice
			stale, informed, err := p.goAlone(ctx)
			if err != nil {
				return err
			}
			p.Allow.Fencings[stale] = 1
			ofPrimary, err := p.adminEpoch(ctx, p.Primary)
			if err != nil {
				return err
			}
			if err := p.powerLoss(ctx, p.Primary, informed); err != nil {
				return err
			}
			if err := p.boot(ctx, stale); err != nil {
				return err
			}
			if err := p.awaitCoordinator(ctx, stale); err != nil {
				return err
			}
			if err := p.boot(ctx, informed); err != nil {
				return err
			}
			if err := p.awaitFenced(ctx, p.Primary); err != nil {
				return err
			}
			if err := p.nobodyPromoted(ctx, waitWatched); err != nil {
				return err
			}
			return p.resumeAfterColdStart(ctx, informed, ofPrimary)
		},
	}
}

// resumeAfterColdStart ends the standby mode of a node, and then gives the last primary its power back.
//
// The power loss can take the last change of the CIB from that node's disk, and leave it on the primary's. If that
// change has raised admin_epoch, the primary's CIB wins, and brings the standby mode back. Only then is the mode ended
// again, as the manual says under "Mode left on".
func (p *Play) resumeAfterColdStart(ctx context.Context, node string, primaryEpoch int) error {
	epoch, err := p.adminEpoch(ctx, node)
	if err != nil {
		return err
	}
	if err := p.standbyMode(ctx, node, "off"); err != nil {
		return err
	}
	if err := p.promotedOnlyWithPrimary(ctx); err != nil || epoch >= primaryEpoch {
		return err
	}
	p.note("the standbys had booted with admin_epoch %d, and %s had %d", epoch, p.Primary, primaryEpoch)
	return p.standbyMode(ctx, node, "off")
}

// adminEpoch returns that of a node's CIB.
func (p *Play) adminEpoch(ctx context.Context, node string) (int, error) {
	text, err := p.Lab.Run(ctx, node, "cibadmin", "--query")
	if err != nil {
		return 0, err
	}
	var cib struct {
		AdminEpoch int `xml:"admin_epoch,attr"`
	}
	err = xml.Unmarshal([]byte(text), &cib)
	return cib.AdminEpoch, err
}

// goAlone leaves the primary acknowledging commits alone. One standby's node is in standby mode and knows it. The other
// one has lost its power before, and is not the coordinator: the election of another one would raise the epoch of the
// others' CIB.
func (p *Play) goAlone(ctx context.Context) (stale, informed string, err error) {
	status, err := p.Lab.Status(ctx)
	if err != nil {
		return "", "", err
	}
	stale, informed = p.Standbys[0], p.Standbys[1]
	if status.DC == stale {
		stale, informed = informed, stale
	}
	if err := p.takeOut(ctx, informed); err != nil {
		return "", "", err
	}
	if err := p.loseForGood(ctx, stale); err != nil {
		return "", "", err
	}
	if err := p.awaitList(ctx, p.Primary); err != nil {
		return "", "", err
	}
	return stale, informed, p.awaitWrites(ctx, time.Now(), promoteTime)
}

// promotedOnlyWithPrimary watches that nobody is promoted while the standbys run, and gives the last primary its power
// back.
func (p *Play) promotedOnlyWithPrimary(ctx context.Context) error {
	err := lab.Await(ctx, guaranteedTime, 200*time.Millisecond, func(ctx context.Context) error {
		return p.eachOf(p.Standbys, func(node string) error {
			_, err := p.Lab.SQL(ctx, node, "select 1")
			return err
		})
	})
	if err != nil && ctx.Err() == nil {
		return breach(I5, "the standbys are not started: %v", err)
	}
	if err := p.nobodyPromoted(ctx, waitWatched); err != nil {
		return err
	}
	back := time.Now()
	if err := p.boot(ctx, p.Primary); err != nil {
		return err
	}
	return p.awaitSuccessor(ctx, back, streamTime+30*time.Second)
}

// cutWhileGoingAlone has the record that says "alone" reach no other node. The write returns all the same, once the
// primary's node is a partition of its own.
func cutWhileGoingAlone() Fault {
	const fencing = 10 * time.Second
	return Fault{
		ID:    "F34",
		Title: "Corosync's network of the primary cut while it writes that it goes on alone; fencing takes 10 s",
		Must:  "the others wait for the last primary, and no acknowledged row is lost",
		Modes: []Mode{Sync}, Fits: mayGoAlone, Needs: Shape{Nodes: 3, KeepList: metadata.SyncPrefer}, Spoils: true,
		Play: func(ctx context.Context, p *Play) error {
			last, out := p.Standbys[0], p.Standbys[1]
			p.Allow = afterAlone(p)
			p.Allow.Serve += fencing
			if err := p.Lab.SetFencing(ctx, lab.FencingMode{Delay: fencing, Reboot: -1}); err != nil {
				return err
			}
			if err := p.takeOut(ctx, out); err != nil {
				return err
			}
			if err := p.cutAtTheRecord(ctx, last); err != nil {
				return err
			}
			if err := p.awaitFenced(ctx, p.Primary); err != nil {
				return err
			}
			if err := errors.Join(p.Lab.Heal(ctx, p.Primary), p.letRun(ctx, out)); err != nil {
				return err
			}
			if err := p.promotedOnlyWithPrimary(ctx); err != nil {
				return err
			}
			return p.changesKept(ctx, out)
		},
	}
}

// letRun clears the ban of one standby, and the standby mode of the other.
func (p *Play) letRun(ctx context.Context, out string) error {
	return errors.Join(p.anywhere(ctx, "crm_resource", "--clear", "--resource", lab.CloneResource),
		p.standbyMode(ctx, out, "off"))
}

// changesKept wants that what letRun did with a quorum has outlived the return of the node that had none. If not it is
// done again, so that the other invariants can be checked.
func (p *Play) changesKept(ctx context.Context, out string) error {
	constraints, err := p.Lab.Run(ctx, p.Primary, "cibadmin", "--query", "--scope", "constraints")
	if err != nil || !strings.Contains(constraints, "cli-ban-") {
		return err
	}
	p.breached(I5, "the CIB that %s wrote without a quorum has replaced the majority's: a ban that was cleared is back",
		p.Primary)
	return p.letRun(ctx, out)
}

// The files by which gate and the scenario tell each other how far they are.
const (
	gateReached = "/run/gate-reached"
	gateOpen    = "/run/gate-open"
)

// gate stands in for crm_attribute, and holds up the first call with a text among its arguments, for 5 s at most.
const gate = `#!/bin/sh
case "$*" in *%s*)
	mkdir ` + gateReached + ` 2>/dev/null && timeout 5 sh -c 'until test -e ` + gateOpen + `; do sleep 0.01; done'
esac
exec /opt/crm_attribute "$@"
`

// cutAtTheRecord has Pacemaker stop the last standby, and cuts the primary off in the moment in which it writes that it
// is alone.
func (p *Play) cutAtTheRecord(ctx context.Context, last string) error {
	const tool = "/usr/sbin/crm_attribute"
	if err := p.Lab.WriteFile(p.Primary, tool+".gate", fmt.Appendf(nil, gate, p.Primary+":1:"+p.Primary), 0o755,
		""); err != nil {
		return err
	}
	if err := p.script(ctx, p.Primary, fmt.Sprintf("cp %[1]s /opt; mv %[1]s.gate %[1]s", tool)); err != nil {
		return err
	}
	err := p.inject("PostgreSQL banned from "+last, func() error { // not standby mode: its node is to fence
		return p.anywhere(ctx, "crm_resource", "--ban", "--resource", lab.CloneResource, "--node", last)
	})
	if err != nil {
		return err
	}
	if err := p.script(ctx, p.Primary, "timeout 30 sh -c 'until test -e "+gateReached+
		"; do sleep 0.01; done'"); err != nil {
		return fmt.Errorf("%s did not write that it goes on alone: %w", p.Primary, err)
	}
	if err := p.inject("Corosync's network of "+p.Primary+" cut", func() error {
		return p.Lab.CutCluster(ctx, p.Primary)
	}); err != nil {
		return err
	}
	return p.Lab.WriteFile(p.Primary, gateOpen, nil, 0o644, "")
}
