package election

import (
	"fmt"
	"slices"

	"pgsqlms/internal/pg/wal"
)

// Neither a higher timeline number nor a higher LSN says where a node's WAL came from. A node numbers a new timeline by
// itself, and LSNs continue to count on every timeline. So an election first determines the lineage, and then compares
// only how much of the lineage each voter has.
//
// Example: n2 begins timeline 6 at LSN 100, and n3 follows it up to LSN 110. n1 returns with timeline 5 up to LSN 900.
// n1 has the lineage only up to LSN 100, so n3 has more.

// voter is a vote together with how it relates to the cluster's lineage.
type voter struct {
	Vote
	history  wal.History  // the vote's own history, or that of the same timeline from the record
	unknown  bool         // no history of the vote's timeline is known
	shared   wal.Position // how far the node's WAL follows the lineage
	diverged bool         // it has WAL that is not on the lineage
}

// lineage is the WAL that the cluster regards as its own: a timeline and its history.
type lineage struct {
	wal.History
	byNumber bool // the history is unknown, so timeline numbers are compared, as PAF does
}

// tally is the working state of one election.
type tally struct {
	q        Question
	guarded  bool // acknowledged commits are at stake, and the guard is on
	voters   []voter
	leftOut  LeftOut
	line     lineage
	awaited  []string // nodes whose vote would show which timeline is the cluster's
	conflict string   // describes conflicting histories, for people
}

// gather collects one vote per node, the candidate's first. It leaves out the votes that may understate what their node
// has confirmed. Otherwise a node that has confirmed a commit would count as a node that has not.
func (c *tally) gather() {
	seen := map[string]bool{}
	for _, v := range append([]Vote{c.q.Candidate}, c.q.Others...) {
		if seen[lower(v.Node)] {
			continue
		}
		seen[lower(v.Node)] = true
		switch record, out := c.q.Record, &c.leftOut; {
		case record.IsOfOtherSystem(v.System):
			// The node has another cluster's data, as after an initdb. Its LSN means nothing here.
			out.OtherSystem = append(out.OtherSystem, v.Node)
		case record == nil || v.History.Timeline == 0 || v.Serial == record.Serial:
			// A vote of PAF's has neither a history nor a serial. It is kept, and may be doubted later.
			c.voters = append(c.voters, voter{Vote: v})
		case v.LacksWAL:
			out.LackWAL = append(out.LackWAL, v.Node)
		default:
			// The vote is left over. Example: n3 voted when n2 was promoted, and has confirmed commits of n2 since.
			// Then n2 is lost, and n3 hangs. If the old vote of n3 counted, n1 would win without these commits.
			out.Stale = append(out.Stale, v.Node)
		}
	}
	for i := range c.voters {
		c.voters[i].history, c.voters[i].unknown = c.historyOf(c.voters[i].Vote)
	}
}

// historyOf returns the vote's history. For a vote without one it assumes the history that the record has for the same
// timeline.
func (c *tally) historyOf(v Vote) (h wal.History, unknown bool) {
	r := c.q.Record
	for _, h := range append([]wal.History{v.History}, r.histories(r.attempts())...) {
		if known, found := h.Until(v.Position.Timeline); found {
			return known, false
		}
	}
	return wal.History{Timeline: v.Position.Timeline}, true
}

// attempts returns the number of unfinished promotions.
func (r *Record) attempts() int {
	if r == nil {
		return 0
	}
	return len(r.Next)
}

// histories returns the histories that the record contained before its nth unfinished promotion began.
func (r *Record) histories(n int) []wal.History {
	if r == nil {
		return nil
	}
	histories := []wal.History{r.History}
	for _, a := range r.Next[:n] {
		histories = append(histories, a.History)
	}
	return histories
}

// voter returns the voter of that name, and whether its vote was counted.
func (c *tally) voter(node string) (voter, bool) {
	for _, v := range c.voters {
		if sameName(v.Node, node) {
			return v, true
		}
	}
	return voter{}, false
}

