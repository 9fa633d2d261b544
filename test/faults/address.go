package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/test/lab"
)

// hasAddress is Fault.Fits for a scenario about the virtual IP that init sets up.
func hasAddress(s Shape, _ string) bool { return s.clientNetwork() }

// Variants of F40.
const (
	removedOnce  = "once"
	removedOften = "seven times, each as soon as it is back"
)

// removedAddress is what systemd-networkd does at a restart to the addresses that it has not set.
func removedAddress() Fault {
	return Fault{
		ID: "F40", Title: "the virtual IP is removed from its interface",
		Must:     "it is back within a minute each time, and its failures expire",
		Variants: []string{removedOften, removedOnce}, Fits: hasAddress, Bound: 12 * time.Minute,
		Play: func(ctx context.Context, p *Play) error {
			times := map[string]int{removedOnce: 1, removedOften: 7}[p.Variant]
			p.allowMoves(Range{Max: times / removalsPerMove})
			for i := range times {
				if err := p.inject(fmt.Sprintf("removal %d of the virtual IP", i+1), func() error {
					return p.removeAddress(ctx)
				}); err != nil {
					return err
				}
				p.injected = time.Now()
				if err := p.awaitWrites(ctx, p.injected, guaranteedTime); err != nil {
					return err
				}
			}
			return p.addressRecovers(ctx)
		},
	}
}

// removalsPerMove is how many removals in a row explain that the primary moves: the address's migration-threshold.
const removalsPerMove = 5

// removeAddress removes the virtual IP from the node that has it.
func (p *Play) removeAddress(ctx context.Context) error {
	if !slices.ContainsFunc(p.nodes(), func(node string) bool { return p.Lab.RemoveVIP(ctx, node) == nil }) {
		return errors.New("no node has the virtual IP")
	}
	return nil
}

// allowMoves allows so many switchovers and nothing else, and demands the second guarantee.
func (p *Play) allowMoves(moves Range) {
	p.Allow = moving(0)
	p.Allow.Promotions, p.Allow.Starts = moves, each(moves.Max, p.nodes()...) // a demotion starts a standby
	p.Allow.Serve, p.Allow.Back = guaranteedTime, guaranteedTime
}

// lostLink is a cable that is pulled, or a port of the switch that fails. Corosync has another network.
func lostLink() Fault {
	return Fault{
		ID: "F41", Title: "the primary's link to the clients loses its carrier",
		Must: "the primary moves, clients write within a minute, and it does not move back",
		Fits: hasAddress,
		Play: func(ctx context.Context, p *Play) error {
			p.allowMoves(Exactly(1))
			if err := p.inject("the link of "+p.Primary+" is lost", func() error {
				return p.Lab.CutClientLink(ctx, p.Primary)
			}); err != nil {
				return err
			}
			if err := p.awaitWrites(ctx, time.Now(), guaranteedTime); err != nil {
				return err
			}
			if err := p.hold(ctx, linkAway); err != nil { // failures expire meanwhile
				return err
			}
			if err := p.inject("the link is back", func() error {
				return p.Lab.HealClientLink(ctx, p.Primary)
			}); err != nil {
				return err
			}
			p.injected = time.Now()
			return p.addressRecovers(ctx)
		},
	}
}

// Variants of F42.
const (
	carriersLost   = "the interfaces lose their carrier"
	interfacesDown = "the network service takes the interfaces down"
)

// linkAway is long enough for the address to fail on one node after the other.
const linkAway = 75 * time.Second

// deadSwitch leaves no node from which the clients could be served.
func deadSwitch() Fault {
	return Fault{
		ID: "F42", Title: "the clients' switch is dead for 75 s",
		Must:     "no ban and no chain of switchovers; clients write within a minute of its return",
		Variants: []string{carriersLost, interfacesDown}, Fits: hasAddress,
		Play: func(ctx context.Context, p *Play) error {
			p.allowMoves(Range{Max: 1}) // the nodes do not notice it at the same moment
			p.Allow.Serve += linkAway
			cut, heal := p.Lab.CutClientLink, p.Lab.HealClientLink
			if p.Variant == interfacesDown {
				cut, heal = p.setInterface("down"), p.setInterface("up")
			}
			if err := p.inject(p.Variant, func() error { return p.onAllNodes(ctx, cut) }); err != nil {
				return err
			}
			if err := p.hold(ctx, linkAway); err != nil {
				return err
			}
			if err := p.inject("the switch is back", func() error { return p.onAllNodes(ctx, heal) }); err != nil {
				return err
			}
			p.injected = time.Now()
			if err := p.awaitWrites(ctx, p.injected, guaranteedTime); err != nil {
				return err
			}
			return p.addressRecovers(ctx)
		},
	}
}

func (p *Play) onAllNodes(ctx context.Context, do func(context.Context, string) error) error {
	return p.eachOf(p.nodes(), func(node string) error { return do(ctx, node) })
}

func (p *Play) setInterface(state string) func(context.Context, string) error {
	return func(ctx context.Context, node string) error {
		return p.script(ctx, node, "ip link set "+lab.ClientInterface+" "+state)
	}
}

// expiryBound is how long Pacemaker may remember a failure of the address.
const expiryBound = 2 * time.Minute

// addressRecovers waits until Pacemaker has forgotten the failures of the address, so that it is banned from no node.
// The clients go on writing: what follows from the expiry is judged, too.
func (p *Play) addressRecovers(ctx context.Context) error {
	err := lab.Await(ctx, expiryBound, 2*time.Second, func(ctx context.Context) error {
		status, err := p.Lab.Status(ctx)
		if err != nil {
			return err
		}
		if left := failuresOf(p.Lab.VIPResource(), status.Failures); len(left) > 0 {
			return errors.New(strings.Join(left, "; "))
		}
		return nil
	})
	if err != nil && ctx.Err() == nil {
		p.breached(I5, "the failures of the virtual IP do not expire: %v", err)
	}
	return ctx.Err()
}

// failuresOf returns those of lab.Status.Failures that are a resource's.
func failuresOf(resource string, failures []string) []string {
	return slices.DeleteFunc(slices.Clone(failures), func(f string) bool { return !strings.HasPrefix(f, resource+"_") })
}

// primitiveOfAddress is a step that concerns the virtual IP.
func (p *Play) primitiveOfAddress(ctx, whole context.Context, s Step, node string) (undo func() error, err error) {
	switch s.Kind {
	case stepLoseLink:
		return func() error { return p.Lab.HealClientLink(whole, node) }, p.Lab.CutClientLink(ctx, node)
	case stepDeadSwitch:
		return func() error { return p.onAllNodes(whole, p.Lab.HealClientLink) }, p.onAllNodes(ctx, p.Lab.CutClientLink)
	}
	if err := p.Lab.RemoveVIP(ctx, node); err != nil {
		return nil, err
	}
	left := s.Amount - 1
	return func() error { // which is tried each second, until it succeeds
		if left > 0 && p.removeAddress(whole) == nil {
			left--
			p.injected = time.Now()
			p.note("the virtual IP is removed again")
		}
		if left > 0 {
			return fmt.Errorf("%d more removals of the virtual IP", left)
		}
		return nil
	}, nil
}
