package sim

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker"
)

// The checks in this file find what costs time or a person's work, and as a rule no commit. With faults enough, any
// wait may be right. So each check names the kinds of fault that are no excuse, and is silent after any other.

// progress is what these checks remember.
type progress struct {
	lastSeen      map[Kind]time.Duration  // when a fault of that kind last went on
	lastWhole     time.Duration           // when all standbys last streamed
	lastUndelayed time.Duration           // when the delayed standby last streamed, or had replayed all
	lastKeptDown  time.Duration           // when the agent last kept a crashed primary from starting
	lastRival     time.Duration           // when Pacemaker last set out to promote another node than the last primary
	primary       term                    // at the last look
	primarySince  time.Duration           // since when that one has taken writes
	voted         map[*node]time.Duration // when it has voted for a promotion that PostgreSQL has not been told of yet
	lastFree      map[*node]time.Duration // when its WAL receiver was last not halted

	delayed, newDelay time.Duration // the injected delay up to the last look, and between the last two
	winner            *node         // that an election had to find at the last look
	election          stopwatch
	awaitsDiverged    stopwatch
}

const (
	// progressEvery is the pause between two looks at the cluster.
	progressEvery = time.Second

	// needlessHalt is how long a WAL receiver may be halted for a promotion that is none. A vote's hold ends after 12
	// s.
	needlessHalt = 7 * time.Second
)

// harmless are the kinds of fault that are an excuse for none of the checks.
var harmless = []Kind{
	AbortTransition, ManyAborts, Reconfigure, ChangeParameter, CIBSavedLate, Lag, FencingSlow, FencingFails,
	FencingLies, SlowResource, StateLost, RecordInSegment, RecordAtSegmentEnd, RecordOfSegments, BusyCheckpointer, Tap,
	Reload,
}

// onlyFaults reports whether all faults since a moment were harmless or of these kinds.
func (c *cluster) onlyFaults(since time.Duration, allowed ...Kind) bool {
	for k, at := range c.progress.lastSeen {
		if at >= since-progressEvery && !slices.Contains(harmless, k) && !slices.Contains(allowed, k) {
			return false
		}
	}
	return !slices.ContainsFunc(c.nodes, func(n *node) bool { return n.liedAt != never || n.lostData })
}

// watchProgress looks at the cluster now and then, from now on.
func (c *cluster) watchProgress() {
	p, now := &c.progress, c.world.Elapsed()
	if p.lastSeen == nil {
		p.lastSeen, p.lastFree, p.voted = map[Kind]time.Duration{}, map[*node]time.Duration{}, map[*node]time.Duration{}
	}
	c.world.After(progressEvery, c.watchProgress)
	for _, o := range c.ongoing {
		if o.timer.Pending() {
			p.lastSeen[o.fault.Kind] = now
		}
	}
	if slices.ContainsFunc(c.nodes, func(n *node) bool { return c.pacemaker.LacksAttrd(n.Node) }) {
		p.lastSeen[AttrdCrash] = now
	}
	p.delayed, p.newDelay = c.world.Delayed(), c.world.Delayed()-p.delayed
	last := c.ledger.last.node
	if last == nil {
		return
	}
	if last.server.writable() && c.allStreamFrom(last) {
		p.lastWhole = now
	}
	primary, undisturbed := c.primary(), c.faultsHaveStopped()
	c.followStandbys(primary, undisturbed)
	c.checkComeback(primary, undisturbed)
	c.checkStandbySite()
	c.checkElection()
	c.checkReceivers(last)
	c.checkRejoins(primary)
	c.checkUpstreams()
	c.checkDelayedStatus()
	c.checkPlaceholders()
}

// needlessWait returns how long an election may take that lacks no vote. It waits half a minute for the last primary in
// any case.
func (c *cluster) needlessWait() time.Duration { return 40*time.Second + 4*c.plan.Setup.StandbyMonitor }

// checkElection reports an election that lasts although the votes of the nodes that are up settle it.
func (c *cluster) checkElection() {
	p := &c.progress
	var voters []*node
	if p.winner = nil; c.isPlainElection() {
		voters = slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return !c.canVote(n) })
		p.winner = c.owedWinner(voters)
	}
	switch {
	case c.anyWritable() && c.world.Elapsed() > max(c.ledger.last.acknowledged, c.lastFault)+progressEvery:
		// A promotion ends the wait only with its first commit.
	case p.winner == nil:
		p.election = stopwatch{}
	case c.pacemaker.FailsToFence(): // this pause ends with its fault
	case c.seemsToHavePrimary(voters) && spend(&p.election.misled, progressEvery, c.maxMisled()) > 0:
	case c.advance(&p.election) > c.needlessWait():
		c.violate(NeedlessWait, "%s could be promoted %s: %s", p.winner.Name, p.election, c.describe())
	}
}