// findLineage determines the lineage and compares each voter with it. The lineage is the record's timeline, then the
// timeline of a promotion that the record notes as begun, then any later timeline that continues it and is the
// cluster's own. Without a record it comes from the histories of the votes.
func (c *tally) findLineage() {
	if c.q.Record == nil {
		c.lineageOfVotes()
	} else {
		c.line = lineage{History: c.recordedLineage()}
		c.adopt()
		for c.extend() { // one unrecorded timeline may continue another
			c.adopt()
		}
	}
	for i := range c.voters {
		c.voters[i].compareWith(c.line)
	}
}

// adopt gives the lineage's history to each vote that has none, if the lineage contains its timeline.
func (c *tally) adopt() {
	for i := range c.voters {
		c.voters[i].adopt(c.line)
	}
}

// adopt gives the lineage's history to a voter that has none, if the lineage contains its timeline.
func (v *voter) adopt(line lineage) {
	if history, found := line.Until(v.Position.Timeline); found && v.unknown {
		v.history, v.unknown = history, line.byNumber
	}
}

// compareWith works out how much of the lineage the voter has, and whether it has diverged.
func (v *voter) compareWith(line lineage) {
	v.adopt(line)
	v.shared, v.diverged = v.Position, false
	at, found := wal.Fork(line.History, v.history)
	incomparable := v.unknown || !found
	switch {
	case line.byNumber && incomparable:
		// There are only timeline numbers to compare, as with PAF.
		v.diverged = v.Position.Timeline > line.Timeline
	case incomparable:
		// Nothing shows that the voter has any WAL of the lineage.
		v.shared, v.diverged = wal.Position{}, true
	case v.Position.Compare(at) > 0:
		// The voter has WAL past the point where the histories part. It may have confirmed commits up to that point, so
		// that much of its WAL still counts.
		v.shared, v.diverged = at, true
	}
}

// branch is a timeline that branches off the last timeline of some history.
type branch struct {
	history wal.History // the history of the new timeline
	from    wal.LSN     // where it branched off
	guessed bool        // no vote states from, so it is assumed
}

func (b branch) String() string {
	return fmt.Sprintf("timeline %d from %s", b.history.Timeline, b.from)
}

// branchOf returns the timeline by which v branches off the last timeline of line.
func branchOf(line wal.History, v voter) (branch, bool) {
	at, found := wal.Fork(line, v.history)
	next, later := v.history.Following(line.Timeline)
	history, _ := v.history.Until(next)
	return branch{history: history, from: at.LSN}, found && later && at.Timeline == line.Timeline
}

// timelineOfAttempt returns the timeline in the history of v that the nth attempt can have begun. That timeline
// branches off at the attempt's position, or before it, because a promotion drops an incomplete WAL record at the end.
func (r *Record) timelineOfAttempt(n int, v voter) (branch, bool) {
	attempt := r.Next[n]

	// A timeline that branches off later is not the attempt's. Example: n2 is told to promote at LSN 100, and the
	// promotion fails. n2 receives more WAL, and is promoted by hand at LSN 120.
	begun, found := branchOf(attempt.History, v)
	if !found || begun.from > attempt.At.LSN {
		return branch{}, false
	}

	// Skip the timelines on which the candidate had no WAL. Example: n3 has the history file of the timeline 6 of n2,
	// but none of its WAL, when it is promoted. The history of its timeline 7 names timeline 6, which ends where it
	// begins. The attempt has begun timeline 7.
	for {
		end, left := v.history.SwitchPoint(begun.history.Timeline)
		if !left || end != begun.from {
			break
		}
		next, _ := v.history.Following(begun.history.Timeline)
		begun.history, _ = v.history.Until(next)
	}

	// A timeline that the record already knew is older than the attempt. Example: n3 began timeline 6 at LSN 100, and
	// the record shows that. n1 has not followed, and is later told to promote at the same LSN. Timeline 6 branches off
	// at the right place, but n1 has not begun it.
	older := slices.ContainsFunc(r.histories(n), func(h wal.History) bool {
		known, found := h.Until(begun.history.Timeline)
		return found && known.Same(begun.history)
	})

	// A timeline that lacks the position of a later attempt was abandoned when that attempt won its election. Example:
	// n2 is promoted at LSN 100, and is lost at once. n1 returns with LSN 120, wins, and is told to promote. If n2 now
	// returns, its timeline must not become the lineage.
	givenUp := slices.ContainsFunc(r.Next[n+1:], func(later Attempt) bool {
		return begun.history.Shared(later.History, later.At) != later.At
	})
	return begun, !older && !givenUp
}

