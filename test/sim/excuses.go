package sim

import (
	"slices"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker"
	"pgsqlms/test/sim/postgres"
)

// This file has what docs/reference-limits.md takes out of the guarantee, as far as the simulator can make it happen.
// The names in quotes are headings of that page, of docs/dev/rare-limits.md and of docs/dev/wrong-fencing.md. Nothing
// else is excused. Asynchronous commits never enter the ledger.

// never is the time of what has not happened.
const never time.Duration = -1

// exposure is what has happened to a node, as far as a check has to know.
type exposure struct {
	liedAt         time.Duration   // when it was reported as fenced, and ran on
	confirmedEarly bool            // by the first level of fencing, since its last boot or promotion
	reachableSince []time.Duration // from each node; never while it is not
	startBegan     time.Duration   // the last start action
	haltedAt       time.Duration   // its WAL receiver, if that has not been resumed since
	// when it was last started, or resumed after a vote for a good reason, with each node out of reach
	wentOnBlind   []time.Duration
	lastAway      time.Duration // when it last could not have voted
	lastOutside   time.Duration // when it last was no member of a partition with a quorum
	damagedAt     time.Duration // its WAL
	selfRestarted time.Duration // PostgreSQL, after the crash of a backend
	abandoned     bool          // Pacemaker was killed there, and is no member again yet; PostgreSQL may have run on
	saidStopped   bool          // a stop has reported success since the last start
	promotedAt    time.Duration // when PostgreSQL was last told to promote
	runWasFull    time.Duration // until when nothing could be written below /run

	harms           int // faults of PostgreSQL, its storage or the whole node that last yet
	harmEnded       time.Duration
	askedToHandOver bool // by the administrator

	followedUnfenced bool  // the primary from which it has streamed last was reported as fenced
	wentOnFor        *node // the new primary that was in reach when it was last started, or its WAL receiver resumed
}

func newExposure(nodes int) exposure {
	return exposure{
		liedAt: never, damagedAt: never, selfRestarted: never, harmEnded: never, runWasFull: never, haltedAt: never,
		reachableSince: slices.Repeat([]time.Duration{never}, nodes),
		wentOnBlind:    slices.Repeat([]time.Duration{never}, nodes),
	}
}

func (c *cluster) watchExposure(change machine.Change) {
	if change.Kind == machine.PoweredOff {
		n := c.of(change.Node)
		n.liedAt, n.abandoned, n.confirmedEarly = never, false, false
	}
	c.observeAll()
}

func (c *cluster) observeAll() {
	for _, n := range c.nodes {
		c.observe(n)
	}
}

// observe brings a node's exposure up to date.
func (c *cluster) observe(n *node) {
	now := c.world.Elapsed()
	c.observeReach(n)
	c.observeWAL(n)
	member := n.Running() && c.pacemaker.IsUp(n.Node) && c.pacemaker.Quorate(n.Node)
	present := member && n.server.answers()
	if !present || n.SystemDisk.Hung() { // a vote is stored before it is given
		n.lastAway = now
	}
	if member {
		n.abandoned = false
	} else {
		n.lastOutside = now
		n.interrupt()
	}
	if n.server.running() {
		n.lastRan = now
	} else {
		n.stopped = true
	}
	if n.server.writable() {
		c.notePrimary(n)
	}
	if from := n.server.streamsFrom(); from != nil {
		n.followedUnfenced = c.of(from).liedAt != never
	}
	if present && n.liedAt != never && now > n.liedAt+rejoinedAfter && c.streamsAsMember(n) {
		n.liedAt = never
	}
}

// observeReach notes from which nodes a server can be asked.
func (c *cluster) observeReach(n *node) {
	now := c.world.Elapsed()
	for i, from := range c.nodes {
		if !c.world.Data.Reaches(from.Node, n.Node) || !n.server.answers() {
			n.reachableSince[i] = never
		} else if n.reachableSince[i] == never {
			n.reachableSince[i] = now
		}
	}
}

// streamsAsMember reports whether a node streams from one that takes it for a member. Its own view may be from before a
// freeze.
func (c *cluster) streamsAsMember(n *node) bool {
	from := n.server.streamsFrom()
	if from == nil || c.of(from).liedAt != never {
		return false
	}
	seen, _ := c.pacemaker.State(from).Node(n.Name)
	return seen.Online
}

// noteKilled is called before a process of the agent is killed. A killed notification gives no vote.
func (c *cluster) noteKilled(p *machine.Process) {
	if p.Name == metadata.Notify {
		c.of(p.Node).lastAway = c.world.Elapsed()
	}
}

// noteAbandoned is called before Pacemaker is killed on a node.
func (c *cluster) noteAbandoned(n *node) { n.abandoned = true }

