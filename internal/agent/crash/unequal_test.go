package crash_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
)

func TestAStandbyThatIsNeverPrimaryVotesAndIsNoSuccessor(t *testing.T) {
	for scoreOfA, succeeds := range map[int]bool{election.ScoreBest: true, election.ScoreNever: false} {
		a, cluster := agenttest.New(agenttest.WithoutPAF())
		m := agenttest.FollowedByTwo()
		m.Scores["a"], m.Scores["c"] = scoreOfA, election.ScoreNever
		cluster.ScoreOf, cluster.Record = m.Scores, m.Record
		assert.Equal(t, succeeds, a.Crashes.StandbysSuffice(t.Context(), lastMonitor(m), agenttest.PromotedOn("b")))
		assert.Equal(t, succeeds, a.Crashes.HasSuccessor(t.Context()))
	}
}
