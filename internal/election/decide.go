package election

import (
	"slices"

	"pgsqlms/internal/pg/wal"
)

// Question is the input of one election.
type Question struct {
	Candidate Vote   // the vote of the node that Pacemaker chose to promote
	Others    []Vote // the votes of the other nodes that answered

	// Record is the cluster's record. It is nil if there is none, as before this agent's first promotion.
	Record *Record

	// OldPrimary is the previous primary according to Pacemaker. The record takes precedence if there is one.
	OldPrimary string

	// End is the end of WAL that the old primary published when it was demoted, or zero if it published none.
	End wal.Position

	// Guard requires that every acknowledged commit is on a voter (the parameter sync_guard). Without it, and with
	// asynchronous replication, the node furthest along the lineage wins.
	Guard bool

	// Waiting says when to wait for a node that still replays its WAL.
	Waiting ReplayWait

	// Begun means that Pacemaker has begun to promote the candidate. If another node wins now, this promotion fails.
	Begun bool

	Setup Setup
}

// Outcome is the result of an election.
type Outcome struct {
	// Winner may be promoted. It is empty if no node may be promoted now.
	Winner string

	// Leader has the most WAL of the lineage among the promotable nodes, even if the guard does not let it win. It is
	// empty if all of them have diverged.
	Leader   string
	Position wal.Position // the leader's end of WAL

	AlreadyPrimary bool     // the winner already runs as the record's primary, and remains it
	Settled        bool     // every acknowledged commit is on the winner: the guard's rules hold
	Awaits         []Wait   // all must be met before there is a winner
	Diverged       []Fork   // nodes that have diverged from the lineage, and cannot win
	Doubted        []string // nodes whose vote does not count for the guard: see tally.doubted
	WithoutHistory []string // nodes whose vote has no history: the timeline that it names is trusted
	Ahead          []string // nodes with more WAL of the lineage than any promotable node
	Closed         []string // nodes in Ahead that could send their WAL if they accepted connections

	LeftOut

	NeverPrimary []string // nodes that have the cluster's data, and may not be the primary

	Replaying        []string // nodes whose replay is awaited
	ForeignFollowers []string // nodes that follow a foreign primary: nobody wins

	// MayBeLost is how many bytes are known to have been written on the leader's timeline beyond the leader's end of
	// WAL.
	MayBeLost uint64

	// EndUnknownOf names the old primary if its end of WAL is unknown and nothing proves that the leader has every
	// acknowledged commit.
	EndUnknownOf string

	// Conflict is a remark for people: nothing showed which of several timelines is the cluster's, or how one of them
	// began.
	Conflict string

	// Term is the term that the promotion must begin, or zero to stay in the record's term. DecideToPromote sets it.
	Term Term

	// Fetch is set if outsiders are needed as voters. Winner may then be promoted only after it has fetched their WAL.
	Fetch Fetch

	furthest Vote  // of the running node with the most WAL of the lineage
	doubt    doubt // set only if the votes settle the record's own rules
	line     lineage
	guarded  bool     // acknowledged commits are at stake, and the guard is on
	votes    []string // the nodes whose votes were counted
}

// LeftOut names the nodes whose votes do not count at all. They are taken for absent.
type LeftOut struct {
	Stale       []string // the vote predates the last promotion
	OtherSystem []string // the data has another system identifier than the record
	LackWAL     []string // the data was replaced, or has less WAL than before
}

// Wait names the votes that an election lacks: either the vote of Primary alone, if it is set, or the votes of Short
// nodes out of Of.
//
// Example: if n1 needs 2 of n2, n3, n4 and n5, and only n2 has voted, then Primary is n1, Of is n3, n4 and n5, and
// Short is 2.
type Wait struct {
	Rule    Rule // the rule that is not met; zero if the wait has another reason
	Primary string
	Of      []string
	Short   int
	Doubt   Doubt
}

