package pacemaker

import (
	"time"

	"pgsqlms/test/sim/machine"
)

// This file is sbd without a shared disk, with the timeouts of docs/quickstart.md.

const (
	// watchdogTimeout is SBD_WATCHDOG_TIMEOUT: the node is reset when sbd has not fed the watchdog for so long.
	watchdogTimeout = 5 * time.Second

	// feedsOn is how long sbd may still trust the last good report about Pacemaker.
	feedsOn = 4 * time.Second

	// stalledFeedsOn is the same as it was seen on a stalled machine.
	stalledFeedsOn = 11 * time.Second

	// watchdogFencing is stonith-watchdog-timeout, after which the other nodes take a lost node for fenced.
	watchdogFencing = 10 * time.Second
)

// watchdog is the state of sbd on one node.
type watchdog struct {
	// armed means that the node has had a quorum since Pacemaker's start. Until then it may wait for the other nodes
	// (ever_had_quorum in sbd-pacemaker.c). A clean shutdown of Pacemaker ends that, and a crash does not.
	armed bool
	reset *machine.Timer
}

// feedWatchdogs sets the reset of each node that is frozen, or has lost its quorum or Pacemaker. It calls off the reset
// of a node that has recovered in time.
func (c *Cluster) feedWatchdogs() {
	if !c.config.Watchdog {
		return
	}
	for _, n := range c.nodes {
		w, healthy := &n.watchdog, n.daemons != nil && c.Quorate(n.Node)
		w.armed = n.On() && (w.armed || healthy)
		switch stalled := n.Frozen() && n.corosync != nil; {
		case !stalled && (healthy || !w.armed):
			w.reset.Stop()
		case w.reset.Pending():
		case stalled:
			w.reset = c.world.After(watchdogTimeout, n.resetByWatchdog)
		default:
			w.reset = c.world.After(n.untilObjection()+watchdogTimeout, n.resetByWatchdog)
		}
	}
}

// untilObjection returns how long sbd goes on feeding the watchdog. With a first level of fencing, no commit may depend
// on that time.
func (n *node) untilObjection() time.Duration {
	if n.cluster.config.ConfirmsEarly != nil && n.random.Chance(0.3) {
		return n.random.Between(feedsOn, stalledFeedsOn)
	}
	return n.random.Between(0, feedsOn)
}

func (n *node) resetByWatchdog() {
	n.Notef("is reset by its watchdog")
	n.cluster.cutPower(n, 0)
}

// fencingTime returns how long a fencing takes that no fault delays.
func (d *daemons) fencingTime() time.Duration {
	if d.cluster.config.Watchdog {
		return watchdogFencing
	}
	return d.random.Between(300*time.Millisecond, 3*time.Second)
}
