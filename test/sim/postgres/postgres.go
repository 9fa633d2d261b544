// Package postgres is the simulator's model of PostgreSQL 15 with streaming replication. It implements system.Postgres.
//
// A node has a data directory, which survives a power loss as far as it was flushed, and at most one postmaster. The
// postmaster runs a server: the shared memory and the processes that are replaced after the crash of a backend. The
// files named instance*.go and conn.go answer the agent as package pg does; the others are PostgreSQL. Comments name
// the upstream functions.
//
// Not modelled: PostgreSQL's own restore_command, recovery conflicts, the copying of logical slots, and wrong
// installations. A node's WAL is one sequence of records, not a set of files, and a damaged page is noticed only by
// those who read the WAL from the last checkpoint. Only a large record is ever cut, and no archive gets a part of one.
package postgres

import (
	"cmp"
	"errors"
	"net"
	"strings"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/test/sim/machine"
)

// Config is what all nodes are set up with.
type Config struct {
	// SynchronousStandbyNames returns the setting in a node's postgresql.conf. Without it replication is asynchronous.
	SynchronousStandbyNames func(*machine.Node) string
	// VIP returns the node that another one reaches at the virtual IP, or nil. Without it primary_conninfo lists all
	// other nodes.
	VIP func(from *machine.Node) *machine.Node
	// KeptHosts means that this list is in the block of init, where the agent keeps it.
	KeptHosts bool

	Outsider bool // a receiver outside the cluster streams, too

	LongTransactions bool // BeginLongTransaction is used
	// the source writes during a rewind, so the rewound node needs WAL from a primary to become consistent
	BusyRewinds bool

	Archive              bool // archive_mode is on
	ArchiveRefusesCopies bool // archive_command fails for a file that the archive has
	ArchiveRestores      bool // restore_command delivers its files to the processes that look after the archive

	WALKeep       uint64        // wal_keep_size in bytes; 1 GB by default
	SlotLimit     uint64        // max_slot_wal_keep_size in bytes; 10 GB by default
	RetryInterval time.Duration // wal_retrieve_retry_interval; 200 ms by default
	Timeout       time.Duration // wal_sender_timeout and wal_receiver_timeout; a minute by default

	// OnStop, if set, runs when a process signals a postmaster that has not been told to stop before.
	OnStop func(Stop)
}

// Stop describes a server at the moment at which a process tells it to stop.
type Stop struct {
	Process          *machine.Process
	Mode             pg.ShutdownMode
	Primary, Healthy bool
}

const (
	vipHost           = "vip"
	port              = "5432"
	systemIdentifier  = "7300000000000000001"
	majorVersion      = 15
	defaultReplayRate = 200 << 20
)

// Cluster is PostgreSQL on all nodes of a world.
type Cluster struct {
	config      Config
	world       *machine.World
	nodes       []*node
	archive     map[string]bool
	archiveDown bool

	archivedHistories map[wal.Timeline]wal.History
	outsider          *outsider // nil without one
}

// node is PostgreSQL on one machine.
type node struct {
	*machine.Node
	cluster *Cluster
	random  *machine.Rand
	signals *machine.Rand // for the time that a WAL sender takes to notice one
	hosts   []string      // of primary_conninfo
	data    *dataDir

	lacksLibrary bool

	postmaster *postmaster // nil while none runs
	lingering  []*process  // children of an earlier server that may not have exited yet
	changed    machine.Signal

	replayRate uint64
	lag        time.Duration
	linkRate   uint64
	denial     Denial

	longCheckpoint *longCheckpoint // the last one; nil if there was none
}