// noteUnfenced treats a primary like one that was wrongly reported as fenced, if Pacemaker promotes another node
// without any fencing. Pacemaker fences only a node that it has seen join. One of which it has seen only Corosync, or
// whose return it has missed, is taken to be down. A node that was shut down is no such case, nor is any other on which
// the agent has reported a stop. See "If fencing reports success wrongly".
func (c *cluster) noteUnfenced(promoted *node) {
	state := c.pacemaker.State(promoted.Node)
	for _, n := range c.others(promoted) {
		shown, _ := state.Node(n.Name)
		takenForDown := state.Quorum && !shown.Unclean && (!shown.Online || shown.Pending)
		neverStopped := !n.saidStopped && (n.abandoned || c.pacemaker.IsUp(n.Node))
		if n.liedAt == never && !n.confirmedEarly && takenForDown && c.postgres.IsPrimary(n.Node) && neverStopped {
			n.Notef("is not fenced")
			n.liedAt = c.world.Elapsed()
		}
	}
}

// giveUpAbsentWAL forgets the commits of which site promote says that they may be lost: only nodes that do not answer
// hold them. That is the case "Forced promotion".
func (c *cluster) giveUpAbsentWAL() {
	l, holders := &c.ledger, c.siteHolders()
	l.verified, l.guaranteed = 0, slices.DeleteFunc(l.guaranteed, func(d commit) bool {
		return !slices.ContainsFunc(holders, func(n *node) bool { return n.server.holds(d.Commit) })
	})
}

// rejoinedAfter is when a node that was wrongly reported as fenced counts as a member again, if it looks like one.
const rejoinedAfter = 30 * time.Second

// lastQuestion is how long before the end of a hold the agent may have tried the old primary for the last time.
const lastQuestion = timing.StandbyQueryTimeout

// noteHold follows the halts of a node's WAL receiver. A hold ends for a good reason if the node reaches a new primary,
// or if it has run out and the record shows no new primary.
func (c *cluster) noteHold(n *node, halts bool) {
	now, since := c.world.Elapsed(), n.haltedAt
	if halts {
		if since == never {
			n.haltedAt = now
		}
		return
	}
	n.haltedAt = never
	if n.wentOnFor = c.latestPrimaryInReach(n); n.wentOnFor != nil && n.wentOnFor.liedAt >= n.wentOnFor.promotedAt {
		n.wentOnFor = nil // that is the old one
	}
	r, err := c.recordOn(n.Node)
	ranOut := now-since >= hold.Timeout && err == nil && !r.HasLeft(c.postgres.End(n.Node).Timeline)
	if since != never && (n.wentOnFor != nil || ranOut) {
		c.noteOutOfReach(n, now-lastQuestion, now)
	}
}

// latestPrimaryInReach returns the last promoted of the primaries that a node can reach; nil if there is none.
func (c *cluster) latestPrimaryInReach(n *node) (latest *node) {
	for _, other := range c.others(n) {
		if other.server.writable() && c.world.Data.Reaches(n.Node, other.Node) &&
			(latest == nil || other.promotedAt > latest.promotedAt) {
			latest = other
		}
	}
	return latest
}

// noteOutOfReach notes the nodes that a standby could not ask all the time since a moment. at is when it decided to go
// on.
func (c *cluster) noteOutOfReach(n *node, since, at time.Duration) {
	for _, other := range c.others(n) {
		c.observe(other)
		n.wentOnBlind[other.Index] = never
		if reachable := other.reachableSince[n.Index]; reachable == never || reachable > since {
			n.wentOnBlind[other.Index] = at
		}
	}
}

// excusedByLie reports whether a commit falls under "Old primary needs no standby", "Old primary keeps a standby" or
// "Standby returns to the old primary".
func (c *cluster) excusedByLie(d commit) bool {
	old := d.node
	if old.liedAt == never {
		// "Old primary needs no standby": with two nodes, a wrong report of fencing lets both go on alone.
		return c.prefers() && len(c.nodes) == 2 && !d.Synchronous &&
			c.others(old)[0].liedAt != never
	}
	return !d.Synchronous || slices.ContainsFunc(d.ConfirmedBy, func(by *machine.Node) bool {
		if by == nil { // "Old primary keeps a standby", which is outside the cluster
			return true
		}
		standby := c.of(by)
		unwritable := standby.host.RunFull || standby.runWasFull > old.liedAt
		if c.hasLostSuccessor(standby, old) { // "Standby returns to the old primary"
			standby.wentOnBlind[old.Index] = c.world.Elapsed() // the connection stays if the new primary comes back
		}
		return standby.liedAt != never || unwritable || standby.wentOnBlind[old.Index] > old.liedAt
	})
}

