package election

import (
	"slices"

	"pgsqlms/internal/wal"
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
	Doubted        []string // nodes whose vote does not count for the guard: see decide
	WithoutHistory []string // nodes whose vote has no history: the timeline that it names is trusted
	Ahead          []string // nodes with more WAL of the lineage than any promotable node
	Closed         []string // those of Ahead from which the leader could fetch WAL if they accepted connections

	LeftOut

	NeverPrimary []string // nodes that have the cluster's data, and may not be the primary

	Replaying        []string // nodes whose replay is awaited
	ForeignFollowers []string // nodes that follow a primary outside the cluster: nobody wins

	// Unproved means that the outcome trusts an older agent's word that the record is the newest one.
	Unproved bool

	// MayBeLost is how many bytes are known to have been written on the leader's timeline beyond the leader's end of WAL.
	MayBeLost uint64

	// EndUnknownOf names the old primary if its end of WAL is unknown and nothing proves that the leader has every acknowledged
	// commit.
	EndUnknownOf string

	// Conflict is a remark for people: nothing showed which of several timelines is the cluster's, or how one of them
	// began.
	Conflict string

	// Term is the term that the promotion must begin, or zero to stay in the record's term. Confirm sets it.
	Term Term

	// Fetch is set if outsiders are needed as voters. Winner may then be promoted only after it has fetched their WAL.
	Fetch Fetch

	furthest Vote // of the running node with the most WAL of the lineage
	doubt    doubt
	line     lineage
	guarded  bool
	votes    []string // the nodes whose votes were counted
}

// LeftOut names the nodes whose votes do not count at all. They are taken for absent.
type LeftOut struct {
	Stale       []string // the vote predates the last promotion
	OtherSystem []string // the data has another system identifier than the record
	LackWAL     []string // the data was replaced, or has less WAL than before
}

// Wait names the votes that an election lacks: either that of Primary alone, if it is set, or those of Short nodes out of
// Of.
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

// decide determines which node may be promoted, in three steps.
//
// First, histories come before positions. The cluster's lineage is the record's timeline. A later timeline counts as the
// cluster's own only if it contains all that is known of the one before, or if its promotion is known to have begun (see
// extend). A node that has any other WAL has diverged: it never wins, whatever its timeline or LSN.
//
// Second, the node with the most WAL of the lineage leads. The candidate wins a tie, so that a tie costs no second
// transition; among other nodes the one with the highest priority, and then the first one named.
//
// Third, the guard. The leader wins if every commit that may have been acknowledged, under any of the record's rules, is
// on a voter (R + W > N), and no voter has more of the lineage than the leader: a voter that has diverged, or cannot be
// promoted, may have acknowledged commits up to where it left the lineage. Otherwise there is no winner, and the outcome
// names whose votes would change that.
//
// A vote does not count for the guard if it may understate what the node had. That applies to the record's own node if its
// data were replaced by data from before its promotion, and to a vote without a serial (PAF's) on a timeline before the
// record's, which may be left over.
func decide(q Question) Outcome {
	c := tally{q: q, guarded: q.Guard && q.Record.synchronous()}
	c.gather()
	c.findLineage()
	o := Outcome{LeftOut: c.leftOut, Conflict: c.conflict, line: c.line, guarded: c.guarded}
	leader := c.leader()
	c.classifyVoters(&o, leader)
	o.furthest = c.furthest(leader)
	if c.guarded {
		c.awaitVotesOrWAL(&o)
	}
	if leader == nil {
		return o
	}
	o.Leader, o.Position, o.MayBeLost = leader.Node, leader.Position, c.lostBytes(leader)
	o.EndUnknownOf = c.primaryWithUnknownEnd(leader)
	c.awaitUncountedWAL(&o, leader)
	if len(o.Awaits) == 0 && (!c.guarded || len(o.Ahead) == 0) {
		o.Winner, o.Settled = leader.Node, c.guarded && len(o.WithoutHistory) == 0
	}
	return o
}

// runningPrimary returns the outcome for the case that the record's node still runs as a primary. It must win, because the
// commits that it acknowledges meanwhile are in no vote.
func (q Question) runningPrimary() (Outcome, bool) {
	for _, v := range append([]Vote{q.Candidate}, q.Others...) {
		if v.IsPrimary && q.Record != nil && v.Serial == q.Record.Serial && q.Record.IsPrimary(v.Node, v.History) {
			return Outcome{Winner: v.Node, Leader: v.Node, Position: v.Position, AlreadyPrimary: true, Settled: true, votes: []string{v.Node}}, true
		}
	}
	return Outcome{}, false
}

