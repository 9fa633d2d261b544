package agent

import "time"

const (
	// attrdTimeout bounds the wait for a private attribute of another node. Attribute
	// managers exchange them in milliseconds; a node that has said nothing for seconds
	// has nothing to say.
	attrdTimeout = 2 * time.Second

	// attrdPollInterval is the pause between two questions, each a short process.
	attrdPollInterval = 30 * time.Millisecond
)

const (
	// monitorQueryTimeout bounds all a monitor asks of the cluster: with attrd hanging the
	// primary must still be found healthy within 2 s.
	monitorQueryTimeout = 1500 * time.Millisecond

	// probeQueryTimeout is the same for a probe that finds a primary: right after Pacemaker's start
	// its daemons are busy, and without a score the primary is demoted when maintenance mode
	// ends (seen at a high load).
	probeQueryTimeout = 3 * attrdTimeout

	// verifyInterval is how long the scores last seen are believed. What else changes
	// them, a node's reboot, an administrator, Pacemaker's restart, is made good
	// within that time.
	verifyInterval = time.Minute

	// connectGrace is how long after a promotion a node that voted keeps its score
	// without being connected: wal_retrieve_retry_interval (5 s by default) passes
	// before a standby tries the new primary, and a primary that is lost meanwhile
	// must have a candidate.
	connectGrace = 10 * time.Second

	// standbyQueryTimeout bounds what a standby's monitor asks of the cluster, and of the primary,
	// when it does not stream. A transition that was broken off waits for the monitors
	// under way before another one begins, with whatever is still to be started in it.
	standbyQueryTimeout = 1500 * time.Millisecond

	// republishInterval is how long what was told to the other nodes is taken to be known there.
	republishInterval = 10 * time.Minute
)

// connectInterval is the pause between two connections while PostgreSQL starts: each
// costs it a process.
const connectInterval = 50 * time.Millisecond

// answerShare is the part of an action's time that PostgreSQL gets to answer. The rest is
// for finding out why it did not.
const answerShare = 0.8

// silentPrimaryTimeout is what a primary gets to answer that has not answered the monitor before. While
// this one asks, no notification of a failover is begun on this node.
const silentPrimaryTimeout = 300 * time.Millisecond

// withdrawTimeout is for three processes that take milliseconds.
const withdrawTimeout = time.Second

// hangs is how long monitors may go without an answer from a PostgreSQL that is up, before it
// counts as hung. A loaded machine is slow for a while; a restart would not make it faster.
// They have no answer for three times the timeout that is recommended.
var hangs = debounce{looks: 3, span: 30 * time.Second}

var (
	// settled is how long monitors must find the same before it is shown, as every change
	// of a node's status makes Pacemaker compute a transition, and a failover passes by
	// itself; unreachable is the same for a primary that cannot be reached at all, as there
	// is none during a failover.
	settled     = debounce{looks: 2, span: 15 * time.Second}
	unreachable = debounce{looks: 5, span: time.Minute}
)