// noteReturnToUnfenced is called when a promotion has failed. If the new primary was lost while the old one still runs,
// that is the case "Candidate returns to the old primary".
func (c *cluster) noteReturnToUnfenced(candidate *node) {
	successor := c.lastTerm.node
	for _, old := range c.others(candidate) {
		if old.liedAt != never && old.server.writable() && successor != nil && successor != old &&
			successor.promotedAt > old.liedAt && !successor.server.answers() {
			candidate.wentOnBlind[old.Index] = c.world.Elapsed()
		}
	}
}

// hasLostSuccessor reports whether a standby was started or resumed for the successor of an old primary, and cannot
// reach that now.
func (c *cluster) hasLostSuccessor(standby, old *node) bool {
	successor := standby.wentOnFor
	return successor != nil && successor != old && successor.promotedAt > old.liedAt && c.hasLostItsPrimary(standby)
}

// hasLostItsPrimary reports whether a standby cannot ask the primary for which it was last started or resumed.
func (c *cluster) hasLostItsPrimary(standby *node) bool {
	primary := standby.wentOnFor
	return primary != nil && (!primary.server.answers() || !c.world.Data.Reaches(standby.Node, primary.Node))
}

// tookUnfencedPrimaryForOutsider reports whether no node is promoted because one has streamed from a primary that was
// reported as fenced. It cannot tell that from the primary of another site. That is the case "Old primary taken for
// another site's".
func (c *cluster) tookUnfencedPrimaryForOutsider() bool {
	return !c.anyWritable() && slices.ContainsFunc(c.nodes, func(n *node) bool {
		return n.followedUnfenced && n.host.Stored().FollowsForeignPrimary
	})
}

// excusedByUnfencedStandby reports whether a commit was lost to a standby that was wrongly reported as fenced before
// it, and was promoted without it. With sync, the primary had taken that standby off its list without asking it.
// That is the case "Unfenced standby promoted".
func (c *cluster) excusedByUnfencedStandby(d commit) bool {
	return c.plan.Setup.Sync != "" && slices.ContainsFunc(c.promotedWhileFenced, func(p fencedPromotion) bool {
		return p.uninformed && p.replaced == d.node.Name && p.liedAt < d.acknowledged && d.acknowledged < p.at &&
			p.from < d.Position.LSN
	})
}

// excusedByCorosyncQuorum reports whether a commit was lost to a node that was wrongly reported as fenced before it,
// and was promoted with a quorum that it owed to nodes on which only Corosync ran. Those could not tell it what it had
// missed, but a member with the commit could. That is the case "Old primary prevails".
func (c *cluster) excusedByCorosyncQuorum(d commit) bool {
	return slices.ContainsFunc(c.promotedWhileFenced, func(p fencedPromotion) bool {
		return p.corosyncQuorum && p.liedAt < d.acknowledged && d.acknowledged < p.at &&
			!slices.ContainsFunc(p.joined, func(n *node) bool { return n.server.holds(d.Commit) })
	})
}

// joinedNodes returns the nodes on which Pacemaker has joined a partition.
func (c *cluster) joinedNodes(state crm.State) []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool {
		shown, _ := state.Node(n.Name)
		return !shown.Online || shown.Pending || shown.Unclean
	})
}

// hasCorosyncQuorum reports whether a partition has a quorum although Pacemaker has joined it on at most half of the
// nodes. One of two nodes needs no other for that.
func (c *cluster) hasCorosyncQuorum(state crm.State) bool {
	return state.Quorum && len(c.nodes) > 2 && 2*len(c.joinedNodes(state)) <= len(c.nodes)
}

// fencedPromotion is the promotion of a node that was reported as fenced, and ran on.
type fencedPromotion struct {
	liedAt, at time.Duration
	from       wal.LSN
	replaced   string // the primary, by the promoted node's record
	uninformed bool   // that primary had changed its list, and no member of the promoted node's partition knew

	corosyncQuorum bool // see hasCorosyncQuorum; only for the record's primary, or with sync
	joined         []*node
}

// noteFencedPromotion is called when such a node is told to promote. r is its record.
func (c *cluster) noteFencedPromotion(n *node, r election.Record) {
	p := fencedPromotion{liedAt: n.liedAt, at: c.world.Elapsed(), from: c.postgres.End(n.Node).LSN, replaced: r.Node}
	state, changed, known := c.pacemaker.State(n.Node), false, false
	for _, other := range c.others(n) {
		theirs := other.host.Stored().Record
		if theirs == nil || theirs.Node != r.Node || theirs.History.Timeline != r.History.Timeline ||
			waitsFor(theirs, n) || !waitsFor(&r, n) {
			continue
		}
		shown, _ := state.Node(other.Name)
		changed, known = true, known || shown.Online
	}
	p.uninformed, p.joined = changed && !known, c.joinedNodes(state)
	p.corosyncQuorum = c.hasCorosyncQuorum(state) && (r.Node == n.Name || c.plan.Setup.Sync != "")
	c.promotedWhileFenced = append(c.promotedWhileFenced, p)
}

