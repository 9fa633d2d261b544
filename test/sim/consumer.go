package sim

import (
	"time"

	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/postgres"
)

// consumer reads a logical slot with failover=true at one node, whenever that is a primary. With synchronous
// replication, what it has received must survive like an acknowledged commit.
type consumer struct {
	cluster *cluster
	node    *node
	random  *machine.Rand
	awaited *postgres.Commit // the WAL for which its walsender waits
	since   time.Duration
}

func (c *cluster) startConsumers() {
	if !c.plan.Setup.LogicalFailover {
		return
	}
	for _, n := range c.nodes {
		(&consumer{cluster: c, node: n, random: c.world.Rand("consumer " + n.Name)}).tick()
	}
}

func (co *consumer) tick() {
	c, n := co.cluster, co.node
	c.world.After(co.random.Between(0, 2*c.plan.Setup.CommitEvery), co.tick)
	if !n.server.writable() || !n.server.answers() {
		co.awaited = nil
		return
	}
	if co.awaited == nil || !n.server.holds(co.awaited) {
		co.awaited, co.since = c.postgres.LastFlushed(n.Node), c.world.Elapsed()
	}
	if !c.postgres.Decodes(n.Node, co.awaited) {
		return
	}
	d := commit{Commit: co.awaited, node: n, begun: co.since, acknowledged: c.world.Elapsed(), decoded: true}
	co.awaited, c.ledger.lastDecoded = nil, d
	if c.plan.Setup.synchronous() && !c.excusedByLie(d) {
		c.ledger.guaranteed = append(c.ledger.guaranteed, d)
	}
}

// expectConsumer checks, after the faults, that the consumer goes on if commits do, although nodes may still be away.
// It does not while an outsider stands in for a node.
func (c *cluster) expectConsumer() {
	if !c.plan.Setup.LogicalFailover || c.plan.Setup.Outsider && !c.allStream() {
		return
	}
	const idle = 10 * time.Second
	began, limit := c.world.Elapsed(), c.atLeastMonitors(primaryWait, 12)
	if !c.pollUntil(limit, func() bool {
		return c.ledger.lastDecoded.begun > began || c.ledger.last.acknowledged+idle < c.world.Elapsed()
	}) {
		c.violate(ConsumerWaits, "for %s: %s", limit, c.describe())
	}
}
