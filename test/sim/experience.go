package sim

import (
	"slices"
	"time"

	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/test/sim/postgres"
)

// This file notes what each node has been through. owed.go concludes from that whether an election may wait.

const (
	// informedAfter is the number of monitors for which a standby has to stream until it knows what the primary knows.
	informedAfter = 4

	// maxInformedPause bounds all pauses of that time together, since less is owed until the standbys are informed.
	maxInformedPause = 30 * time.Second

	// attrdLossNoticed is when the agent has noticed a restart of attrd, by which the nodes tell what they know.
	attrdLossNoticed = time.Minute

	// A standby that lacks more WAL than farBehind, or does not stream, counts as away for sync=prefer after awayAfter.
	farBehind = 16 << 20
	awayAfter = 15*time.Second - 2*progressEvery // either end may be seen one look late
)

// lastTerm describes the node that has last taken writes with all earlier commits. It may have acknowledged nothing.
type lastTerm struct {
	node    *node
	history wal.History
	list    postgres.StandbyList
}

// experience is what a node has been through, and so what it can know in an election.
type experience struct {
	following stopwatch        // for how long it has been the primary or kept up with it, without a fault
	informed  time.Duration    // when that had last gone on for informedAfter monitors
	lagging   time.Duration    // for how long it has not kept up with a primary
	lastStop  ocf.Notification // what Pacemaker has told its last stop
	lastRan   time.Duration    // when PostgreSQL was last seen running
	stopped   bool             // or about to be, and it has not streamed since

	// steppedAside means that it counts as away until it has caught up, also with the next primary.
	steppedAside bool

	// Since the node was informed last:
	interrupted bool // it was stopped, or has lost the cluster or its attrd, so it may have missed any change
	// a primary may go on alone without telling it, after some kinds of stop and after a change of sites
	setAside bool
	wasOut   bool    // it has not streamed from a primary at some time
	forgot   bool    // it is one of two nodes, and has lost the state file which said that it had missed nothing
	suspects []*node // these nodes were the primary, or may have been promoted

	stateLostAt time.Duration // when its state file was lost last; zero for never

	// mayRunAlone means that it was the primary without any standby, and that no standby has been informed since.
	mayRunAlone bool
}

// informAll is for a cluster that has just started, and in which no node can have missed anything.
func (c *cluster) informAll() {
	for _, n := range c.nodes {
		c.inform(n, c.lastPrimary())
	}
}

func (c *cluster) inform(n, primary *node) {
	n.informed, n.interrupted, n.setAside, n.stopped = c.world.Elapsed(), false, false, false
	n.forgot, n.wasOut, n.suspects = false, false, append(n.suspects[:0], primary)
	c.noteCaughtUp(n)

	// The primary takes "alone" out of its record in three steps, one in each monitor. It notes the first two in its
	// state file, and begins again if that is lost.
	hadTime := !primary.hasLostStateSince(c.world.Elapsed() - informedAfter*c.plan.Setup.PrimaryMonitor)
	if n != primary && c.mayBeSynchronous(n) && hadTime {
		for _, other := range c.nodes {
			other.mayRunAlone = false
		}
	}
}

// followStandbys is called at each look at the cluster. primary may be nil.
func (c *cluster) followStandbys(primary *node, undisturbed bool) {
	needed := informedAfter * c.plan.Setup.StandbyMonitor
	if at, seen := c.progress.lastSeen[AttrdCrash]; seen && c.world.Elapsed() < at+attrdLossNoticed {
		undisturbed = false
	}
	for _, n := range c.nodes {
		keepsUp := primary != nil && (n == primary || c.keepsUp(n, primary))
		if n.lagging += progressEvery; keepsUp || !c.anyWritable() {
			n.lagging = 0
		}
		if keepsUp {
			n.steppedAside, n.stopped = false, false
		} else {
			n.steppedAside, n.wasOut = n.steppedAside || c.lagsByReplay(n, primary), n.wasOut || c.anyWritable()
		}
		if !keepsUp || !undisturbed || c.joinIsUnsaved(n) {
			n.following = stopwatch{}
		} else if c.advanceFollowing(n, primary) > needed {
			c.inform(n, primary)
		}
	}
}

// advanceFollowing returns for how long a node has been able to learn what the primary knows. A standby learns that in
// its monitors.
func (c *cluster) advanceFollowing(n, primary *node) time.Duration {
	s := &n.following
	if n == primary || c.pacemaker.Monitors(n.Node) || spend(&s.pacemaker, progressEvery, maxPacemakerPause) == 0 {
		c.advance(s)
	}
	return s.counted + max(0, s.paused()-maxInformedPause)
}