// Fork is a node that has WAL which is not on the cluster's lineage.
type Fork struct {
	Node string
	Left wal.Position // where it diverged; zero if unknown
	At   wal.Position // its end of WAL
}

// decide determines which node may be promoted. If none may, the outcome names the nodes whose votes would change that.
// Decide deals with a running primary, a foreign primary and replaying nodes first.
func decide(q Question) Outcome {
	c := tally{q: q, guarded: q.Guard && q.Record.synchronous()}

	// 1. Compare histories before positions. A node with WAL outside the lineage has diverged, and never wins, whatever
	// its timeline or LSN. Example: n2 is cut off at LSN 100, promoted by hand, and written to up to LSN 900. n3
	// follows n1 up to LSN 200. n2 has the higher timeline and the higher LSN, and lacks the commits after LSN 100.
	c.gather()
	c.findLineage()
	outcome := Outcome{LeftOut: c.leftOut, Conflict: c.conflict, line: c.line, guarded: c.guarded}

	// 2. The promotable node with the most WAL of the lineage leads. Without the guard, it wins.
	leader := c.leader()
	c.classifyVoters(&outcome, leader)
	outcome.furthest = c.furthest(leader)

	// 3. With the guard, every commit that may have been acknowledged must be on some voter (R + W > N).
	if c.guarded {
		c.awaitVotesOrWAL(&outcome)
	}
	if leader == nil {
		return outcome
	}
	outcome.Leader, outcome.Position, outcome.MayBeLost = leader.Node, leader.Position, c.lostBytes(leader)
	outcome.EndUnknownOf = c.primaryWithUnknownEnd(leader)
	c.awaitUncountedWAL(&outcome, leader)

	// 4. The commits are on some voter, and they must be on the leader. A voter that cannot win may have confirmed
	// commits as far as it has the lineage. Example: n2 confirms a commit at LSN 200, and is not allowed to be the
	// primary. n3 leads with LSN 100. The two votes settle the rule, but the promotion of n3 would lose the commit.
	leaderHasEnough := !c.guarded || len(outcome.Ahead) == 0
	if len(outcome.Awaits) == 0 && leaderHasEnough {
		// A vote without a history may come from other WAL than it seems to, so it proves nothing.
		outcome.Winner = leader.Node
		outcome.Settled = c.guarded && len(outcome.WithoutHistory) == 0 && q.Record.Lowered == ""
	}
	return outcome
}

// runningPrimary returns the outcome for the case that the record's node still runs as a primary. It must win, because
// the commits that it acknowledges meanwhile are in no vote.
//
// Example: after an interrupted reload Pacemaker takes n1 for a standby, and wants to promote n2. n1 votes LSN 100 and
// continues to write, so n2 votes LSN 120 a moment later. By the positions n2 would win, although n1 has more WAL.
func (q Question) runningPrimary() (Outcome, bool) {
	for _, v := range append([]Vote{q.Candidate}, q.Others...) {
		// A left-over vote does not count here, nor does a node that was promoted by hand.
		sameSerial := q.Record != nil && v.Serial == q.Record.Serial
		if v.IsPrimary && sameSerial && q.Record.IsPrimary(v.Node, v.History) {
			return Outcome{
				Winner: v.Node, Leader: v.Node, Position: v.Position,
				AlreadyPrimary: true, Settled: true, votes: []string{v.Node},
			}, true
		}
	}
	return Outcome{}, false
}

// leader returns the promotable voter that is furthest along the lineage, or nil if no voter is promotable.
//
// The candidate comes first and wins a tie, because another winner would cost a second transition. Among the other
// nodes the higher priority wins a tie, and then the node that is named first.
func (c *tally) leader() *voter {
	var best *voter
	for i := range c.voters {
		v := &c.voters[i]
		if !c.promotable(*v) {
			continue
		}
		if best == nil {
			best = v
			continue
		}
		hasPriority := c.q.Setup.Priority[v.Node] > c.q.Setup.Priority[best.Node]
		winsTie := v.shared == best.shared && best.Node != c.q.Candidate.Node && hasPriority
		if c.line.ahead(v.shared, best.shared) || winsTie {
			best = v
		}
	}
	return best
}

