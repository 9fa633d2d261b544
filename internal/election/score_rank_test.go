package election

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestScoresGoByEligibilityAndPriority(t *testing.T) {
	s := ScoreInput{
		Primary: "n1", Current: 90 << 20, Nodes: names("n1", "n2", "n3", "n4", "n5"),
		Standbys: []Standby{
			{Node: "n2", Ready: true, Written: 80 << 20}, {Node: "n3", Ready: true, Written: 90 << 20},
			{Node: "n4", Ready: true, Written: 90 << 20},
		},
		NeverPrimary: names("n4", "n5"), Priority: map[string]int{"n2": 1, "n4": 2},
		Kept: names("n5"), Previous: map[string]int{"n5": ScoreBest},
	}
	s.Previous = Scores(s)
	assert.Equal(t, map[string]int{"n1": 1001, "n2": 1000, "n3": 990, "n4": ScoreNever, "n5": ScoreNotConnected},
		s.Previous)

	s.MaxLag, s.Standbys = 1<<20, s.Standbys[:2]
	assert.Equal(t, map[string]int{"n1": 1001, "n2": ScoreNotReady, "n3": 1000, "n4": ScoreNotConnected,
		"n5": ScoreNotConnected}, Scores(s))
}
