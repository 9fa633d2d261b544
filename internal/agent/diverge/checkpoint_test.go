package diverge_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/metadata"
)

// slotLimit is a PostgreSQL with this max_slot_wal_keep_size. If that is empty, it does not know the setting, as
// version 12.
type slotLimit struct {
	system.Postgres
	value string
}

func (l slotLimit) Settings(context.Context, ...string) (map[string]string, error) {
	if l.value == "" {
		return nil, errors.New("unrecognized configuration parameter")
	}
	return map[string]string{"max_slot_wal_keep_size": l.value}, nil
}

func TestAStartAsksForACheckpointOnlyWithRepairAndSlots(t *testing.T) {
	record := &election.Record{History: wal.History{Timeline: 2}}
	for name, c := range map[string]struct {
		repair string
		slots  bool
		limit  string
		record *election.Record
		want   string
	}{
		"both":       {metadata.RepairRewind, true, "1024", record, "2"},
		"no limit":   {metadata.RepairRewind, true, "-1", record, ""},
		"version 12": {metadata.RepairRewind, true, "", record, ""},
		"no repair":  {metadata.RepairOff, true, "1024", record, ""},
		"no slots":   {metadata.RepairRewind, false, "1024", record, ""},
		"no record":  {metadata.RepairRewind, true, "1024", nil, ""},
	} {
		a, cluster, _ := agenttest.MonitoredWith(t, "a", "serial=2 timeline=2 node=c from=1@0/200 sync=c:0",
			map[string]string{})
		a.Conf.Repair, a.Conf.Slots = c.repair, c.slots
		a.Wire()
		a.Divergence.DB = slotLimit{value: c.limit}
		a.Divergence.AskForCheckpoint(t.Context(), c.record)
		asked, err := cluster.PrivateOfAll(t.Context(), crm.CheckpointAttribute("pgsqld"))
		require.NoError(t, err)
		require.Equal(t, c.want, asked["a"], name)
	}
}