// isPlainElection reports whether the last primary is gone, and no fault makes the election harder.
func (c *cluster) isPlainElection() bool {
	return !c.anyWritable() && !slices.ContainsFunc(c.nodes, c.mayLackConfirmedWAL) &&
		c.onlyFaults(c.ledger.last.acknowledged, StandbyMode, StopNode, PowerLoss, Partition, BulkWrite, SlowReplay) &&
		!c.pacemaker.InMaintenanceMode(c.console())
}

// canVote reports whether a node has been a member since the last commit, and can say where its WAL ends.
func (c *cluster) canVote(n *node) bool {
	const restart = 5 * time.Second // as after a refused promotion, which must not set the stopwatch back
	runs := n.server.running() || c.world.Elapsed() < n.lastRan+restart
	byFiles := n.heldStandby > 0 && !c.onlyVotes(n) && !n.server.running() && c.filesCanVote(n)
	return n.lastOutside < c.ledger.last.acknowledged && n.isWanted() && (byFiles || runs)
}

// seemsToHavePrimary reports whether the standbys may believe that there is one. They take the score of a stopped node,
// or of a primary that was demoted without a successor, for a sign of it. So they do if they still seem to stream.
func (c *cluster) seemsToHavePrimary(voters []*node) bool {
	return slices.ContainsFunc(c.nodes, func(n *node) bool {
		score := c.score(c.console(), n)
		lacksScore := score <= 0 || !c.pacemaker.HasScore(c.console(), n.Node)
		return n.heldAway() && score > 0 || score == election.ScorePrimary ||
			slices.Contains(voters, n) && c.postgres.SeemsToStream(n.Node) && lacksScore
	})
}

// maxMisled returns for how long they may: until wal_receiver_timeout, and then for five monitors and 30 s.
func (c *cluster) maxMisled() time.Duration {
	return time.Minute + 5*c.plan.Setup.StandbyMonitor + 30*time.Second
}

// score returns a node's promotion score, or zero if it has none.
func (c *cluster) score(dc *machine.Node, n *node) int {
	score, _ := strconv.Atoi(c.pacemaker.Private(dc, n.Node, crm.ScoreAttribute(c.resource)))
	return score
}

// holdsAllOf reports whether a node has all the WAL that the others have. That includes a cut record, as a vote does.
func (c *cluster) holdsAllOf(n *node, others []*node) bool {
	return !slices.ContainsFunc(others, func(other *node) bool {
		return c.postgres.Diverged(other.Node, n.Node) ||
			c.postgres.Reach(other.Node).Compare(c.postgres.Reach(n.Node)) > 0
	})
}

// checkPromotion reports a promotion that fails although the candidate holds the most WAL, and the nodes that are up
// can prove it. Pacemaker then stops a healthy PostgreSQL, and the recovery begins again.
func (c *cluster) checkPromotion(r pacemaker.Result) {
	c.observeAll()
	n, before := c.of(r.Node), c.world.Elapsed()-r.Took-noticedWithin
	isRightNode := !n.lackedWAL && c.holdsAllOf(n, c.nodes) && n.server.answers() && !c.isDelayed(n)
	if isRightNode && (c.allCanVoteAfterCrash(n, before) || c.hasHandedOver(n, before)) {
		c.violate(NeedlessRefusal, "on %s: %s", n.Name, r.Reason)
	}
}

// allCanVoteAfterCrash reports whether only PostgreSQL has crashed, and all nodes but the candidate could vote since a
// moment.
func (c *cluster) allCanVoteAfterCrash(candidate *node, since time.Duration) bool {
	return c.onlyFaults(c.progress.lastWhole, Crash, BulkWrite, SlowReplay, Load) &&
		!slices.ContainsFunc(c.others(candidate), func(n *node) bool { return n.lastAway >= since && !c.onlyVotes(n) })
}

// hasHandedOver reports whether the last primary has been shut down for standby mode and knew the candidate, and no
// node that was absent since a moment may have been promoted. Otherwise the election has to have that primary probed.
func (c *cluster) hasHandedOver(candidate *node, since time.Duration) bool {
	last, lastCommit := c.ledger.last.node, c.ledger.last.acknowledged
	if last == nil || last.heldStandby == 0 || last.startBegan > lastCommit {
		return false
	}
	if !staysUp(last.lastStop, candidate.Name) && candidate.startBegan > lastCommit {
		return false
	}
	voters := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool {
		return n != last && n != candidate && n.lastAway >= since
	})
	return last == c.lastTerm.node && c.canVote(last) && c.canVote(candidate) &&
		!c.mayIncludePrimary(c.absentFrom(voters), voters) &&
		c.onlyFaults(lastCommit, StandbyMode, StopNode, PowerLoss, BulkWrite, SlowReplay)
}

