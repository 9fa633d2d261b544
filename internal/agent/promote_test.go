package agent

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/metadata"
)

func TestPromotingAPrimaryAgainDeletesTheVotes(t *testing.T) {
	a, cluster := agenttest.WithoutServer(t)
	cluster.Record = "serial=1 timeline=1 node=b sync=b:1:a,c"
	cluster.Attributes = map[string]string{
		"c ballot-pgsqld": "serial=1 timeline=1 lsn=0/64", "c lsn_location-pgsqld": "1#100",
	}
	agenttest.NextAction(a, metadata.Promote, "promote_uname=b", "active_uname=a b c", "unpromoted_uname=a b c")
	_, err := actionsOn(a.Parts).promoteAgain(t.Context(), query.Status{Current: wal.Position{Timeline: 1}})
	require.NoError(t, err)
	require.NotContains(t, cluster.Attributes, "c ballot-pgsqld")
	require.NotContains(t, cluster.Attributes, "c lsn_location-pgsqld")
}
