package diverge_test

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/metadata"
)

type repairedData struct {
	system.Postgres
	safetyCopy bool
}

func (repairedData) UnfinishedRejoin() (string, error) { return "", nil }
func (d repairedData) HasSafetyCopy() bool             { return d.safetyCopy }

// slowCIB is a cluster that takes five seconds to read its CIB.
type slowCIB struct{ system.Cluster }

func (slowCIB) CIB(ctx context.Context) (crm.CIB, error) {
	return crm.CIB{}, runner.Pause(ctx, 5*time.Second)
}

// resumeRepair returns what a probe with this timeout logs while it looks for an interrupted repair.
func resumeRepair(t *testing.T, safetyCopy bool, timeout time.Duration) string {
	t.Helper()
	var log bytes.Buffer
	synctest.Test(t, func(t *testing.T) {
		a, _ := agenttest.WithoutServer(t)
		a.DB, a.Conf.Repair, a.Log = repairedData{a.DB, safetyCopy}, metadata.RepairRewind,
			ocf.NewLogger("pgsqlms", "pgsqld", nil, &log, true)
		a.Cluster = slowCIB{a.Cluster}
		a.UseRequest(ocf.ParseRequest([]string{"monitor"},
			[]string{"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b"}, time.Now()))
		a.Wire()
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		a.Divergence.ResumeRepair(ctx)
	})
	return log.String()
}

func TestAProbeResumesTheRepairThatHasLeftAWayBack(t *testing.T) {
	for _, safetyCopy := range []bool{false, true} {
		log := resumeRepair(t, safetyCopy, time.Minute)
		require.Equal(t, safetyCopy, strings.Contains(log, "are not repaired"),
			"this host can start no process: %s", log)
	}
}

func TestALongerTimeoutLetsAProbeReadASlowCIB(t *testing.T) {
	require.Contains(t, resumeRepair(t, false, 10*time.Second), "it is not known")
	require.NotContains(t, resumeRepair(t, false, time.Minute), "it is not known")
}