// waitsFor reports whether a node is on the latest list of the record's primary.
func waitsFor(r *election.Record, n *node) bool {
	return len(r.Sync) > 0 && r.Sync[len(r.Sync)-1].WaitsFor(n.Name)
}

// excusedByDamage reports whether a commit was lost with a primary's damaged WAL, and either PostgreSQL has restarted
// by itself, or all nodes that hold the commit have been away since. If that primary has gone on with its timeline, its
// later commits are lost when a node is promoted that has the earlier ones. The cases are "Damaged WAL and a backend
// crash" and "Damaged WAL and no standby to compare". No other commit from after the damage is excused.
func (c *cluster) excusedByDamage(d commit, primary *node) bool {
	if primary.damagedAt == never && c.damagedBefore(d.acknowledged) &&
		c.postgres.SplitFrom(primary.Node, d.Commit) == postgres.WithinTimeline {
		return true
	}
	return slices.ContainsFunc(c.nodes, func(damaged *node) bool {
		if d.acknowledged > damaged.damagedAt || damaged.server.holds(d.Commit) {
			return false
		}
		return damaged.selfRestarted >= damaged.damagedAt || !slices.ContainsFunc(c.nodes, func(n *node) bool {
			return n.server.holds(d.Commit) && n.lastAway < damaged.damagedAt
		})
	})
}

// damagedBefore reports whether a node's WAL was damaged before a moment.
func (c *cluster) damagedBefore(moment time.Duration) bool {
	return c.firstDamage != 0 && c.firstDamage < moment
}

// hidesDivergence reports whether no history shows that a node has diverged from the primary, in a case that the manual
// names: a primary has taken damage for the end of its WAL, or two nodes were promoted at once after a wrong report of
// fencing. See "Damaged WAL and no standby to compare" and "Old primary prevails".
func (c *cluster) hidesDivergence(n, primary *node) bool {
	switch c.postgres.Split(n.Node, primary.Node) {
	case postgres.WithinTimeline:
		return c.damagedBefore(c.world.Elapsed())
	case postgres.SameTimelineTwice:
		common := c.postgres.LastCommon(n.Node, primary.Node)
		return slices.ContainsFunc(c.promotedWhileFenced, func(p fencedPromotion) bool { return p.from == common })
	default:
		return false
	}
}

// streamedFromRivalByLie reports whether one of two nodes has flushed WAL of the other that it cannot replay. After a
// wrong report of fencing both have continued alone, and have begun different timelines with the same number. That is
// the case "Rival timelines".
func (c *cluster) streamedFromRivalByLie(n *node) bool {
	if len(c.nodes) != 2 || !c.prefers() {
		return false
	}
	own, theirs := c.postgres.History(n.Node), c.postgres.History(c.others(n)[0].Node)
	isRival := own.Timeline == theirs.Timeline && own.Parent() != theirs.Parent()
	byLie := slices.ContainsFunc(c.promotedWhileFenced, func(p fencedPromotion) bool {
		return p.from == own.Parent().End || p.from == theirs.Parent().End
	})
	return isRival && byLie && n.host.Stored().FlushedLSN > c.postgres.End(n.Node).LSN
}

// waitsForRecordFile reports whether the agent has to read its record from a disk that hangs, because /run had no room
// for the copy.
func (n *node) waitsForRecordFile() bool {
	return n.SystemDisk.Hung() && (n.host.RunFull || n.runWasFull > 0) && !n.host.HasRecordCopy()
}

// excusesFailure reports whether the manual admits that this monitor of a healthy PostgreSQL fails.
func (c *cluster) excusesFailure(n *node, r pacemaker.Result) bool {
	return r.Code == ocf.FailedPromoted && (c.yieldsToRecord(n) || n.confirmedEarly) ||
		r.Took >= timing.StandbyQueryTimeout && n.waitsForRecordFile() ||
		c.divergedByLie(n)
}

// divergedByLie reports whether a node has WAL that the primary lacks, while another node runs that was wrongly
// reported as fenced. A standby of that node counts as healthy until the successor acknowledges a commit, which may be
// during the monitor. See "If fencing reports success wrongly".
func (c *cluster) divergedByLie(n *node) bool {
	primary := c.primary()
	return primary != nil && c.postgres.Diverged(n.Node, primary.Node) &&
		slices.ContainsFunc(c.others(n), func(other *node) bool { return other.liedAt != never })
}
