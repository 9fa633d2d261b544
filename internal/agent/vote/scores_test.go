package vote_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/vote"
)

func TestAStandbyWithoutAPrimaryHasLostScoresWrittenAgain(t *testing.T) {
	a, cluster := agenttest.New(map[string]string{})
	a.Req.Request = agenttest.PromotedMonitor()
	cluster.ScoreOf, cluster.Unstored = map[string]int{"b": 1001, "c": 1000}, "b"
	for _, c := range []struct {
		looks    int
		unstored string
	}{{0, "b"}, {a.Req.MonitorsPerSettled(), ""}} {
		a.Remember(func(m *assembly.ActionState) { m.NotStreamingCount = c.looks })
		_, err := a.Voter.Nominate(t.Context(), vote.NominateOptions{Patient: true, VerifyScores: a.Standby.ScoresDue()})
		assert.NoError(t, err)
		assert.Equal(t, c.unstored, cluster.Unstored, "after %d monitors", c.looks)
	}
}