// staysUp reports whether a transition promotes a node, or leaves it a standby. A primary that is stopped in that
// transition can vote only for such a node: an election would wait for a candidate that is down.
func staysUp(lists ocf.Notification, name string) bool {
	staysDown := slices.Contains(lists.Stop, name) && !slices.Contains(lists.Start, name)
	return slices.Contains(lists.Promote, name) || slices.Contains(lists.Unpromoted, name) && !staysDown
}

// checkReceivers reports a WAL receiver that stays halted beside a primary to which nothing has happened. Commits may
// wait for it. One slow call in the notification is no excuse, but another candidate is. Until the record has the
// primary's timeline, a voter cannot know that it needs no hold. That may take some monitors.
func (c *cluster) checkReceivers(primary *node) {
	now := c.world.Elapsed()
	r, err := c.recordOn(primary.Node)
	unrecorded := err == nil && (r.Node != primary.Name || len(r.Next) > 0) && primary.informed < primary.promotedAt
	if !primary.server.writable() || c.progress.primary != c.ledger.current || unrecorded {
		c.progress.primary, c.progress.primarySince = c.ledger.current, now
	}
	for _, n := range c.nodes {
		if !c.postgres.ReceiverHalted(n.Node) {
			c.progress.lastFree[n] = now
		}
		since := c.progress.lastFree[n]
		before := since - noticedWithin
		if now-since > needlessHalt && c.onlyFaults(since, SlowCIB, SlowCall, AttrdSlow, BulkWrite, SlowReplay) &&
			primary.lastAway < before &&
			n.slowCalls[1] < before && max(c.progress.primarySince, c.progress.lastRival) < before &&
			c.couldStream(n, primary) {
			c.violate(NeedlessHalt, "on %s, for %s: %s", n.Name, (now - since).Round(time.Second), c.describe())
		}
	}
}

// couldStream reports whether a node has not diverged from the primary, and that one still has the WAL that it needs.
func (c *cluster) couldStream(n, primary *node) bool {
	return !c.postgres.Diverged(n.Node, primary.Node) && !c.postgres.LacksWAL(n.Node, primary.Node)
}

// noteCandidate sees each notification.
func (c *cluster) noteCandidate(n ocf.Notification) {
	if last := c.ledger.current.node; last != nil && len(n.Promote) > 0 && n.Promote[0] != last.Name {
		c.progress.lastRival = c.world.Elapsed()
	}
}

// checkRejoins reports a crashed primary that was kept down for a failover, has diverged, and is now needed to confirm
// commits. Its own recovery would have needed no rejoin. The agent cannot foresee a further crash.
func (c *cluster) checkRejoins(primary *node) {
	p := &c.progress
	afterMereCrash := p.lastKeptDown > max(p.lastWhole, p.lastSeen[Crash]) &&
		c.onlyFaults(p.lastWhole, Crash, BulkWrite, SlowReplay, Load)
	if primary == nil || !afterMereCrash {
		p.awaitsDiverged = stopwatch{}
		return
	}
	canFollow := func(n *node) bool { return !c.postgres.Diverged(n.Node, primary.Node) && !c.onlyVotes(n) }
	followers, need := count(c.others(primary), canFollow), c.postgres.SynchronousStandbys(primary.Node).Need
	switch {
	case followers >= need:
	case c.prefers() && c.advance(&p.awaitsDiverged) <= c.needlessWait(): // it lowers that
	default:
		c.violate(NeedlessRejoin, "%s needs %d standbys, and %d can follow it: %s", primary.Name, need, followers,
			c.describe())
	}
}

// checkCall sees each call of the agent.
func (c *cluster) checkCall(call machine.Call) {
	switch {
	case call.Name == "KeepCrashedDown":
		c.progress.lastKeptDown = c.world.Elapsed()
	case call.Name == "Promote":
		n := c.of(call.Process.Node)
		if c.isDelayed(n) {
			c.violate(DelayedPromoted, "%s", n.Name)
		}
		if c.site == standbySite {
			c.violate(SitePromoted, "%s", n.Name)
		}
		r, _ := c.recordOn(n.Node)
		if n.promotedBy, n.promotedAt = r.Serial, c.world.Elapsed(); n.liedAt != never {
			c.noteFencedPromotion(n, r)
		}
		n.confirmedEarly = n.confirmedEarly && !c.pacemaker.Quorate(n.Node)
		c.noteUnfenced(n)
		if c.isBanned(n) {
			c.violate(BannedPromoted, "%s", n.Name)
		}
		clear(c.progress.voted)
	case call.Name == "SetPrivate", call.Name == "DeletePrivate":
		c.checkVote(call)
	case call.Name == "HaltReceiver", call.Name == "ResumeReceiver":
		c.noteHold(c.of(call.Process.Node), call.Name == "HaltReceiver")
	case call.Name == "Launch" && call.Process.Name == metadata.Start:
		n := c.of(call.Process.Node)
		n.wentOnFor = c.latestPrimaryInReach(n)
		c.noteOutOfReach(n, n.startBegan, n.startBegan)
		c.noteOldPrimary(n)
		c.checkLaunch(n)
	}
}

