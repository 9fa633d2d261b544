package diverge_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/wal"
	"pgsqlms/metadata"
)

func TestAStartAsksForACheckpointOnlyWithRepairAndSlots(t *testing.T) {
	record := &election.Record{History: wal.History{Timeline: 2}}
	for name, c := range map[string]struct {
		repair string
		slots  bool
		record *election.Record
		want   string
	}{
		"both":      {metadata.RepairRewind, true, record, "2"},
		"no repair": {metadata.RepairOff, true, record, ""},
		"no slots":  {metadata.RepairRewind, false, record, ""},
		"no record": {metadata.RepairRewind, true, nil, ""},
	} {
		a, cluster, _ := agenttest.MonitoredWith(t, "a", "serial=2 timeline=2 node=c from=1@0/200 sync=c:0", map[string]string{})
		a.Conf.Repair, a.Conf.Slots = c.repair, c.slots
		a.Wire()
		a.Divergence.AskForCheckpoint(t.Context(), c.record)
		asked, err := cluster.PrivateOfAll(t.Context(), crm.CheckpointAttribute("pgsqld"))
		require.NoError(t, err)
		require.Equal(t, c.want, asked["a"], name)
	}
}