// lagsByReplay reports whether a standby that answers has lagged for long, because it has WAL to replay.
func (c *cluster) lagsByReplay(n, primary *node) bool {
	return primary != nil && n.lagging >= awayAfter && n.server.answers() && c.postgres.ReplayTime(n.Node) > 0 &&
		c.world.Data.Reaches(n.Node, primary.Node)
}

func (c *cluster) keepsUp(n, primary *node) bool {
	isNear := c.postgres.End(n.Node).LSN+farBehind >= c.postgres.End(primary.Node).LSN
	return isNear && c.streamsFrom(n, primary) && !c.postgres.CatchesUp(n.Node)
}

// notePrimary is called now and then for a node that takes writes.
func (c *cluster) notePrimary(n *node) {
	if last := c.lastTerm.node; last == nil || n.promotedAt >= last.promotedAt && c.holdsEveryCommit(n) {
		c.lastTerm = lastTerm{n, c.postgres.History(n.Node), c.postgres.SynchronousStandbys(n.Node)}
	}
	c.noteIfAlone(n)
}

// noteIfAlone notes whether sync=prefer allows a primary or a candidate to do without a synchronous standby.
func (c *cluster) noteIfAlone(primary *node) {
	isStandby := func(n *node) bool {
		isAway := n.stopped || n.steppedAside || n.lagging >= awayAfter || c.joinIsUnsaved(n)
		return n != primary && c.mayBeSynchronous(n) && !isAway && c.couldStream(n, primary)
	}
	if c.pacemaker.Quorate(primary.Node) && !slices.ContainsFunc(c.nodes, isStandby) {
		primary.mayRunAlone = true
	}
}

// suspect notes that these nodes may be promoted.
func (c *cluster) suspect(names []string) {
	for _, name := range names {
		candidate := c.of(c.world.Node(name))
		for _, n := range c.nodes {
			if !slices.Contains(n.suspects, candidate) {
				n.suspects, n.following = append(n.suspects, candidate), stopwatch{}
			}
		}
	}
}

// noteTransition is called at the beginning of each action that Pacemaker tells about its transition.
func (c *cluster) noteTransition(lists ocf.Notification) {
	c.suspect(lists.Promote)
	if primaryStays(lists) {
		for _, name := range lists.Stop {
			n := c.of(c.world.Node(name))
			n.stopped, n.following = true, stopwatch{}
		}
	}
	c.observeAll()
}

func primaryStays(lists ocf.Notification) bool {
	return slices.ContainsFunc(lists.Promoted, func(name string) bool { return !slices.Contains(lists.Demote, name) })
}

// noteStop is called when Pacemaker stops an instance. Unless that has failed, a primary that goes on alone still
// tells its node: if no primary stays now, and in standby mode while another standby runs.
func (c *cluster) noteStop(n *node) {
	lists := n.lastStop
	promotesOther := slices.ContainsFunc(lists.Promote, func(name string) bool { return name != n.Name })
	if slices.Contains(lists.Start, n.Name) && !primaryStays(lists) && !promotesOther {
		return // there is no primary whose changes it could miss during this restart
	}
	otherRuns := slices.ContainsFunc(c.others(n), func(other *node) bool {
		return !other.heldAway() && other.server.streamsFrom() != nil
	})
	primaryIsMember := slices.ContainsFunc(c.joinedNodes(c.pacemaker.State(n.Node)), func(member *node) bool {
		return slices.Contains(lists.Promoted, member.Name)
	})
	isTold := (!primaryStays(lists) || !primaryIsMember || n.heldStandby > 0 && otherRuns) && !c.hasFailed(n, n)
	if c.pacemaker.Quorate(n.Node) && !c.pacemaker.ShutsDown(n.Node) && !isTold {
		n.setAside = true
	}
	n.interrupt()
}

// noteShutdown is called when a demotion or a stop begins. A primary votes for all running standbys at its shutdown.
func (c *cluster) noteShutdown(n *node, lists ocf.Notification) {
	if n == c.lastTerm.node && n.startBegan < n.promotedAt || c.postgres.IsPrimary(n.Node) {
		isStopped := func(name string) bool {
			return slices.Contains(lists.Stop, name) && !slices.Contains(lists.Start, name)
		}
		c.suspect(slices.DeleteFunc(slices.Concat(lists.Active, lists.Unpromoted), isStopped))
	}
}

func (e *experience) interrupt() { e.interrupted, e.following = true, stopwatch{} }

// mayHaveBeenOutside reports whether the node has left the cluster since it was informed last, or cannot rule that out.
func (n *node) mayHaveBeenOutside() bool { return n.lastOutside > n.informed || n.forgot }
