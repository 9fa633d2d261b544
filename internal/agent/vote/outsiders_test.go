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

// The absent a may have been promoted with the outsider's WAL, and may bring that record back.
func TestAnElectionOfOneNodeAndAnOutsiderTakesItsTermFromTheClock(t *testing.T) {
	record, err := election.ParseRecord("serial=5 timeline=2 node=a from=1@0/100 sync=a:1:b,barman")
	require.NoError(t, err)
	byClock := func(unbroken bool, votes []election.Vote, outsiders ...string) bool {
		a, cluster := agenttest.New(nil)
		a.Conf.SyncOutsiders, cluster.Configuration.NodeNames = outsiders, []string{"a", "b"}
		me := candidate
		me.Knowledge = &election.Knowledge{Version: record.Version(), Unbroken: unbroken}
		term, _ := a.Voter.ChooseNumbers(t.Context(), me, votes, &record)
		return term > 0
	}
	assert.True(t, byClock(false, nil, "barman"))
	assert.False(t, byClock(true, nil, "barman"), "a cannot have been promoted unnoticed")
	assert.False(t, byClock(false, []election.Vote{{Node: "a"}}, "barman"), "a has stored a vote")
	assert.False(t, byClock(false, nil), "without an outsider, no commit is acknowledged before a is back")
}
