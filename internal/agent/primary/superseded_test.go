package primary_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/ocf"
)

// Two partitions have merged, each with a primary and a record of its own.
func TestThePrimaryThatStaysLooksAtTheRecord(t *testing.T) {
	a, cluster := agenttest.WithoutServer(t)
	a.Remember(func(m *assembly.ActionState) { m.Record, m.Recorded = "serial=7 timeline=1 node=b", time.Now() })
	cluster.Record = "serial=7 timeline=1 node=c"
	a.Req.Notify = ocf.Notification{Active: []string{"b", "c"}, Promoted: []string{"b", "c"}, Demote: []string{"c"}}
	require.NoError(t, a.Primary.SettleTwoPrimaries(t.Context()))
	record, err := a.Records.ReadIfChanged(t.Context())
	require.NoError(t, err)
	require.Equal(t, "c", record.Node)
}
