package score_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
)

// A move is cleared while the new primary is being promoted. Pacemaker computes its next transition as soon as the
// promotion ends, so the CIB must have the new scores by then.
func TestScoresStandBeforeAPromotionEnds(t *testing.T) {
	for name, n := range map[string]ocf.Notification{
		"switchover": {Active: []string{"a", "b"}, Promoted: []string{"a"}, Unpromoted: []string{"b"},
			Demote: []string{"a"}, Promote: []string{"b"}},
		"stopped": {Active: []string{"b"}, Unpromoted: []string{"b"}, Promote: []string{"b"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, cluster := agenttest.New(map[string]string{})
				a.Req.Notify = n
				cluster.ScoreOf = map[string]int{"a": election.ScorePrimary, "b": election.ScoreBest}
				cluster.ToCIB = 700 * time.Millisecond
				began := time.Now()
				a.Scores.PreferSelf(t.Context(), "b", "a", a.Req.Transition().Voters)
				assert.Equal(t, election.ScorePrimary, cluster.ScoreOf["b"])
				if name == "stopped" {
					assert.Equal(t, election.ScoreNotConnected, cluster.ScoreOf["a"])
				} else {
					assert.Equal(t, election.ScoreBest, cluster.ScoreOf["a"])
				}
				assert.GreaterOrEqual(t, time.Since(began), cluster.ToCIB)
			})
		})
	}
}
