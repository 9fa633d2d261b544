package score

import "pgsqlms/internal/election"

// Event is something that happens to a node and may change its promotion score.
type Event int

// The events, by the node that they happen to.
const (
	// The primary.
	Promoted          Event = iota // its promotion begins
	PrimaryUnverified              // its monitor cannot query it, and so cannot score the standbys

	// The old primary, when another node is promoted.
	Demoted           // it runs on as a standby
	DemotedAndStopped // it is stopped or lost

	// The candidate that Pacemaker has chosen.
	CandidateWaits   // it must wait for votes, or for its own replay
	CandidateRefused // it cannot be promoted: a cancelled switchover, a foreign history, an unusable setting
	Outvoted         // another node has more WAL
	OutvotedAgain    // the same, although that node has the best score already

	// Any node.
	ElectionWaits     // another node's promotion waits for votes
	ElectionWon       // it has more WAL than the candidate
	Nominated         // no node is promotable, and the votes choose this one
	NominationIgnored // it nominates itself, and may have done so before without being promoted
	Disqualified      // it has diverged, or is a primary that another one has replaced
)

// Current is a node's score before an event.
type Current struct {
	Score int
	Set   bool // false if the node has no score, or it has not been read
}

// unread is the argument of For where the event's score does not depend on the current one.
var unread Current

// currentOf returns a node's entry in the result of Read.
func currentOf(scores map[string]int, node string) Current {
	score, set := scores[node]
	return Current{Score: score, Set: set}
}

func (c Current) is(score int) bool { return c.Set && c.Score == score }

func (c Current) atLeast(score int) bool { return c.Set && c.Score >= score }

// For returns the score that an event gives a node, and whether it is to be written.
func For(e Event, current Current) (score int, write bool) {
	switch e {
	case Promoted, PrimaryUnverified:
		return election.ScorePrimary, true
	case Demoted: // to Pacemaker a node whose promotion failed was promoted, too, and its ban must stay
		return election.ScoreBest, current.atLeast(election.ScorePrimary)
	case DemotedAndStopped: // with a positive score, Pacemaker would restart another standby to make room for it
		return election.ScoreNotConnected, current.atLeast(election.ScorePrimary)
	case CandidateWaits: // a location rule for the node would outweigh any other score
		return election.ScoreBannedSuspended, true
	case CandidateRefused:
		return election.ScoreBanned, true
	case OutvotedAgain:
		if current.is(election.ScoreFirstStart) {
			// it has yielded before, so a location rule, of a move perhaps, chose it
			return election.ScoreBanned, true
		}
		return election.ScoreFirstStart, true
	case Outvoted, Nominated:
		return election.ScoreFirstStart, true
	case ElectionWaits:
		return election.ScoreSuspended, current.atLeast(0)
	case ElectionWon:
		return election.ScoreBest, true
	case NominationIgnored: // Nominated follows, and is then a change
		return election.ScoreSuspended, current.is(election.ScoreFirstStart)
	case Disqualified:
		return election.ScoreNotConnected, current.atLeast(0)
	}
	return 0, false
}
