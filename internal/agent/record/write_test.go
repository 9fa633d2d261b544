package record_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/metadata"
)

func TestAPromotionOutranksAReturningCIBWhereTheListIsKept(t *testing.T) {
	for mode, raised := range map[string]int{"": 0, metadata.SyncStrict: 1} {
		a, cluster := agenttest.New(nil)
		a.Conf.Sync = mode
		require.NoError(t, a.Records.WriteBegun(t.Context(), election.Record{
			Node: "b", History: wal.History{Timeline: 1},
		}))
		assert.Equal(t, raised, cluster.Preferred, "sync=%s", mode)
	}
}
