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

		unaware := map[string]election.StoredSummary{"c": {Version: record.Version(), RecordIsCurrent: true}}
		err := a.Voter.CheckConsent(t.Context(), &record, "b", unaware)
		assert.Equal(t, outsiders != nil, err != nil, "c has to know of the promotion: %v", err)
	}
}
