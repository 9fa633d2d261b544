package sim

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/test/sim/host"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker"
	"pgsqlms/test/sim/postgres"
)

// Detail says how much the timeline has.
type Detail int

// The levels of detail. They do not change what happens.
const (
	Brief   Detail = iota
	Actions        // each action, and the agent's log
	Calls          // each call of the agent, too
)

// cluster is one run: the models, and what the checks know.
type cluster struct {
	plan   Plan
	result Result

	world     *machine.World
	pacemaker *pacemaker.Cluster
	postgres  *postgres.Cluster
	resource  string
	clone     string
	nodes     []*node

	ledger              ledger
	lastTerm            lastTerm
	site                siteRole
	ongoing             []*ongoing
	splits              []*split
	slowCIBs            []*slowCIB
	aborts              *machine.Rand                    // while ManyAborts lasts
	slowDemotions       *machine.Rand                    // while SlowDemotion lasts
	stateLosses         *stateLosses                     // while StateLost lasts
	trigger             func(machine.Call) time.Duration // of the fault that waits for a call
	progress            progress
	comeback            comeback
	move                move
	lastRecord          *parsedRecord
	lastTarget          *node
	lastFault           time.Duration
	oneDiskUntil        time.Duration // see checkSecondDisk
	firstDamage         time.Duration // of any node's WAL; zero without one
	promotedWhileFenced []fencedPromotion
	maintenance         int           // faults that keep maintenance mode on
	fencingEarly        time.Duration // by how much the fence device reports success before it cuts the power
	pendingFences       int           // that have been reported so
	commands            int           // of the administrator, that wait for their result
}

// node is one node in all models.
type node struct {
	*machine.Node
	host   *host.Host
	server server
	exposure
	experience
	nodeComeback

	heldOff        int              // faults that keep the node without power
	heldStopped    int              // faults that keep Pacemaker from running
	rejoinedByHand bool             // the administrator's rejoin has removed its constraint
	heldStandby    int              // faults that keep it in standby mode
	addressSince   time.Duration    // when it took the virtual IP, if it has that
	slowCalls      [2]time.Duration // when a fault has last delayed a call of a notification, and when before that
	startedBeside  *node            // an old primary that it could reach during its last start, until it streams
	promotedBy     uint64           // the serial of the record when PostgreSQL was last told to promote
	lostData       bool             // with a disk, and has not caught up since
	walHasShrunk   bool             // and has not caught up since
	lastEnd        wal.LSN          // of its WAL
	wasHealthy     bool             // at the beginning of the monitor that runs
	removals       int              // faults that keep it removed
	wasRemoved     bool             // at some time
	joinedAt       time.Duration    // when it joined after its last removal; zero if it has not
	lackedWAL      bool             // of another node, at the beginning of its last promotion
}

// server is PostgreSQL on one node.
type server struct {
	all *postgres.Cluster
	on  *machine.Node
}

func (s server) running() bool                 { return s.all.Running(s.on) }
func (s server) answers() bool                 { return s.all.Healthy(s.on) }
func (s server) writable() bool                { return s.all.AcceptsWrites(s.on) }
func (s server) streamsFrom() *machine.Node    { return s.all.StreamsFrom(s.on) }
func (s server) holds(c *postgres.Commit) bool { return s.all.Holds(s.on, c) }

// Play carries out a plan.
func Play(t *testing.T, plan Plan, detail Detail) (result Result) {
	t.Helper()
	synctest.Test(t, func(*testing.T) {
		c := newCluster(plan, detail)
		defer c.world.Close()
		for _, phase := range []func(){
			c.start, c.injectAll, c.promoteSite, c.expectPrimary, c.expectConsumer, c.expectRecovery, c.expectArchive,
		} {
			if c.result.Violation == nil {
				phase()
			}
		}
		result = c.result
		result.Faults, result.Simulated = result.Injected, c.world.Elapsed()
		result.Digest, result.Timeline = c.world.Digest(), c.world.Entries
	})
	return result
}

func newCluster(plan Plan, detail Detail) *cluster {
	w := machine.New(plan.Seed, plan.Setup.Nodes)
	w.Verbose, w.Calls = detail >= Actions, detail >= Calls
	c := &cluster{plan: plan, result: Result{Plan: plan}, world: w}
	c.postgres = postgres.New(w, c.postgresConfig())
	config := c.pacemakerConfig()
	c.pacemaker, c.resource, c.clone = pacemaker.New(w, config), config.Resource, config.Clone
	c.declareRanks()
	hosts := host.New(w, host.Config{
		Run:      c.runBackground,
		CIBSaved: func(n *machine.Node) (time.Time, error) { return c.pacemaker.CIBSaved(n), nil },
		IsOn:     postgres.IsOn,
	})
	for i, n := range w.Nodes {
		c.nodes = append(c.nodes, &node{
			Node: n, host: hosts[i], server: server{c.postgres, n}, exposure: newExposure(len(w.Nodes)),
		})
	}
	c.declareUnequal()
	w.Watch(c.watchExposure)
	return c
}

func (c *cluster) postgresConfig() postgres.Config {
	s := c.plan.Setup
	config := postgres.Config{
		SynchronousStandbyNames: func(*machine.Node) string { return s.List }, Archive: s.Archive, Outsider: s.Outsider,
	}
	config.LongTransactions, config.BusyRewinds, config.ArchiveRefusesCopies = s.LongTransactions, s.BusyRewinds,
		s.ArchiveRefuses
	config.ArchiveRestores = s.ArchiveRestores
	if config.KeptHosts = s.KeptHosts; s.streamsThroughAddress() {
		config.VIP = c.addressFrom
	}
	return config
}