// collectBranches returns the distinct branches that find returns for the voters.
func (c *tally) collectBranches(line wal.History, find func(voter) (branch, bool)) (branches []branch) {
	add := func(b branch) {
		same := func(o branch) bool { return o.from == b.from && o.history.Same(b.history) }
		if !slices.ContainsFunc(branches, same) {
			branches = append(branches, b)
		}
	}
	for _, v := range c.voters {
		if b, found := find(v); found {
			add(b)
		}
	}

	// A vote without a history, on a later timeline than that of line, could be on any branch. It is believed, as PAF
	// would believe it: its branch is guessed to contain all known WAL. A known branch that equals the guess stands for
	// it.
	reach := c.furthestLSN(line)
	for _, v := range c.voters {
		if v.unknown && v.Position.Timeline > line.Timeline {
			add(branch{line.After(v.Position.Timeline, reach), reach, true})
		}
	}
	return branches
}

// furthestLSN returns the furthest LSN that any node is known to have reached on the last timeline of line.
func (c *tally) furthestLSN(line wal.History) (reach wal.LSN) {
	if c.q.End.Timeline == line.Timeline {
		reach = c.q.End.LSN
	}
	for _, v := range c.voters {
		at, found := wal.Fork(line, v.history)
		switch {
		case v.unknown || !found || at.Timeline != line.Timeline:
			// The voter is not known to have reached that timeline.
		case v.Position.Timeline == line.Timeline:
			// The voter is on that timeline, and may have heard that its primary has written more.
			reach = max(reach, v.Position.LSN, v.Known)
		default:
			// The voter's history leaves that timeline, so its WAL there ends at the switch point.
			reach = max(reach, at.LSN)
		}
	}
	return reach
}

// recordedLineage returns the lineage as far as the record and its unfinished promotions determine it. A promotion that
// did begin a timeline has left the previous timeline for good: any WAL past that point was written by a primary that
// the cluster had given up. The latest promotion that began a timeline counts.
//
// Example: n1 is lost, n2 is promoted, and n3 follows it. n2 is lost before the record shows its timeline, and n1
// returns with WAL that it has never sent. Without the attempt in the record, the timeline of n2 would look as if it
// was begun by hand. n3 would count as diverged, although it has the commits of n2. The WAL that only n1 has may be
// dropped: with the guard, the election of n2 has proved that no commit in it was acknowledged.
func (c *tally) recordedLineage() wal.History {
	record := c.q.Record
	for n, attempt := range slices.Backward(record.Next) {
		if v, votes := c.voter(attempt.Rule.Primary); votes {
			// The node's own history tells. If it has no timeline of this attempt, the node was not promoted.
			if b, found := record.timelineOfAttempt(n, v); found {
				return b.history
			}
		} else if history, found := c.timelineOfAbsentAttempt(n); found {
			return history
		}
		if len(c.awaited) > 0 { // the election waits, so earlier attempts do not matter
			return record.History
		}

		// The attempt is not known to have begun a timeline. But its node may have won on a timeline that the record's
		// history lacks. That election has then made this timeline the cluster's.
		if at, _ := wal.Fork(record.History, attempt.History); at.Timeline != attempt.At.Timeline {
			return attempt.History
		}
	}
	return record.History
}

// timelineOfAbsentAttempt returns the timeline of the nth attempt, whose node has not voted. That node may have been
// promoted, and a voter on a later timeline may have followed either that node or a node that was promoted by hand. If
// the guard needs to know which, the node is added to c.awaited.
func (c *tally) timelineOfAbsentAttempt(n int) (wal.History, bool) {
	attempt := c.q.Record.Next[n]
	ofAttempt := func(v voter) (branch, bool) { return c.q.Record.timelineOfAttempt(n, v) }
	branches := c.collectBranches(attempt.History, ofAttempt)
	if len(branches) == 0 { // no voter has followed; the attempt's rule still counts for the guard
		return wal.History{}, false
	}
	single := len(branches) == 1 && !branches[0].guessed

	// A single possible timeline is safe if it contains all WAL with which the absent node has won its election, or all
	// WAL that is known. Example of neither: n2 was told to promote at LSN 100, n3 is on a timeline that begins at
	// LSN 90, and n1 has timeline 5 up to LSN 120. Either n2 has dropped an incomplete record, and n3 has its commits.
	// Or n3 was promoted by hand, and lacks commits of n1. Only n2 can tell.
	hasElectedWAL := branches[0].from == attempt.At.LSN
	hasKnownWAL := branches[0].from == c.furthestLSN(attempt.History)
	losesNothing := hasElectedWAL || hasKnownWAL
	certain := single && losesNothing
	if c.guarded && !certain {
		c.awaited = append(c.awaited, attempt.Rule.Primary)
		return wal.History{}, false
	}

	// If no acknowledged commits are at stake, it is enough that only one timeline is possible.
	return branches[0].history, single
}

