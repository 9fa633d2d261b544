//go:build realpg

package agent

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// setForAll changes the parameter settings.
func setForAll(a agenttest.RealInstance, settings string) {
	a.Conf.Settings = settings
	a.Wire()
}

// PostgreSQL itself accepts such a standby if the last primary had no WAL senders either.
func TestRealNoPrimaryWithoutWALSenders(t *testing.T) {
	a := agenttest.RealAgent(t, "primary_conninfo = 'application_name=b'\n")
	a.Down(t, pg.Fast)
	a.Configure(t, "max_wal_senders = 0\n")
	require.ErrorContains(t, a.Server.StartStandby(t.Context()), "max_wal_senders = 0 is a lower setting")
	require.NoError(t, os.Remove(filepath.Join(a.Conf.DataDir, "standby.signal")))
	a.Run(t, "pg_ctl", "start", "-w", "-D", a.Conf.DataDir, "-l", filepath.Join(a.Conf.DataDir, "first.log"))
	a.Down(t, pg.Fast)
	assert.ErrorContains(t, a.Validator.CheckSettings(t.Context()), "max_wal_senders is 0")

	require.NoError(t, a.Server.StartStandby(t.Context()))
	_, err := actionsOn(a.Parts).promote(t.Context())
	assert.ErrorContains(t, err, "max_wal_senders is 0")
	assert.Equal(t, "t", a.SQL(t, "SELECT pg_is_in_recovery()"))
}

func TestRealUnsetRepairsAStoppedNode(t *testing.T) {
	a := agenttest.RealAgent(t, "primary_conninfo = 'application_name=b'\n")
	a.Req.Request = ocf.ParseRequest([]string{"start"}, []string{
		"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b", "OCF_RESKEY_CRM_meta_timeout=60000",
		"OCF_RESKEY_crm_feature_set=3.16.2",
		"OCF_RESKEY_CRM_meta_clone=0", "OCF_RESKEY_CRM_meta_promoted_max=1", "OCF_RESKEY_CRM_meta_notify=true",
	}, time.Now())
	for _, broken := range []string{
		"wal_level = minimal\nmax_wal_senders = 0\npgsqlms.settings = 'max_wal_senders=0 wal_level=minimal'\n",
		"work_mem = lots\npgsqlms.settings = 'work_mem=lots'\n",
	} {
		a.Down(t, pg.Fast)
		a.Configure(t, broken)
		require.Error(t, a.Validator.CheckSettings(t.Context()))
		_, err := actionsOn(a.Parts).start(t.Context())
		require.NoError(t, err)
		require.Equal(t, "replica", a.SQL(t, "SHOW wal_level"))
	}
}

func TestRealDemotionAfterALowering(t *testing.T) {
	for _, settings := range []string{"max_connections=50", ""} {
		a := agenttest.RealAgent(t, "")
		a.Down(t, pg.Fast)
		setForAll(a, "max_connections=120")
		a.Settings.Write(t.Context())
		require.NoError(t, a.Server.StartStandby(t.Context()))
		a.Promoted(t)
		setForAll(a, settings)
		a.Settings.Write(t.Context())
		demoting(a)
		_, err := actionsOn(a.Parts).demote(t.Context())
		require.NoError(t, err, settings)
		require.Equal(t, "120", a.SQL(t, "SHOW max_connections"))
		next, err := a.DB.Settings(t.Context(), "max_connections")
		require.NoError(t, err)
		require.NotEqual(t, "120", next["max_connections"], "the lower value waits for a restart")
	}
}

func TestRealAnOverwrittenHBAIsNotLoaded(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Cluster.(*agenttest.FakeCluster).Configuration.NodeNames = []string{"203.0.113.1", "203.0.113.2"}
	path := filepath.Join(a.Conf.DataDir, "pg_hba.conf")
	require.NoError(t, os.WriteFile(path, []byte("local all all peer\n"), 0o600))
	for rule, mode := range map[string]os.FileMode{"local a a peer": 0o600, "local b b peer": 0o400} {
		require.NoError(t, os.Chmod(path, mode))
		a.Req.Request = agenttest.RecurringMonitor()
		a.Req.Deadline = time.Now().Add(time.Hour)
		setForAll(a, "work_mem=5MB pgsqlms.hba='"+rule+"'")
		a.Settings.Monitor(t.Context())
		_, err := actionsOn(a.Parts).reload(t.Context())
		require.NoError(t, err)
		a.Run(t, "psql", "-d", "replication=true", "-c", "IDENTIFY_SYSTEM")
	}

	require.NoError(t, os.Chmod(path, 0o600))
	require.NoError(t,
		os.WriteFile(path, []byte("local all all peer\nhost replication all 203.0.113.0/24 md5\n"), 0o600))
	setForAll(a, "work_mem=5MB pgsqlms.hba='local c c peer'")
	a.Settings.Monitor(t.Context())
	a.AwaitSQL(t, "SHOW work_mem", "5MB")
}
