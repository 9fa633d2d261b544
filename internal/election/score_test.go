package election

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheRecordsNodeLacksNothingIfItsSuccessorHasVoted(t *testing.T) {
	record := &Record{Node: "n1", Next: []Attempt{{Rule: Rule{Primary: "n2"}}}}
	both := []string{"n1", "n2"}
	mayLack := func(o Outcome) bool {
		return Nomination{Node: "n1", Outcome: o}.MayLackWAL(record, ScoreNotConnected, 1)
	}
	require.False(t, mayLack(Outcome{votes: both}))
	require.True(t, mayLack(Outcome{votes: both[:1]}))
	require.True(t, mayLack(Outcome{votes: both, Doubted: both[1:]}))
	require.True(t, mayLack(Outcome{votes: both, Ahead: both[1:]}))
	require.True(t, mayLack(Outcome{votes: both, Diverged: []Fork{{Node: "n2"}}}))
}