// addressFrom returns the node that another one reaches at the virtual IP. Of several that have it, that is the last to
// announce it.
func (c *cluster) addressFrom(from *machine.Node) *machine.Node {
	var found *machine.Node
	for _, n := range c.nodes {
		has := c.pacemaker.HasAddress(n.Node) && c.world.Data.Linked(from, n.Node)
		if has && (found == nil || n.addressSince > c.of(found).addressSince) {
			found = n.Node
		}
	}
	return found
}

func (c *cluster) pacemakerConfig() pacemaker.Config {
	s, config := c.plan.Setup, pacemaker.QuickStart()
	config.Params = map[string]string{}
	for _, p := range s.parameters() {
		config.Params[p[0]] = p[1]
	}
	config.PromotedInterval, config.UnpromotedInterval, config.VirtualIP = s.PrimaryMonitor,
		s.StandbyMonitor, !s.HostList
	if s.NoQuorumFreeze {
		config.NoQuorumPolicy = crm.NoQuorumFreeze
	}
	config.Run, config.Finished, config.Moves = c.runAction, c.checkAction, c.checkMove
	config.AddressChanged = func(n *machine.Node, _ bool) { c.of(n).addressSince = c.world.Elapsed() }
	reboots := c.world.Rand("reboots")
	const slowestBoot = 20 * time.Second
	fastestBoot := 3 * time.Second
	if config.Watchdog = s.Watchdog; s.Watchdog {
		// the quick start has a faster machine wait until its fencing has ended
		fastestBoot = slowestBoot - time.Second
	}
	if s.FirstLevel {
		config.ConfirmsEarly = c.confirmsEarly
	}
	config.PowerCycle = func(n *machine.Node) { c.fence(c.of(n), reboots.Between(fastestBoot, slowestBoot)) }
	return config
}

// fence is what the fence device does when it reports success.
func (c *cluster) fence(n *node, downtime time.Duration) {
	cycle := func() {
		n.PowerOff()
		c.world.After(downtime, n.boot)
	}
	if c.fencingEarly == 0 || !n.On() {
		cycle()
		return
	}
	n.Notef("is reported as fenced, and has power for another %s", c.fencingEarly.Round(time.Millisecond))
	if n.liedAt == never {
		n.liedAt = c.world.Elapsed()
	}
	c.pendingFences++
	c.world.After(c.fencingEarly, func() {
		c.pendingFences--
		cycle()
	})
}

// lose takes the power from the node, and keeps it off.
func (n *node) lose() {
	n.heldOff++
	n.PowerOff()
}

// boot gives the node power, unless a fault keeps it off.
func (n *node) boot() {
	if n.heldOff == 0 {
		n.Boot()
	}
}

func (c *cluster) of(n *machine.Node) *node { return c.nodes[n.Index] }

func (c *cluster) others(than *node) (nodes []*node) {
	for _, n := range c.nodes {
		if n != than {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// primary returns the node whose PostgreSQL takes writes and that Pacemaker has promoted, or nil.
func (c *cluster) primary() *node {
	if !c.anyWritable() {
		return nil // without the cost of asking Pacemaker
	}
	promoted := c.pacemaker.Promoted()
	if len(promoted) != 1 {
		return nil
	}
	if n := c.of(c.world.Node(promoted[0])); n.Running() && n.server.writable() {
		return n
	}
	return nil
}

func (c *cluster) anyWritable() bool {
	return slices.ContainsFunc(c.nodes, func(n *node) bool { return n.server.writable() })
}

// lastPrimary returns the primary, or else the node that has acknowledged last.
func (c *cluster) lastPrimary() *node {
	if n := c.primary(); n != nil {
		return n
	}
	if c.ledger.current.node != nil {
		return c.ledger.current.node
	}
	return c.nodes[0]
}

// parsedRecord is a text of the CIB, and what election.ParseRecord makes of it.
type parsedRecord struct {
	text   string
	record election.Record
	err    error
}

// recordOn returns the record in a node's CIB, which the caller must not change. The checks ask far more often than it
// is written.
func (c *cluster) recordOn(n *machine.Node) (election.Record, error) {
	if text := c.pacemaker.Record(n); c.lastRecord == nil || c.lastRecord.text != text {
		record, err := election.ParseRecord(text)
		c.lastRecord = &parsedRecord{text, record, err}
	}
	return c.lastRecord.record, c.lastRecord.err
}

// runUntil lets time pass until done, a violation or the limit, and reports whether it was done.
func (c *cluster) runUntil(limit time.Duration, done func() bool) bool {
	return c.world.RunUntil(limit, func() bool {
		return c.result.Violation != nil || done()
	}) && c.result.Violation == nil
}

// wait lets time pass, unless there is a violation.
func (c *cluster) wait(d time.Duration) { c.runUntil(d, func() bool { return false }) }

// pollUntil is runUntil for a condition that is too costly to be asked after each event.
func (c *cluster) pollUntil(limit time.Duration, done func() bool) bool {
	const every = 500 * time.Millisecond
	for end := c.world.Elapsed() + limit; c.result.Violation == nil; c.wait(every) {
		if done() {
			return true
		}
		if c.world.Elapsed() >= end {
			break
		}
	}
	return false
}