// promotable reports whether the voter could be promoted now, if it had enough WAL.
func (c *tally) promotable(v voter) bool { return v.serves() && c.q.Setup.mayBePrimary(v.Node) }

// classifyVoters adds each voter to the outcome's lists that apply to it.
func (c *tally) classifyVoters(outcome *Outcome, leader *voter) {
	for _, v := range c.voters {
		outcome.votes = append(outcome.votes, v.Node)
		if v.diverged {
			outcome.Diverged = append(outcome.Diverged, Fork{Node: v.Node, Left: v.shared, At: v.Position})
		}
		if v.History.Timeline == 0 {
			outcome.WithoutHistory = append(outcome.WithoutHistory, v.Node)
		}
		if c.doubted(v) {
			outcome.Doubted = append(outcome.Doubted, v.Node)
		}
		if !v.diverged && !c.q.Setup.mayBePrimary(v.Node) {
			outcome.NeverPrimary = append(outcome.NeverPrimary, v.Node)
		}
		hasMoreThanLeader := leader == nil || c.line.ahead(v.shared, leader.shared)
		if !c.promotable(v) && hasMoreThanLeader {
			outcome.Ahead = append(outcome.Ahead, v.Node)
			if v.Closed && v.serves() && leader != nil {
				outcome.Closed = append(outcome.Closed, v.Node)
			}
		}
	}
}

// doubted reports whether a vote may understate what its node has confirmed. The guard does not count a doubted vote.
func (c *tally) doubted(v voter) bool {
	record := c.q.Record
	if record == nil {
		return false
	}
	at, found := wal.Fork(record.History, v.history)
	hasRecordsTimeline := found && at.Timeline == record.History.Timeline
	switch {
	case sameName(v.Node, record.Node):
		// The primary's vote settles its rule alone, because the primary has all that it wrote. That is false if it
		// lacks its own timeline. Example: the machine of n1 is reset to a snapshot from timeline 4. That includes its
		// stored flushed LSN, so Vote.Under notices nothing. n2 alone has confirmed the last commit, and is absent. If
		// the vote of n1 counted, n3 would win without that commit.
		return !hasRecordsTimeline
	case v.History.Timeline == 0:
		// A vote of PAF's has no serial, so only its timeline can show that it is left over. Example: n3 voted on
		// timeline 4, before n1 was promoted, and has confirmed commits on timeline 5 since. If the old vote counted,
		// n2 would win without these commits.
		return v.Position.Timeline < record.History.Timeline
	default:
		return false
	}
}

// synchronous reports whether commits have waited for a standby under any of the record's rules.
func (r *Record) synchronous() bool {
	return slices.ContainsFunc(r.rules(), func(s Rule) bool { return s.Need > 0 })
}

// awaitVotes adds the missing votes to the outcome: the votes that would show which timeline is the cluster's, and the
// votes that the record's rules require. outsiders count as voters.
func (c *tally) awaitVotes(outcome *Outcome, outsiders []string) {
	for _, node := range c.awaited {
		outcome.Awaits = append(outcome.Awaits, Wait{Primary: node})
	}
	isDoubted := func(node string) bool { return slices.Contains(outcome.Doubted, node) }
	counted := slices.DeleteFunc(slices.Concat(outcome.votes, outsiders), isDoubted)

	// The votes must settle each rule. Example: n1 and n2 are lost together, and n3 votes. The last commit may have
	// been confirmed by n2 alone, so the election waits for n1 or n2.
	//
	// Older rules count, too. Example: n1 changes ANY 1 (n2) to ANY 1 (n3), and is lost while n3 still lags. The vote
	// of n3 settles the new rule, but n3 lacks commits that n2 has confirmed under the old one.
	for _, rule := range c.q.Record.rules() {
		if !rule.settledBy(counted) {
			outcome.Awaits = append(outcome.Awaits, c.waitFor(rule, counted, NoDoubt))
		} else if rule.Need > 0 && len(outcome.Ahead) > 0 {
			c.awaitMore(outcome, rule, counted)
		}
	}

	// The votes settle the record. What remains is that the record itself may be outdated.
	if len(outcome.Awaits) == 0 {
		c.awaitUnrecorded(outcome, counted)
		c.awaitSecondVote(outcome)
	}
}