// extend adds to the lineage one timeline that the record lacks, if exactly one of the timelines that branch off can be
// the cluster's own. A timeline that the record lacks was begun either by a promotion that could not be recorded, or by
// hand on a standby that was cut off. The result says whether the lineage may be extended further.
func (c *tally) extend() bool {
	line := c.line.History
	reach := c.furthestLSN(line)
	branches := c.collectBranches(line, func(v voter) (branch, bool) { return branchOf(line, v) })

	// No node writes on a timeline after a promotion by the cluster has left it. So if any node is known to have more
	// of the old timeline than the new timeline contains, the new timeline is taken to be begun by hand. Example: n2 is
	// promoted by hand at LSN 100, while n3 confirms commits of n1 up to LSN 200. Adopting the timeline of n2 would
	// lose these commits. A timeline that passes this test loses nothing that any voter has.
	branches = slices.DeleteFunc(branches, func(b branch) bool { return b.from < reach })

	// If n2 and n3 have each begun a timeline at the same LSN, nothing shows which is the cluster's. Both have diverged
	// then.
	if len(branches) > 1 {
		c.conflict = fmt.Sprintf("%v and %v were both begun there, and neither counts as the cluster's",
			branches[0], branches[1])
	}
	if len(branches) != 1 {
		return false
	}
	if b := branches[0]; b.guessed {
		c.conflict = fmt.Sprintf("no vote says where timeline %d began, and it counts because its number is higher",
			b.history.Timeline)
	}
	c.line = lineage{branches[0].history, branches[0].guessed}
	return !branches[0].guessed
}

// lineageOfVotes determines the lineage without a record: it is the history of the vote with the highest position. If
// any vote contains all others, it is that vote, because the others are on its timeline or on lower ones. If no vote
// does, the highest timeline counts all the same, as it does for PAF, and the outcome names the conflict.
func (c *tally) lineageOfVotes() {
	if len(c.voters) == 0 {
		return
	}
	best := c.voters[0]
	for _, v := range c.voters[1:] {
		if v.Position.Compare(best.Position) > 0 {
			best = v
		}
	}
	c.line = best.line()
	if len(c.divergedFrom(best)) > 0 {
		c.conflict = fmt.Sprintf("there is no record, and the votes come from different histories: "+
			"timeline %d of %s counts because its number is higher", c.line.Timeline, nameText(best.Node))
	}
}

// line returns the voter's own history as a lineage.
func (v voter) line() lineage { return lineage{v.history, v.unknown} }

// divergedFrom returns the voters that have diverged from v's history.
func (c *tally) divergedFrom(v voter) (nodes []string) {
	for _, other := range c.voters {
		if other.compareWith(v.line()); other.diverged {
			nodes = append(nodes, other.Node)
		}
	}
	return nodes
}

// ahead reports whether p is further along the lineage than q. The LSN decides: a node at the end of a timeline has as
// much WAL as a node at the start of the next.
//
// With equal LSNs the later timeline wins. Example: n3 is at the first byte of timeline 6, and n1 at the last byte of
// timeline 5. n1 may not know of timeline 6, and its promotion would use that number again.
func (l lineage) ahead(p, q wal.Position) bool {
	if l.byNumber || p.LSN == q.LSN {
		return p.Compare(q) > 0
	}
	return p.LSN > q.LSN
}

// positionText formats a position as PostgreSQL's own messages do.
func positionText(p wal.Position) string { return fmt.Sprintf("%s on timeline %d", p.LSN, p.Timeline) }
