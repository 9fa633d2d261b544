package agent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/resource/parameters"
	"pgsqlms/metadata"
)

func TestNothingIsManagedBesidePAF(t *testing.T) {
	version := func(node string) string { return node + " " + crm.VersionAttribute("pgsqld") }
	for record, sync := range map[string]string{
		"serial=1 timeline=1 node=b sync=b:0": "", "serial=1 timeline=1 node=b sync=b:1:a,c": metadata.SyncAuto,
	} {
		a, cluster, _ := agenttest.MonitoredWith(t, "b", record, map[string]string{version("a"): "1"})
		monitor := func() parameters.Parameters {
			a.Conf.Parameters = parameters.Read(func(string) string { return "" })
			actionsOn(a.Parts).yieldToPAF(t.Context())
			return a.Conf.Parameters
		}
		p := monitor()
		assert.Equal(t, sync, p.Sync, "the safeguards of synchronous replication stay")
		assert.Equal(t, metadata.RepairOff, p.Repair)
		assert.False(t, p.Slots || p.PauseRestoreCommand)

		cluster.ClusterState.Instances = cluster.ClusterState.Instances[:2]
		a.Remember(func(m *assembly.ActionState) { m.ListAuthor.Users = "ANY 1 (a, c)" })
		assert.False(t, monitor().Slots, "c is stopped, and no list of the agent's has to change without it")
		a.Remember(func(m *assembly.ActionState) { m.ListAuthor.Users = "" })
		assert.Equal(t, sync != "", monitor().Slots, "c is stopped, and may still have PAF")

		cluster.ClusterState = agenttest.ThreeNodes(func(*crm.State) {})
		a.Remember(func(m *assembly.ActionState) { m.PAFLookedAt = time.Time{} })
		assert.False(t, monitor().Slots, "PAF has started c again")

		cluster.Attributes[version("c")] = "1"
		assert.Equal(t, parameters.Read(func(string) string { return "" }), monitor())

		delete(cluster.Attributes, version("a"))
		assert.True(t, monitor().Slots, "attrd has lost a version")
	}
}
