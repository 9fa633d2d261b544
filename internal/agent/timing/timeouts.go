package timing

import (
	"time"
)

const (
	// AttrdTimeout bounds the wait for a private attribute of another node. Attribute
	// managers exchange them in milliseconds; a node that has said nothing for seconds
	// has nothing to say.
	AttrdTimeout = 2 * time.Second

	// AttrdPollInterval is the pause between two questions, each a short process.
	AttrdPollInterval = 30 * time.Millisecond
)

const (
	// MonitorQueryTimeout bounds all a monitor asks of the cluster: with attrd hanging the
	// primary must still be found healthy within 2 s.
	MonitorQueryTimeout = 1500 * time.Millisecond

	// ProbeQueryTimeout is the same for a probe that finds a primary: right after Pacemaker's start
	// its daemons are busy, and without a score the primary is demoted when maintenance mode
	// ends (seen at a high load).
	ProbeQueryTimeout = 3 * AttrdTimeout

	// VerifyInterval is how long the scores last seen are believed. What else changes
	// them, a node's reboot, an administrator, Pacemaker's restart, is made good
	// within that time.
	VerifyInterval = time.Minute

	// ConnectGrace is how long after a promotion a node that voted keeps its score
	// without being connected: wal_retrieve_retry_interval (5 s by default) passes
	// before a standby tries the new primary, and a primary that is lost meanwhile
	// must have a candidate.
	ConnectGrace = 10 * time.Second

	// StandbyQueryTimeout bounds what a standby's monitor asks of the cluster, and of the primary,
	// when it does not stream. A transition that was broken off waits for the monitors
	// under way before another one begins, with whatever is still to be started in it.
	StandbyQueryTimeout = 1500 * time.Millisecond

	// RepublishInterval is how long what was told to the other nodes is taken to be known there.
	RepublishInterval = 10 * time.Minute
)

// ConnectInterval is the pause between two connections while PostgreSQL starts: each
// costs it a process.
const ConnectInterval = 50 * time.Millisecond

// AnswerShare is the part of an action's time that PostgreSQL gets to answer. The rest is
// for finding out why it did not.
const AnswerShare = 0.8

// SilentPrimaryTimeout is what a primary gets to answer that has not answered the monitor before. While
// this one asks, no notification of a failover is begun on this node.
const SilentPrimaryTimeout = 300 * time.Millisecond

// WithdrawTimeout is for three processes that take milliseconds.
const WithdrawTimeout = time.Second

// NewPrimaryWarmup is the time in which the virtual IP of a new primary is started, and standbys connect to it. Clients wait
// for both.
const NewPrimaryWarmup = time.Second
