package sim

import (
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/postgres"
)

// connections is how many commits of one client can wait at a time.
const connections = 4

// client writes at one node's own address, whenever that takes writes. So it finds every primary, also one without the
// virtual IP.
type client struct {
	cluster *cluster
	node    *node
	random  *machine.Rand
	waiting int
}

func (c *cluster) startClients() {
	c.startBatchJobs()
	for _, n := range c.nodes {
		(&client{cluster: c, node: n, random: c.world.Rand("client " + n.Name)}).tick()
	}
}

func (cl *client) tick() {
	c, n := cl.cluster, cl.node
	c.world.After(cl.random.Between(0, c.plan.Setup.CommitEvery), cl.tick)
	c.observe(n)
	if cl.waiting == connections || !n.server.writable() {
		return
	}
	cl.waiting++
	begun := c.world.Elapsed()
	c.postgres.Commit(n.Node, func(done *postgres.Commit) {
		if cl.waiting--; done.Acknowledged {
			c.acknowledge(commit{Commit: done, node: n, begun: begun, acknowledged: c.world.Elapsed()})
		}
	})
}