// waitFor returns the wait for the votes that a rule needs besides the counted ones.
func (c *tally) waitFor(rule Rule, counted []string, why Doubt) Wait {
	return Wait{
		Rule: rule, Primary: c.absent(rule.Primary),
		Of: rule.missing(counted), Short: rule.votesShort(counted), Doubt: why,
	}
}

// awaitMore handles a voter that has more WAL than the leader but cannot be promoted: the election waits for any other
// node that may have as much. Example: n1 is lost, n2 is stopped and has an offline vote of LSN 200, and n3 votes
// LSN 100. The election waits until n1 returns, or n2 is started.
func (c *tally) awaitMore(outcome *Outcome, rule Rule, counted []string) {
	wait := Wait{Primary: c.absent(rule.Primary), Of: rule.missing(counted), Short: 1}
	for _, node := range outcome.Ahead {
		// The voter itself is awaited only if it can still become a source of that WAL. A diverged voter cannot.
		v, _ := c.voter(node)
		notReady := v.Offline || v.Replays
		mayBecomeReady := notReady && !v.diverged
		if mayBecomeReady || slices.Contains(outcome.Closed, node) {
			wait.Of = append(wait.Of, node)
		}
	}
	if wait.Primary != "" || len(wait.Of) > 0 {
		outcome.Awaits = append(outcome.Awaits, wait)
	}
}

// absent returns node if it has not voted, and "" otherwise. A node that has voted is not awaited, even if its vote
// settles nothing.
func (c *tally) absent(node string) string {
	if _, votes := c.voter(node); votes {
		return ""
	}
	return node
}

// lostBytes returns how many bytes of the leader's timeline are known to exist beyond the leader's end of WAL.
func (c *tally) lostBytes(leader *voter) uint64 {
	timeline, furthest := leader.Position.Timeline, leader.Position.LSN
	if c.q.End.Timeline == timeline {
		furthest = max(furthest, c.q.End.LSN)
	}
	for _, v := range c.voters {
		if v.shared.Timeline == timeline {
			furthest = max(furthest, v.shared.LSN)
		}
		if v.Position.Timeline == timeline && !v.diverged {
			furthest = max(furthest, v.Known)
		}
	}
	return uint64(furthest - leader.Position.LSN)
}

// primaryWithUnknownEnd returns the old primary if it has neither voted nor published its end of WAL, and the guard
// does not prove that every acknowledged commit is there. The standbys cannot supply that end: they know only the
// primary's position when it last sent them something, and forget it when the connection ends.
//
// Example: replication is asynchronous, and n1 is lost with commits that it has not sent. No vote shows them, so
// lostBytes is zero. The log must not suggest that nothing was lost.
func (c *tally) primaryWithUnknownEnd(leader *voter) string {
	old := c.q.OldPrimary
	if r := c.q.Record; r != nil {
		old = r.Node
		// If the lineage is past the record's timeline, an unfinished promotion did begin a timeline.
		if n := len(r.Next); n > 0 && c.line.Timeline > r.History.Timeline {
			old = r.Next[n-1].Rule.Primary
		}
	}
	if old == "" || c.guarded || c.q.End.Timeline == leader.Position.Timeline {
		return ""
	}
	return c.absent(old)
}
