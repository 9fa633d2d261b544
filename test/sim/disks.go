package sim

import (
	"slices"
	"time"

	"pgsqlms/test/sim/machine"
)

// The faults in this file lose a disk, and put other data in its place. No commit is excused for them: if no node can
// prove that it has all commits, the election has to wait.

// The kinds.
const (
	LostDataDisk   Kind = "power loss and other data on a new disk"
	LostSystemDisk Kind = "power loss and a new system disk"
	LostDisks      Kind = "power loss and a new machine"
	ReplacedData   Kind = "standby mode and other data"
)

var diskKinds = []Kind{LostDataDisk, LostDataDisk, LostSystemDisk, LostDisks, ReplacedData}

// addDiskEpisode loses a disk. Mostly it is that of a node which has commits that the others lack, and the primary is
// lost, too.
func (g *generator) addDiskEpisode() {
	g.next = Trigger{Calm: true, Delay: g.Between(0, 8*time.Second)}
	if g.Chance(0.7) {
		cut := g.add(ReplicationCut)
		cut.Target, cut.For = Running, g.Between(5*time.Second, 30*time.Second)
		g.next.Delay = g.Between(0, 5*time.Second)
	}
	lost := g.add(machine.Pick(g.Rand, diskKinds...))
	lost.Target = machine.Pick(g.Rand, Primary, Furthest, Furthest, Standby)
	if g.Chance(0.7) {
		g.next = machine.Pick(g.Rand, Trigger{}, Trigger{Delay: g.Between(0, lost.For+15*time.Second)}, g.trigger())
		g.addMainFault(machine.Pick(g.Rand, PowerLoss, machine.Pick(g.Rand, g.main...)), g.Chance(0.5))
	}
}

func loseDisks(i *injection) func() {
	boot := powerLoss(i)
	if i.fault.Kind != LostDataDisk {
		i.node.host.LoseSystemDisk()
		i.node.lostData = true
	}
	if i.fault.Kind != LostSystemDisk {
		i.replaceData()
	}
	return boot
}

// replaceInStandbyMode leaves Pacemaker and /run as they are.
func replaceInStandbyMode(i *injection) func() {
	n, end := i.node, standbyMode(i)
	stopped := func() bool { return n.heldStandby > 0 && !n.server.running() && len(n.Processes()) == 0 }
	i.await(stopped, func() {
		if stopped() {
			i.replaceData()
		}
	})
	return end
}

// replaceData gives the node an empty instance, a base backup or a snapshot. The manual takes a snapshot out of the
// guarantee if it has all the WAL that the agent on that node knows of.
func (i *injection) replaceData() {
	n, known := i.node, i.node.host.Stored().FlushedLSN
	if i.fault.Kind == LostDisks {
		known = i.postgres.End(n.Node).LSN
	}
	n.lostData = true
	switch choice := i.random.IntN(3); {
	case choice == 0:
		n.Notef("has an empty instance")
		i.postgres.InitDB(n.Node)
	case choice == 1 && i.postgres.RestoreSnapshot(n.Node, known):
		n.Notef("has a snapshot whose WAL ends at %s", i.postgres.End(n.Node))
	default:
		i.postgres.RestoreBackup(n.Node)
		n.Notef("has a base backup whose WAL ends at %s", i.postgres.End(n.Node))
	}
}

// observeWAL notes if a node has less WAL than it has had.
func (c *cluster) observeWAL(n *node) {
	end := c.postgres.End(n.Node).LSN
	n.walHasShrunk, n.lastEnd = n.walHasShrunk || end < n.lastEnd, end
}

// noteCaughtUp ends the loss of a node that has kept up with the primary for long enough that its agent must know.
func (c *cluster) noteCaughtUp(n *node) {
	n.walHasShrunk = false
	n.lostData = n.lostData && n.startBegan <= c.progress.lastLoss()
}

// lastLoss returns when a fault of these kinds last went on.
func (p *progress) lastLoss() (at time.Duration) {
	for _, k := range diskKinds {
		at = max(at, p.lastSeen[k])
	}
	return at
}

// awaitsLostData reports whether the election waits for a node that has lost a disk or WAL. Only a person ends that.
func (c *cluster) awaitsLostData() bool {
	hasRemedy := func(n *node) bool { return c.locksInWAL(c.pacemaker.DC(), n) }
	return c.primary() == nil && c.awaits(c.mayLackConfirmedWAL) && !slices.ContainsFunc(c.nodes, hasRemedy) ||
		c.noStandbyIsCurrent() && c.lastTerm.node.lostData
}

// mayLackConfirmedWAL reports whether a node has lost a disk or cannot read WAL that it has flushed, and has not caught
// up since. Such WAL lies behind a damaged page, or came from a primary from which the node has diverged although no
// history shows it, or whose timeline has the same number.
func (c *cluster) mayLackConfirmedWAL(n *node) bool {
	hasDiverged := func(other *node) bool { return c.hidesDivergence(n, other) }
	isUnreadable := n.walHasShrunk && (n.damagedAt != never || slices.ContainsFunc(c.others(n), hasDiverged))
	return n.lostData || isUnreadable || c.streamedFromRivalByLie(n)
}

// furthest returns the node with the most WAL.
func (c *cluster) furthest(nodes []*node) *node {
	return slices.MaxFunc(nodes, func(a, b *node) int { return c.postgres.End(a.Node).Compare(c.postgres.End(b.Node)) })
}
