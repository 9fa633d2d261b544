package sim

import (
	"time"

	"pgsqlms/test/sim/machine"
)

// This file has the switchover whose command ends with its node, and leaves its constraint behind.

// moveLifetime is that of a switchover's constraint with the default timeouts.
const moveLifetime = 18 * time.Minute

// move is the last switchover that was begun.
type move struct {
	to      *node
	toBoots int
	lostAt  time.Duration // when the command's node was found lost; zero until then
}

// addLostSwitchover sometimes adds a switchover whose command loses its node, which is back soon. That may be the old
// primary, the target or a third node.
func (g *generator) addLostSwitchover(r *machine.Rand) {
	if !r.Chance(0.03) {
		return
	}
	g.plan.Faults = append(g.plan.Faults, lostSwitchover(r)...)
}

func lostSwitchover(r *machine.Rand) []Fault {
	begin := Fault{
		Kind: Switchover, Target: Primary, With: machine.Pick(r, Primary, Running, Running), Choice: r.Uint64(),
	}
	loss := Fault{
		Kind: PowerLoss, Target: Caller, For: 1 + r.Between(0, 3*time.Second),
		From: machine.Pick(r, Injection, NextPromotion),
	}
	loss.When.Delay = r.Between(0, machine.Pick(r, 200*time.Millisecond, time.Second))
	calm := Trigger{Calm: true, Delay: r.Between(0, 8*time.Second)}
	if begin.With != Primary {
		begin.When = calm
		return []Fault{begin, loss}
	}
	// The standbys receive different amounts of WAL, so the target may lose the election.
	return []Fault{{When: calm, Kind: BulkWrite, Target: Primary, Choice: r.Uint64()}, begin, loss}
}

// checkMove is called when Pacemaker is about to demote a node for no other reason than a switchover's constraint. The
// handover that was asked for may go on without the command, but no later one may begin.
func (c *cluster) checkMove(from *machine.Node) {
	m := c.move
	if m.lostAt == 0 || c.primary() != c.of(from) {
		return
	}
	if m.to.liedAt != never {
		// outside the fault model: a fencing would have removed the attribute by which the constraint applies
		return
	}
	// Until the target has joined, the DC may not have noticed its reboot, and goes on with the first handover.
	isBack := m.to.Boots() != m.toBoots && c.pacemaker.IsUp(m.to.Node) && c.pacemaker.Quorate(m.to.Node)
	if isBack || c.of(from).promotedAt > m.lostAt {
		c.violate(LostCommandMoves, "from %s to %s", from.Name, m.to.Name)
	}
}
