// Package pacemaker is a model of Corosync and Pacemaker 2.1.5 that runs one promotable clone and its virtual IP.
//
// Each node has its own CIB, attrd, controller and executor. They exchange messages through a Corosync ring, which
// delivers each to all its members in one order. The DC has package scheduler compute transitions, and runs them. The
// agent reaches the model through Cluster.For; a simulation through the methods in admin.go, faults.go and inspect.go.
//
// Comments name the functions of Pacemaker and Corosync that a rule is taken from.
package pacemaker

import (
	"io"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// Config is the cluster's configuration, and how it is connected to the rest of a simulation. Two nodes have two_node.
type Config struct {
	scheduler.Options
	Resource, Clone     string
	Params              map[string]string
	Timeouts            Timeouts
	Token               time.Duration // as in corosync.conf
	WaitForAll          bool          // implied by two_node
	DCDeadtime          time.Duration
	StartFailureIsFatal bool
	Watchdog            bool // sbd resets the nodes, in place of a fence device

	// Run is the resource agent. The other functions may be nil.
	Run func(p *machine.Process, action string, environ []string, stderr io.Writer) int
	// PowerCycle is what the fence device does. By default the node is off for 20 s.
	PowerCycle     func(*machine.Node)
	AddressChanged func(n *machine.Node, has bool)
	Finished       func(Result)
	// ConfirmsEarly is the first level of fencing, before the watchdog. It is asked only about a node that has left a
	// partition with a quorum. If it agrees, that node counts as fenced, and runs on.
	ConfirmsEarly func(by, target *machine.Node) bool
	// Moves is called for a transition that demotes a node only because of the constraint of Move.
	Moves func(from *machine.Node)
}

// OnSchedule, if set, sees each input of the scheduler in any cluster of this process. Package crosscheck samples them
// that way from simulations that it does not configure itself.
var OnSchedule func(scheduler.Input)

// Timeouts are those of the clone's operations.
type Timeouts struct{ Start, Stop, Promote, Demote, Notify, Monitor time.Duration }

// Result is how one run of the agent has ended.
type Result struct {
	Node     *machine.Node
	Task     scheduler.Task
	Interval time.Duration
	Code     ocf.ExitCode
	TimedOut bool // and was killed for that
	Killed   bool
	Reason   string
	Took     time.Duration
}

// QuickStart returns the configuration of docs/manual-setup.md, without parameters.
func QuickStart() Config {
	return Config{
		PromotedInterval: time.Second, UnpromotedInterval: 2 * time.Second, MigrationThreshold: 5, Stickiness: 2000,
		NoQuorumPolicy: crm.NoQuorumStop, VirtualIP: true,
		Resource: "pgsqld", Clone: "pgsqld-clone",
		Timeouts: Timeouts{
			Start: time.Minute, Stop: time.Minute, Promote: 30 * time.Second, Demote: 2 * time.Minute,
			Notify: time.Minute, Monitor: 10 * time.Second,
		},
		Token: time.Second, DCDeadtime: 20 * time.Second, StartFailureIsFatal: true,
	}
}

// addressName is the virtual IP's resource.
const addressName = "pgsql-ip"

// Cluster is Corosync and Pacemaker on all nodes of a world.
type Cluster struct {
	config      Config
	world       *machine.World
	random      *machine.Rand
	nodes       []*node
	statusOrder []int // of the nodes in the CIB's status section
	fencing     Fencing
	lies        int
	slowStart   time.Duration  // of a resource that precedes the promotion
	slowOn      *daemons       // where that was started last
	reforming   *machine.Timer // until new rings are formed
	sequence    int            // of results
}

// node is one node's share of the cluster.
type node struct {
	*machine.Node
	cluster *Cluster
	random  *machine.Rand
	changed machine.Signal // for tools that wait for a daemon

	corosync *corosync // nil while it does not run
	daemons  *daemons  // nil while Pacemaker does not run
	starting bool      // Pacemaker is about to run
	watchdog watchdog

	saved      configuration // cib.xml
	savedAt    time.Time
	saveDelay  time.Duration
	attrdDelay time.Duration
	hasAddress bool
	unaware    *machine.Timer // until it can notice that it is alone
}

// New installs the cluster. Corosync and Pacemaker start on each node whenever it boots.
func New(w *machine.World, config Config) *Cluster {
	c := &Cluster{config: config, world: w, random: w.Rand("pacemaker")}
	c.config.WaitForAll = config.WaitForAll || c.twoNode()
	c.statusOrder = c.random.Perm(len(w.Nodes))
	for _, m := range w.Nodes {
		saved := configuration{standby: make([]bool, len(w.Nodes))}
		c.nodes = append(c.nodes, &node{
			Node: m, cluster: c, random: w.Rand("pacemaker " + m.Name), saved: saved, savedAt: m.Now(),
		})
	}
	w.Watch(c.machineChanged)
	return c
}

func (c *Cluster) twoNode() bool { return len(c.world.Nodes) == 2 }

func (c *Cluster) machineChanged(change machine.Change) {
	switch change.Kind {
	case machine.Booted:
		c.Start(change.Node)
	case machine.PoweredOff:
		n := c.nodes[change.Node.Index]
		n.corosync, n.daemons, n.starting = nil, nil, false
		n.setAddress(false)
		c.checkRings()
	case machine.Frozen, machine.Thawed, machine.LinksChanged:
		c.checkRings()
	default:
	}
}

// named returns the node of that name, or nil.
func (c *Cluster) named(name string) *node {
	if m := c.world.Node(name); m != nil {
		return c.nodes[m.Index]
	}
	return nil
}

// latency returns a time of so many milliseconds, longer on a node under load.
func (n *node) latency(low, high time.Duration) time.Duration {
	return n.UnderLoad(n.random.Between(low*time.Millisecond, high*time.Millisecond))
}

func (n *node) setAddress(has bool) {
	changed := n.hasAddress != has
	n.hasAddress = has
	if notify := n.cluster.config.AddressChanged; changed && notify != nil {
		notify(n.Node, has)
	}
}