// leader returns the promotable voter that is furthest along the lineage. The candidate comes first, so it wins a tie. Among
// the others, the priority decides a tie.
func (c *tally) leader() *voter {
	var best *voter
	for i := range c.voters {
		v := &c.voters[i]
		if !c.promotable(*v) {
			continue
		}
		if best == nil || c.line.ahead(v.held, best.held) ||
			v.held == best.held && best.Node != c.q.Candidate.Node && c.q.Setup.Priority[v.Node] > c.q.Setup.Priority[best.Node] {
			best = v
		}
	}
	return best
}

func (c *tally) promotable(v voter) bool { return v.serves() && c.q.Setup.mayBePrimary(v.Node) }

// classifyVoters adds each voter to the lists of o that apply to it.
func (c *tally) classifyVoters(o *Outcome, leader *voter) {
	for _, v := range c.voters {
		o.votes = append(o.votes, v.Node)
		if v.forked {
			o.Diverged = append(o.Diverged, Fork{Node: v.Node, Left: v.held, At: v.Position})
		}
		if v.History.Timeline == 0 {
			o.WithoutHistory = append(o.WithoutHistory, v.Node)
		}
		if c.doubted(v) {
			o.Doubted = append(o.Doubted, v.Node)
		}
		if !v.forked && !c.q.Setup.mayBePrimary(v.Node) {
			o.NeverPrimary = append(o.NeverPrimary, v.Node)
		}
		if !c.promotable(v) && (leader == nil || c.line.ahead(v.held, leader.held)) {
			o.Ahead = append(o.Ahead, v.Node)
			if v.Closed && v.serves() && leader != nil {
				o.Closed = append(o.Closed, v.Node)
			}
		}
	}
}

func (c *tally) doubted(v voter) bool {
	r := c.q.Record
	if r == nil {
		return false
	}
	at, found := wal.Fork(r.History, v.history)
	own := found && at.Timeline == r.History.Timeline
	switch {
	case sameName(v.Node, r.Node):
		return !own
	case v.History.Timeline == 0:
		return v.Position.Timeline < r.History.Timeline
	default:
		return false
	}
}

func (r *Record) synchronous() bool {
	return slices.ContainsFunc(r.rules(), func(s Rule) bool { return s.Need > 0 })
}

// awaitVotes adds the missing votes to o: those needed to tell which timeline is the cluster's, and those that the
// record's rules require. outsiders count as voters.
func (c *tally) awaitVotes(o *Outcome, outsiders []string) {
	for _, node := range c.awaited {
		o.Awaits = append(o.Awaits, Wait{Primary: node})
	}
	counted := slices.DeleteFunc(slices.Concat(o.votes, outsiders), func(n string) bool { return slices.Contains(o.Doubted, n) })
	for _, r := range c.q.Record.rules() {
		if !r.settledBy(counted) {
			o.Awaits = append(o.Awaits, Wait{Rule: r, Primary: c.absent(r.Primary), Of: r.missing(counted), Short: r.votesShort(counted)})
		} else if r.Need > 0 && len(o.Ahead) > 0 {
			c.awaitMore(o, r, counted)
		}
	}
	if len(o.Awaits) == 0 {
		c.awaitUnrecorded(o, counted)
		c.awaitSecondVote(o)
	}
}

// awaitMore handles a voter that has more WAL than the leader but cannot be promoted: the election waits for any other
// node that may have as much.
func (c *tally) awaitMore(o *Outcome, r Rule, counted []string) {
	w := Wait{Primary: c.absent(r.Primary), Of: r.missing(counted), Short: 1}
	for _, node := range o.Ahead {
		if v, _ := c.voter(node); (v.Offline || v.Replays) && !v.forked || slices.Contains(o.Closed, node) {
			w.Of = append(w.Of, node)
		}
	}
	if w.Primary != "" || len(w.Of) > 0 {
		o.Awaits = append(o.Awaits, w)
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
	t, furthest := leader.Position.Timeline, leader.Position.LSN
	if c.q.End.Timeline == t {
		furthest = max(furthest, c.q.End.LSN)
	}
	for _, v := range c.voters {
		if v.held.Timeline == t {
			furthest = max(furthest, v.held.LSN)
		}
		if v.Position.Timeline == t && !v.forked {
			furthest = max(furthest, v.Known)
		}
	}
	return uint64(furthest - leader.Position.LSN)
}

// primaryWithUnknownEnd returns the old primary if it has neither voted nor published its end of WAL. The standbys cannot supply that:
// they know only its position when it last sent them something, and forget it when the connection ends.
func (c *tally) primaryWithUnknownEnd(leader *voter) string {
	old := c.q.OldPrimary
	if r := c.q.Record; r != nil {
		old = r.Node
		if n := len(r.Next); n > 0 && c.line.Timeline > r.History.Timeline { // the last promotion did begin a timeline
			old = r.Next[n-1].Rule.Primary
		}
	}
	if old == "" || c.guarded || c.q.End.Timeline == leader.Position.Timeline {
		return ""
	}
	return c.absent(old)
}
