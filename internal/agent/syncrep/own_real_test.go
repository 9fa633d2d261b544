//go:build realpg

package syncrep_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
	"pgsqlms/metadata"
)

const agentsList = `ANY 1 ("a", "c")`

// standbyWith returns a standby, and a function that plays its monitors after a reload and returns its list.
func standbyWith(t *testing.T, sync string) (a agenttest.RealInstance, monitored func() string) {
	a = agenttest.RealAgent(t, "")
	a.Req.Request, a.Conf.Sync = agenttest.RecurringMonitor(), sync
	a.Wire()
	a.Cluster.(*agenttest.FakeCluster).ClusterState = agenttest.ThreeNodes(func(*crm.State) {})
	reload := func() {
		before := a.SQL(t, "SELECT pg_conf_load_time()")
		a.SQL(t, "SELECT pg_reload_conf()")
		a.AwaitSQL(t, "SELECT pg_conf_load_time() > '"+before+"'", "t")
	}
	return a, func() string {
		for range 3 {
			reload()
			status, err := a.Server.Status(t.Context())
			require.NoError(t, err)
			a.List.CheckOverwritten(status)
			a.List.PrepareStandby(t.Context(), status)
			a.List.ReleaseIfOff(t.Context(), status)
		}
		return a.SQL(t, "SHOW synchronous_standby_names")
	}
}

func TestRealAListOfTheUsersStays(t *testing.T) {
	a, monitored := standbyWith(t, metadata.SyncAuto)
	require.Equal(t, agentsList, monitored())

	a.SQL(t, "ALTER SYSTEM SET synchronous_standby_names = 'FIRST 1 (c)'")
	a.List.BeginAlone(t.Context(), "b") // before the user's reload
	assert.Equal(t, "FIRST 1 (c)", monitored())
	report, err := a.DB.Report(t.Context())
	require.NoError(t, err)
	assert.True(t, report.HasUsersList())
	byFiles, err := a.DB.ConfiguredAuthorship(t.Context(), query.StandbyNamesSetting)
	require.NoError(t, err)
	assert.Equal(t, query.Authorship{Users: "FIRST 1 (c)"}, byFiles)

	a.SQL(t, "ALTER SYSTEM RESET synchronous_standby_names")
	assert.Equal(t, agentsList, monitored())
	report, err = a.DB.Report(t.Context())
	require.NoError(t, err)
	assert.False(t, report.HasUsersList())

	f, err := os.OpenFile(filepath.Join(a.Conf.DataDir, "postgresql.conf"), os.O_APPEND|os.O_WRONLY, 0)
	require.NoError(t, err)
	defer f.Close()
	_, err = f.WriteString("Synchronous_Standby_Names = 'a'\n")
	require.NoError(t, err)
	assert.Equal(t, "a", monitored(), "the agent's value gives way")

	a.SQL(t, "ALTER SYSTEM SET synchronous_standby_names = ''")
	assert.Empty(t, monitored(), "the user has suspended their own list")
}

// The list is stored without the agent's mark, and the user then removes the parameter sync.
func TestRealAnUnmarkedListBecomesTheAgents(t *testing.T) {
	a, monitored := standbyWith(t, metadata.SyncPrefer)
	a.SQL(t, "ALTER SYSTEM SET synchronous_standby_names = '"+agentsList+"'")
	require.Equal(t, agentsList, monitored())
	a.Conf.Sync = metadata.SyncAuto
	assert.False(t, a.List.IsUsersList(t.Context()))
}

func TestRealFalseRemovesOnlyTheAgentsList(t *testing.T) {
	a, monitored := standbyWith(t, metadata.SyncAuto)
	require.Equal(t, agentsList, monitored())
	a.Conf.Sync = ""
	assert.Empty(t, monitored())
	a.SQL(t, "ALTER SYSTEM SET synchronous_standby_names = '"+agentsList+"'")
	assert.Equal(t, agentsList, monitored())
}
