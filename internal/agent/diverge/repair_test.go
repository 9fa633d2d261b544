package diverge_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
	"pgsqlms/metadata"
)

type repairedData struct {
	system.Postgres
	wayBack bool
}

func (repairedData) UnfinishedRejoin() (string, error) { return "", nil }
func (d repairedData) HasWayBack() bool                { return d.wayBack }

func TestAProbeResumesTheRepairThatHasLeftAWayBack(t *testing.T) {
	for _, wayBack := range []bool{false, true} {
		var log bytes.Buffer
		a, _ := agenttest.WithoutServer(t)
		a.DB, a.Conf.Repair, a.Log = repairedData{a.DB, wayBack}, metadata.RepairRewind, ocf.NewLogger("pgsqlms", "pgsqld", nil, &log, true)
		a.UseRequest(ocf.ParseRequest([]string{"monitor"}, []string{"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b"}, time.Now()))
		a.Wire()
		a.Divergence.ResumeRepair(t.Context())
		require.Equal(t, wayBack, strings.Contains(log.String(), "are not repaired"), "this host can start no process: %s", &log)
	}
}
