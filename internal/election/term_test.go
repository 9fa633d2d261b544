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
	assert.True(t, old.Prefers("n2", votes(2)))
	assert.False(t, old.Prefers("n2", votes(3)))
}