// New installs PostgreSQL on all nodes. The first one is a primary that was shut down, the others are its standbys.
func New(w *machine.World, config Config) *Cluster {
	config.WALKeep, config.SlotLimit = cmp.Or(config.WALKeep, 1<<30), cmp.Or(config.SlotLimit, 10<<30)
	config.RetryInterval, config.Timeout = cmp.Or(config.RetryInterval, 200*time.Millisecond),
		cmp.Or(config.Timeout, time.Minute)
	c := &Cluster{
		config: config, world: w, archive: map[string]bool{}, archivedHistories: map[wal.Timeline]wal.History{},
	}
	first := firstRecord()
	for _, m := range w.Nodes {
		n := &node{
			Node: m, cluster: c, random: w.Rand("postgres " + m.Name), hosts: c.hostsFor(m),
			signals: w.Rand("signals " + m.Name), replayRate: defaultReplayRate,
		}
		n.data = newDataDir(first, m.Index > 0, n.initialSettings())
		c.nodes = append(c.nodes, n)
	}
	if config.Outsider {
		c.outsider = newOutsider(c)
	}
	w.Watch(func(change machine.Change) {
		if change.Kind == machine.PoweredOff {
			c.on(change.Node).losePower()
		}
	})
	return c
}

// IsOn reports whether a server was reached by the name of that node, as system.Host's method does.
func IsOn(server remote.Server, name string) bool { return server.Address == addressOf(name) }

func addressOf(host string) string { return net.JoinHostPort(host, port) }

func (c *Cluster) on(m *machine.Node) *node { return c.nodes[m.Index] }

func (c *Cluster) hostsFor(m *machine.Node) (hosts []string) {
	if c.config.VIP != nil {
		return []string{vipHost}
	}
	for _, other := range c.world.Nodes {
		if other != m {
			hosts = append(hosts, other.Name)
		}
	}
	return hosts
}

// usesHostList reports whether primary_conninfo has target_session_attrs=read-write and tcp_user_timeout.
func (c *Cluster) usesHostList() bool { return c.config.VIP == nil }

func (n *node) conninfo() string {
	conninfo := "host=" + strings.Join(n.hosts, ",") + " application_name=" + n.Name
	if n.cluster.usesHostList() {
		conninfo += " target_session_attrs=read-write tcp_user_timeout=3000"
	}
	return conninfo
}

func (n *node) initialSettings() settings {
	s := settings{
		"primary_conninfo": n.conninfo(), targetTimeline: "latest", "hot_standby": "on", "wal_level": "replica",
		maxConnections: "100",
	}
	if s["archive_mode"] = "off"; n.cluster.config.Archive {
		s["archive_mode"] = "on"
	}
	if names := n.cluster.config.SynchronousStandbyNames; names != nil {
		s[standbyNames] = names(n.Node)
	}
	return s
}

// resolve returns the node to which this one's packets for a host go, or nil.
func (n *node) resolve(host string) *node {
	m := n.World.Node(host)
	if host == vipHost {
		m = n.cluster.config.VIP(n.Node)
	}
	if m == nil {
		return nil
	}
	return n.cluster.on(m)
}

// reach returns the node that answers this one's packets for a host, or nil.
func (n *node) reach(host string) *node {
	if other := n.resolve(host); other != nil && n.World.Data.Reaches(n.Node, other.Node) {
		return other
	}
	return nil
}

// errRejected is the answer to a replication connection that rejectsItself.
var errRejected = errors.New("pg_hba.conf rejects replication connection")

// rejectsItself reports whether a host is the node itself. The pg_hba.conf of the manual setup rejects such a
// replication connection, and pgsqlms check warns of one that does not.
func (n *node) rejectsItself(host string) bool { return n.reach(host) == n }

// server returns the running server, or nil.
func (n *node) server() *server {
	if n.postmaster == nil {
		return nil
	}
	return n.postmaster.server
}

// losePower drops the processes and the WAL that was not flushed. No peer is told.
func (n *node) losePower() {
	s := n.server()
	n.postmaster, n.lingering = nil, nil
	n.data.wal.truncate(n.data.wal.flushed)
	if s != nil {
		s.ended = true
		s.endSessions()
	}
}
