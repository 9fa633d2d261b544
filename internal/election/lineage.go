package election

import (
	"fmt"
	"slices"

	"pgsqlms/internal/wal"
)

// voter is a vote together with how it relates to the cluster's lineage.
type voter struct {
	Vote
	history wal.History  // the vote's own history, or that of the same timeline from the record
	unknown bool         // no history of the vote's timeline is known
	held    wal.Position // how far the node's WAL follows the lineage
	forked  bool         // it has WAL that is not on the lineage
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

// gather collects one vote per node, the candidate's first. It leaves out votes from before the last promotion, and those about
// other data: with those, a node that has confirmed commits would count as one that has not.
func (c *tally) gather() {
	seen := map[string]bool{}
	for _, v := range append([]Vote{c.q.Candidate}, c.q.Others...) {
		if seen[lower(v.Node)] {
			continue
		}
		seen[lower(v.Node)] = true
		switch r, out := c.q.Record, &c.leftOut; {
		case r.IsOfOtherSystem(v.System):
			out.OtherSystem = append(out.OtherSystem, v.Node)
		case r == nil || v.History.Timeline == 0 || v.Serial == r.Serial:
			c.voters = append(c.voters, voter{Vote: v})
		case v.LacksWAL:
			out.LackWAL = append(out.LackWAL, v.Node)
		default:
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
		if way, found := h.Until(v.Position.Timeline); found {
			return way, false
		}
	}
	return wal.History{Timeline: v.Position.Timeline}, true
}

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
	ways := []wal.History{r.History}
	for _, a := range r.Next[:n] {
		ways = append(ways, a.History)
	}
	return ways
}

func (c *tally) voter(node string) (voter, bool) {
	for _, v := range c.voters {
		if sameName(v.Node, node) {
			return v, true
		}
	}
	return voter{}, false
}

// findLineage determines the lineage and compares each voter with it. The lineage is the record's timeline, then the
// timeline of a promotion that the record notes as begun, then any later timeline that continues it and is the cluster's
// own. Without a record it comes from the histories of the votes.
func (c *tally) findLineage() {
	if c.q.Record == nil {
		c.lineageOfVotes()
	} else {
		c.line = lineage{History: c.recordedLineage()}
		c.adopt()
		for c.extend() {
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

func (v *voter) adopt(line lineage) {
	if way, found := line.Until(v.Position.Timeline); found && v.unknown {
		v.history, v.unknown = way, line.byNumber
	}
}

// compareWith works out how much of the lineage the voter has, and whether it has diverged.
func (v *voter) compareWith(line lineage) {
	v.adopt(line)
	v.held, v.forked = v.Position, false
	at, found := wal.Fork(line.History, v.history)
	switch {
	case line.byNumber && (v.unknown || !found):
		v.forked = v.Position.Timeline > line.Timeline
	case v.unknown || !found:
		v.held, v.forked = wal.Position{}, true
	case v.Position.Compare(at) > 0:
		v.held, v.forked = at, true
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
	way, _ := v.history.Until(next)
	return branch{history: way, from: at.LSN}, found && later && at.Timeline == line.Timeline
}

// timelineOfAttempt returns the timeline in v's history that the nth attempt can have begun: one that branches off at the attempt's
// position, or slightly before, because a promotion drops an incomplete WAL record at the end. Timelines on which the
// candidate had no WAL are skipped. A history that the record already knew is older than the attempt, and does not match.
// Nor does one that lacks the position of a later attempt: it was abandoned when that attempt won its election.
func (r *Record) timelineOfAttempt(n int, v voter) (branch, bool) {
	a := r.Next[n]
	b, found := branchOf(a.History, v)
	if !found || b.from > a.At.LSN {
		return branch{}, false
	}
	for end, more := v.history.SwitchPoint(b.history.Timeline); more && end == b.from; end, more = v.history.SwitchPoint(b.history.Timeline) {
		next, _ := v.history.Following(b.history.Timeline)
		b.history, _ = v.history.Until(next)
	}
	older := slices.ContainsFunc(r.histories(n), func(h wal.History) bool {
		known, found := h.Until(b.history.Timeline)
		return found && known.Same(b.history)
	})
	givenUp := slices.ContainsFunc(r.Next[n+1:], func(later Attempt) bool {
		return b.history.Shared(later.History, later.At) != later.At
	})
	return b, !older && !givenUp
}

// collectBranches returns the distinct branches that the function of finds for the voters. A vote without a history, on a later
// timeline than any known of line, could be on any branch. It adds a guessed branch that contains all known WAL, unless
// that equals a known branch.
func (c *tally) collectBranches(line wal.History, of func(voter) (branch, bool)) (branches []branch) {
	add := func(b branch) {
		same := func(o branch) bool { return o.from == b.from && o.history.Same(b.history) }
		if !slices.ContainsFunc(branches, same) {
			branches = append(branches, b)
		}
	}
	for _, v := range c.voters {
		if b, found := of(v); found {
			add(b)
		}
	}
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
		case v.Position.Timeline == line.Timeline:
			reach = max(reach, v.Position.LSN, v.Known)
		default:
			reach = max(reach, at.LSN)
		}
	}
	return reach
}

// recordedLineage returns the lineage as far as the record and its unfinished promotions determine it. A promotion that did begin a
// timeline has left the previous one for good: any WAL past that point was written by a primary that the cluster had given
// up. The latest such promotion counts.
//
// A node that votes, and is on no timeline that branches off at the position of its promotion, was not promoted. A node
// that does not vote may have been, and the others may have followed either it or a node that was promoted by hand. Its
// vote is then needed, unless only one timeline is possible and that one contains all known WAL, or all WAL with which
// the absent node has won its election. For example, n1 is lost, n2 is promoted, n3 follows it, and then n2 is lost.
// n1 returns with WAL that it has never sent. The election of n2 has proved that no commit in that WAL was
// acknowledged. If no acknowledged commits are at stake, it is enough that only one timeline is possible.
func (c *tally) recordedLineage() wal.History {
	r := c.q.Record
	for n, a := range slices.Backward(r.Next) {
		if v, votes := c.voter(a.Rule.Primary); votes {
			if b, found := r.timelineOfAttempt(n, v); found {
				return b.history
			}
		} else if way, found := c.timelineOfAbsentAttempt(n); found {
			return way
		}
		if len(c.awaited) > 0 {
			return r.History
		}
		if at, _ := wal.Fork(r.History, a.History); at.Timeline != a.At.Timeline {
			return a.History // it differs from the record's history: an election chose this one
		}
	}
	return r.History
}

// timelineOfAbsentAttempt returns the timeline of the nth attempt, whose node has not voted.
func (c *tally) timelineOfAbsentAttempt(n int) (wal.History, bool) {
	a := c.q.Record.Next[n]
	branches := c.collectBranches(a.History, func(v voter) (branch, bool) { return c.q.Record.timelineOfAttempt(n, v) })
	if len(branches) == 0 {
		return wal.History{}, false
	}
	single := len(branches) == 1 && !branches[0].guessed
	whole := single && (branches[0].from == a.At.LSN || branches[0].from == c.furthestLSN(a.History))
	if c.guarded && !whole {
		c.awaited = append(c.awaited, a.Rule.Primary)
		return wal.History{}, false
	}
	return branches[0].history, single
}

// extend adds to the lineage one timeline that the record lacks, if exactly one of those that branch off is the cluster's
// own. Such a timeline was begun either by a promotion that could not be recorded, or by hand on a standby that was cut
// off. No node writes on a timeline after a promotion by the cluster has left it. So if any node is known to have more of
// the old timeline than the new one contains, the new one was begun by hand. Otherwise adopting it loses nothing that any
// voter has.
func (c *tally) extend() bool {
	line := c.line.History
	reach := c.furthestLSN(line)
	branches := c.collectBranches(line, func(v voter) (branch, bool) { return branchOf(line, v) })
	branches = slices.DeleteFunc(branches, func(b branch) bool { return b.from < reach })
	if len(branches) > 1 {
		c.conflict = fmt.Sprintf("%v and %v were both begun there, and neither counts as the cluster's", branches[0], branches[1])
	}
	if len(branches) != 1 {
		return false
	}
	if b := branches[0]; b.guessed {
		c.conflict = fmt.Sprintf("no vote says where timeline %d began, and it counts because its number is higher", b.history.Timeline)
	}
	c.line = lineage{branches[0].history, branches[0].guessed}
	return !branches[0].guessed
}

// lineageOfVotes takes the history of the highest vote as the lineage. If all other votes lie on it, it contains them. If
// any vote contains all others, it is this one, because they are on its timeline or on lower ones. If none does, the
// highest timeline counts, as it does for PAF.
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
		c.conflict = fmt.Sprintf("there is no record, and the votes come from different histories: timeline %d of %s counts because its number is higher",
			c.line.Timeline, nameText(best.Node))
	}
}

// line returns the voter's own history as a lineage.
func (v voter) line() lineage { return lineage{v.history, v.unknown} }

// divergedFrom returns the voters that have diverged from v's history.
func (c *tally) divergedFrom(v voter) (nodes []string) {
	for _, o := range c.voters {
		if o.compareWith(v.line()); o.forked {
			nodes = append(nodes, o.Node)
		}
	}
	return nodes
}

// ahead reports whether p is further along the lineage than q. The LSN decides: a node at the end of a timeline has as
// much WAL as one at the start of the next. Between those two the later timeline wins, because promoting the other node
// would use that timeline number again.
func (l lineage) ahead(p, q wal.Position) bool {
	if l.byNumber || p.LSN == q.LSN {
		return p.Compare(q) > 0
	}
	return p.LSN > q.LSN
}

// positionText formats a position as PostgreSQL's own messages do.
func positionText(p wal.Position) string { return fmt.Sprintf("%s on timeline %d", p.LSN, p.Timeline) }
