package election

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// Confirm would refuse the candidate for such a vote again and again. Without it, the old primary is asked for a new one.
func TestAHandoverAllowsNoTermThatAnAbsentCandidateMayHaveBegun(t *testing.T) {
	old := Knowledge{VotedFor: CandidateTerms{"n2": 3, "n3": 3}}
	votes := func(forAbsent Term) []Vote {
		return []Vote{{Node: "n2"}, {Node: "n3", Knowledge: &Knowledge{VotedFor: CandidateTerms{"n4": forAbsent}}}}
	}
	assert.True(t, old.Prefers("n1", "n2", votes(2)))
	assert.False(t, old.Prefers("n1", "n2", votes(3)))
}

// After a reload, Pacemaker may promote the running primary again. A voter that is lost just then keeps that vote.
func TestAVoteForTheOldPrimaryDoesNotOutrankItsHandover(t *testing.T) {
	voters := []Vote{{Node: "n3", Knowledge: &Knowledge{VotedFor: CandidateTerms{"n1": 2, "n2": 3}}}}
	assert.True(t, Knowledge{VotedFor: CandidateTerms{"n2": 2}}.Prefers("n1", "n2", voters))
	assert.False(t, Knowledge{VotedFor: CandidateTerms{"n2": 2, "n1": 3}}.Prefers("n1", "n2", voters), "it has been a candidate since")
}