// checkVote reports a standby's monitor that deletes the vote which a notification has just given. The promotion may
// fail for it. If Pacemaker is idle, it has given up that promotion, and the next one asks for new votes. A primary's
// monitor clears old votes, and may still do so when its server has just crashed.
func (c *cluster) checkVote(call machine.Call) {
	n, now := c.of(call.Process.Node), c.world.Elapsed()
	if c.progress.voted == nil || !strings.HasPrefix(call.Detail, n.Name+" ballot-") {
		return
	}
	at, voted := c.progress.voted[n]
	switch process := call.Process.Name; {
	case process == metadata.Notify && call.Name == "SetPrivate":
		c.progress.voted[n] = now
	case process != metadata.Monitor:
		delete(c.progress.voted, n)
	case n.hasLostStateSince(at - hold.FreshFor):
		// Only the state file tells a requested vote from an unprompted one, which has to be withdrawn.
	case call.Name == "DeletePrivate" && voted && now < at+hold.FreshFor && !c.anyWritable() && !c.pacemaker.Idle() &&
		(n.server.running() || n != c.ledger.current.node) &&
		c.onlyFaults(at, Crash, BulkWrite, SlowReplay, Load, SlowCIB, AttrdSlow):
		c.violate(VoteWithdrawn, "on %s, %s after it was given", n.Name, (now - at).Round(time.Millisecond))
	}
}

// checkLaunch reports a start that launches a diverged standby although the primary could be asked all the while. Such
// a standby may confirm commits that it does not hold.
func (c *cluster) checkLaunch(n *node) {
	primary := c.primary()
	if primary == nil || primary == n || !c.postgres.ReadsDiverged(n.Node, primary.Node) ||
		c.mayStartDiverged(n, primary) {
		return
	}
	since := primary.reachableSince[n.Index]
	reached := since != never && since < n.startBegan &&
		(!c.plan.Setup.streamsThroughAddress() ||
			c.addressFrom(n.Node) == primary.Node && primary.addressSince < n.startBegan)
	if reached && c.onlyFaults(n.startBegan, SlowCIB, AttrdSlow, SlowReplay, BulkWrite, StandbyMode, PowerLoss) {
		c.violate(DivergedStarted, "%s, whose WAL ends at %s: %s", n.Name, c.postgres.End(n.Node), c.describe())
	}
}

// mayStartDiverged reports whether the agent cannot see a divergence, or need not. A primary that has taken damage for
// the end of its WAL goes on with the same timeline, and no history shows that. One that is about to shut down sends no
// WAL of a timeline that its history lacks.
func (c *cluster) mayStartDiverged(n, primary *node) bool {
	own, theirs := c.postgres.End(n.Node).Timeline, c.postgres.End(primary.Node).Timeline
	lacksOwn := own != theirs && !c.postgres.History(primary.Node).IsAncestor(own)
	return primary.damagedAt != never && own == theirs || c.hidesDivergence(n, primary) ||
		lacksOwn && c.yieldsToRecord(primary)
}

// noteOldPrimary remembers for a node that is being started a primary that has outlived its fencing, if the start could
// see it.
func (c *cluster) noteOldPrimary(n *node) {
	n.startedBeside = nil
	for _, old := range c.others(n) {
		since := old.reachableSince[n.Index]
		if old.liedAt == never || !old.server.writable() || since == never || since >= n.startBegan {
			continue
		}
		if next := n.wentOnFor; next != nil && c.postgres.End(next.Node).Timeline > c.postgres.End(old.Node).Timeline {
			n.startedBeside = old
		}
	}
}

// checkUpstreams reports a standby that was started after a failover, and streams from the old primary. It confirms
// that one's commits if it is listed there.
func (c *cluster) checkUpstreams() {
	for _, n := range c.nodes {
		if old := n.startedBeside; old != nil && (!old.server.writable() || c.hasLostItsPrimary(n)) {
			// it may be promoted again, or be the only one left
			n.startedBeside = nil
		}
		old, from := n.startedBeside, n.server.streamsFrom()
		if old == nil || from == nil {
			continue
		}
		since := old.reachableSince[n.Index]
		if from == old.Node && old.liedAt != never && since != never && since < n.startBegan {
			c.violate(LeftTimeline, "%s", c.describe())
		}
		n.startedBeside = nil
	}
}
