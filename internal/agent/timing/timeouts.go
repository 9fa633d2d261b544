package timing

import (
	"time"
)

const (
	// AttrdTimeout is the usual timeout of a query to Pacemaker, and bounds the wait for a private attribute of another
	// node. attrd distributes them in milliseconds, so one that is missing after seconds has not been set.
	AttrdTimeout = 2 * time.Second

	// AttrdPollInterval is the pause between two queries to attrd. Each costs a short process.
	AttrdPollInterval = 30 * time.Millisecond
)

const (
	// MonitorQueryTimeout bounds all of a monitor's queries to the cluster. With attrd hanging, the primary must still
	// be found healthy within 2 s.
	MonitorQueryTimeout = 1500 * time.Millisecond

	// VerifyInterval is how long the cached scores are trusted. Changes by a node's reboot, an administrator or a
	// restart of Pacemaker are corrected within that time.
	VerifyInterval = time.Minute

	// StandbyQueryTimeout bounds the queries to the cluster and to the primary in the monitor of a standby that does
	// not stream. After an aborted transition, Pacemaker waits for running monitors before it begins the next one.
	StandbyQueryTimeout = 1500 * time.Millisecond

	// RepublishInterval is how long a published attribute is assumed to be still known to the other nodes.
	RepublishInterval = 10 * time.Minute
)

// ConnectInterval is the pause between two connections while PostgreSQL starts. Each costs it a process.
const ConnectInterval = 50 * time.Millisecond

// AnswerShare is the share of an action's time that PostgreSQL gets to answer. The rest is for finding out why it did
// not.
const AnswerShare = 0.8

// NotificationShare is the share of a notification's time that a vote may take: with the suggested timeouts, about as
// much as a promotion has. The whole transition waits for it, also if attrd hangs for good.
const NotificationShare = 0.45

// DemotionShare is the same for what a demotion publishes. Clients cannot write meanwhile.
const DemotionShare = 0.2

// MonitorShare is the share of a monitor's remaining time for a step on which a later failover depends.
const MonitorShare = 0.5

// SilentPrimaryTimeout bounds the query to a primary that may be lost. While a monitor runs, no notification of a
// failover begins on this node.
const SilentPrimaryTimeout = 300 * time.Millisecond

// WithdrawTimeout bounds the withdrawal of a node's attributes: three processes that take milliseconds.
const WithdrawTimeout = time.Second

// NewPrimaryWarmup is the time in which a new primary's virtual IP is started and its standbys connect. Clients wait
// for both.
const NewPrimaryWarmup = time.Second

// NewPrimaryLogins is how long a new primary tries no login at other nodes. The node that it replaces may use up their
// timeouts, and a busy Pacemaker starts the virtual IP only when the first monitor has ended.
const NewPrimaryLogins = 5 * time.Second
