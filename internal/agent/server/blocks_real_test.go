//go:build realpg

package server_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/store/recordfile"
)

// templated is a running standby of node b whose files have the blocks, and the templates of those files.
type templated struct {
	agenttest.RealInstance
	templates map[string]string
}

const nodeRule = "host replication pgsqlms_replicator 192.0.2.0/24 scram-sha-256"

func newTemplated(t *testing.T) templated {
	a := templated{agenttest.RealAgent(t, ""), map[string]string{}}
	a.NeedsReload(t)
	a.Host = system.LocalHost("", []string{recordfile.DirVariable + "=" + t.TempDir(), "HA_RSCTMP=" + t.TempDir()})
	a.Cluster.(*agenttest.FakeCluster).Configuration.NodeNames = []string{"b", "192.0.2.3"}
	a.Assemble()
	for name, lines := range map[string][]string{
		"postgresql.conf": {"wal_keep_size = '1GB'", "primary_conninfo = 'host=/a,/c application_name=b'"},
		"pg_hba.conf":     {nodeRule},
	} {
		a.templates[name] = a.read(t, name)
		a.write(t, name, a.templates[name]+conftext.Cluster.Text(lines))
	}
	a.Templates.Monitor(t.Context(), a.Settings)
	return a
}

func (a templated) read(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join(a.Conf.DataDir, name))
	require.NoError(t, err)
	return string(text)
}

func (a templated) write(t *testing.T, name, text string) {
	require.NoError(t, os.WriteFile(filepath.Join(a.Conf.DataDir, name), []byte(text), 0o600))
}

func (a templated) runPlaybook(t *testing.T) {
	for name, text := range a.templates {
		a.write(t, name, text)
	}
}

func TestRealTheBlocksStayInForceAfterATemplate(t *testing.T) {
	ctx, a := t.Context(), newTemplated(t)
	withBlock := a.read(t, "postgresql.conf")
	a.runPlaybook(t)
	a.SQL(t, "SELECT pg_reload_conf()")
	a.Templates.Monitor(ctx, a.Settings)
	a.AwaitSQL(t, "SHOW primary_conninfo", "host=/a,/c application_name=b")
	require.Equal(t, a.templates["postgresql.conf"], a.read(t, "postgresql.conf"))
	require.Contains(t, a.read(t, "pg_hba.conf"), nodeRule)

	// The list of nodes is still the agent's, also below a route, and after ALTER SYSTEM has rewritten the file.
	require.NoError(t, a.DB.SetRoute(ctx, pg.Route{Upstream: "/upstream"}))
	a.SQL(t, "ALTER SYSTEM SET wal_keep_size = '2GB'")
	require.NoError(t, a.DB.SetHosts(ctx, []string{"/c", "/a"}))
	a.Templates.Monitor(ctx, a.Settings)
	require.Regexp(t, "host='?/c,/a.*/upstream", a.SQL(t, "SHOW primary_conninfo"))
	require.NoError(t, a.DB.SetRoute(ctx, pg.Route{}))

	a.write(t, "postgresql.conf", withBlock)
	a.Templates.Monitor(ctx, a.Settings)
	a.AwaitSQL(t, "SHOW wal_keep_size", "2GB")
	require.NotRegexp(t, "primary_conninfo|pgsqlms", a.read(t, "postgresql.auto.conf"))
}

func TestRealAStartAfterATemplate(t *testing.T) {
	a := newTemplated(t)
	a.Down(t, pg.Fast)
	a.templates["postgresql.conf"] += "hot_standby = off\n"
	a.runPlaybook(t)
	require.NoError(t, a.Server.StartStandby(t.Context()))
	require.Equal(t, "host=/a,/c application_name=b", a.SQL(t, "SHOW primary_conninfo"))
	require.Contains(t, a.read(t, "pg_hba.conf"), nodeRule)
}

func TestRealAMistypedLineGetsNoStandIn(t *testing.T) {
	a := newTemplated(t)
	a.write(t, "postgresql.conf", conftext.Cluster.Text([]string{"wal_kep_size = 1", "primary_conninfo = 'application_name=b'"}))
	a.Templates.Keep(t.Context())
	a.Down(t, pg.Fast)
	a.runPlaybook(t)
	require.NoError(t, a.Server.StartStandby(t.Context()))
	require.Equal(t, "1GB", a.SQL(t, "SHOW wal_keep_size"))
}

func TestRealAnotherInstanceGetsNoLinesOfTheCluster(t *testing.T) {
	a := newTemplated(t)
	file := a.Host.RecordFile(a.Req.Instance)
	stored := recordfile.Encode(election.Stored{System: "1"})
	require.NoError(t, os.WriteFile(filepath.Join(filepath.Dir(a.Host.BlockCopy(a.Req.Instance)), "pgsqld.record"),
		[]byte(stored), 0o600))
	found, err := file.Read()
	require.NoError(t, err)
	require.Equal(t, "1", found.System)
	a.runPlaybook(t)
	a.Templates.Keep(t.Context())
	require.NotContains(t, a.read(t, "postgresql.auto.conf"), "primary_conninfo")
	require.NotContains(t, a.read(t, "pg_hba.conf"), nodeRule)
}
