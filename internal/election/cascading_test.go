package election

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestACascadingStandbyOnThePrimaryComesLast(t *testing.T) {
	s := ScoreInput{
		Primary: "n1", Nodes: []string{"n1", "n2", "n3"}, Cascading: []string{"n2"},
		Standbys: []Standby{{Node: "n2", Ready: true, Sync: true}, {Node: "n3", Ready: true}},
	}
	assert.Equal(t, map[string]int{"n1": 1001, "n2": 990, "n3": 1000}, Scores(s))
	s.Priority = map[string]int{"n2": 1}
	assert.Equal(t, 1000, Scores(s)["n2"])
}
