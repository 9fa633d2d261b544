package vote_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
)

// The absent c and the outsider could hold an election of their own.
func TestAPromotionAllowsForAnElectionWithAnOutsider(t *testing.T) {
	record, err := election.ParseRecord("serial=5 timeline=2 node=a from=1@0/100 sync=a:1:c,barman")
	require.NoError(t, err)
	for _, outsiders := range [][]string{nil, {"barman"}} {
		a, cluster := agenttest.New(nil)
		a.Conf.SyncOutsiders, cluster.Configuration.NodeNames = outsiders, []string{"a", "b", "c"}
		_, last := a.Voter.ChooseNumbers(t.Context(), candidate, []election.Vote{{Node: "a"}}, &record)
		assert.Equal(t, outsiders != nil, last > 2, "timelines are skipped")

		unaware := map[string]election.Knowledge{"c": {Version: record.Version(), Unbroken: true}}
		err := a.Voter.CheckConsent(t.Context(), &record, "b", unaware)
		assert.Equal(t, outsiders != nil, err != nil, "c has to know of the promotion: %v", err)
	}
}

// The absent a may have been elected by its own vote, and may bring that record back.
func TestAnElectionByOneOfTwoNodesTakesItsTermFromTheClock(t *testing.T) {
	byClock := func(rule string, known election.Knowledge, votes []election.Vote, outsiders ...string) bool {
		record, err := election.ParseRecord("serial=5 timeline=2 from=1@0/100 " + rule)
		require.NoError(t, err)
		a, cluster := agenttest.New(nil)
		a.Conf.SyncOutsiders, cluster.Configuration.NodeNames = outsiders, []string{"a", "b"}
		me := candidate
		me.Knowledge = &known
		term, _ := a.Voter.ChooseNumbers(t.Context(), me, votes, &record)
		return term > 0
	}
	const forB = "node=a sync=a:1:b"
	var broken election.Knowledge
	assert.True(t, byClock(forB, broken, nil))
	assert.True(t, byClock("node=b sync=b:1:a,barman", broken, nil, "barman"))
	assert.True(t, byClock(forB, election.Knowledge{Unbroken: true, VotedFor: election.CandidateTerms{"a": 1}}, nil),
		"a may have missed this vote, and taken its term from the clock")
	assert.False(t, byClock(forB, election.Knowledge{Unbroken: true}, nil), "a cannot have been promoted unnoticed")
	assert.False(t, byClock(forB, broken, []election.Vote{{Node: "a"}}), "a has stored a vote")
	assert.False(t, byClock("node=b sync=b:1:a,c", broken, nil), "the vote of a elects no node")
}
