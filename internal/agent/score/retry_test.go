package score_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
)

func TestAStartAfterAFailedPromotionHasPacemakerLookAgain(t *testing.T) {
	const primary, held = election.ScorePrimary, election.ScoreSuspended
	for name, c := range map[string]struct {
		lists            []string
		own, other, want int
	}{
		"nobody else has a score": {[]string{"promoted_uname=b"}, primary, held, election.ScoreFirstStart},
		"a standby is restarted": {[]string{"stop_uname=b"}, election.ScoreBest, held,
			election.ScoreFirstStart},
		"it is restarted beside a fencing": {[]string{"stop_uname=c", "unpromoted_uname=b"}, primary, held,
			election.ScoreFirstStart},
		"it is restarted beside a primary": {[]string{"stop_uname=b", "promoted_uname=c"}, election.ScoreBest, held,
			election.ScoreBest},
		"the promotion was refused": {[]string{"promoted_uname=b"}, election.ScoreBest, held,
			election.ScoreBest},
		"another node has one":     {[]string{"promoted_uname=b"}, primary, election.ScoreBest, primary},
		"it is promoted again":     {[]string{"promoted_uname=b", "promote_uname=b"}, primary, held, primary},
		"it was not promoted":      {nil, primary, held, primary},
		"the election has to wait": {[]string{"promoted_uname=b"}, held, held, held},
	} {
		t.Run(name, func(t *testing.T) {
			a, cluster := agenttest.New(map[string]string{})
			agenttest.NextAction(a, "start", c.lists...)
			cluster.ScoreOf = map[string]int{"b": c.own, "c": c.other}
			a.Scores.RetryPromotion(t.Context(), true)
			assert.Equal(t, map[string]int{"b": c.want, "c": c.other}, cluster.ScoreOf)
		})
	}
}

// Its promotion has failed because it did not run, was killed or has timed out, and would not be refused again.
func TestAStartAfterACrashOfTheCandidateHasPacemakerLookAgain(t *testing.T) {
	a, cluster := agenttest.New(map[string]string{})
	agenttest.NextAction(a, "start", "promoted_uname=b")
	cluster.ScoreOf = map[string]int{"b": election.ScoreBest, "c": election.ScoreSuspended}
	a.Scores.RetryPromotion(t.Context(), false)
	assert.Equal(t, election.ScoreFirstStart, cluster.ScoreOf["b"])
}
