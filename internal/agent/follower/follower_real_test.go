//go:build realpg

package follower_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/follow"
	"pgsqlms/internal/store/recordfile"
)

// pair is a primary and its standby. The name of each is the directory of its socket.
type pair struct {
	t                *testing.T
	cluster          *agenttest.FakeCluster
	primary, standby agenttest.RealInstance
}

func newPair(t *testing.T) *pair {
	p := &pair{t: t}
	p.primary, p.standby = agenttest.StreamingPair(t, "")
	p.cluster = p.primary.Cluster.(*agenttest.FakeCluster)
	p.cluster.Configuration = crm.CIB{NodeNames: []string{p.primary.Conf.Host, p.standby.Conf.Host}}
	p.cluster.Configuration.Quorum = true
	for _, i := range []agenttest.RealInstance{p.primary, p.standby} {
		i.Cluster, i.Conf.FollowConfiguration = p.cluster, true
		i.Host = system.LocalHost("", []string{recordfile.DirVariable + "=" + t.TempDir(), "HA_RSCTMP=" + t.TempDir()})
		i.Assemble()
		i.UseRequest(ocf.ParseRequest([]string{"monitor"}, []string{
			"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=" + i.Conf.Host,
			"OCF_RESKEY_CRM_meta_interval=1000", "OCF_RESKEY_CRM_meta_timeout=600000",
		}, time.Now()))
		p.append(i, "pg_hba.conf", "host replication all 192.0.2.0/24 md5\n")
		p.reload(i)
	}
	p.monitors()
	return p
}

func (p *pair) read(i agenttest.RealInstance, name string) string {
	text, _ := os.ReadFile(filepath.Join(i.Conf.DataDir, name))
	return string(text)
}

func (p *pair) write(i agenttest.RealInstance, name, text string) {
	require.NoError(p.t, os.WriteFile(filepath.Join(i.Conf.DataDir, name), []byte(text), 0o600))
}

func (p *pair) append(i agenttest.RealInstance, name, text string) {
	p.write(i, name, p.read(i, name)+text)
}

func (p *pair) reload(i agenttest.RealInstance) {
	before := i.SQL(p.t, "SELECT pg_conf_load_time()")
	i.SQL(p.t, "SELECT pg_reload_conf()")
	i.AwaitSQL(p.t, "SELECT pg_conf_load_time() > '"+before+"'", "t")
}

func (p *pair) monitor(i agenttest.RealInstance) {
	_, err := i.Nodes.Read(p.t.Context())
	require.NoError(p.t, err)
	status, err := i.Server.Status(p.t.Context())
	require.NoError(p.t, err)
	i.Follower.Monitor(p.t.Context(), status)
	i.Settings.Monitor(p.t.Context())
}

func (p *pair) monitors() {
	p.monitor(p.primary)
	p.monitor(p.standby)
}

func (p *pair) problems() string { return fmt.Sprint(p.standby.Follower.Problems()) }

func TestRealAChangeIsFollowedOnceItIsInForce(t *testing.T) {
	p := newPair(t)
	before := p.read(p.standby, "pg_hba.conf")
	p.append(p.primary, "pg_hba.conf", "host shop shop 198.51.100.0/24 md5 # the shop\n")
	p.primary.SQL(t, "ALTER SYSTEM SET work_mem = '9MB'")
	p.monitors()
	p.standby.AwaitSQL(t, "SHOW work_mem", "9MB")
	assert.Equal(t, before, p.read(p.standby, "pg_hba.conf"), "before the reload")

	p.reload(p.primary)
	p.monitors()
	assert.Equal(t, p.read(p.primary, "pg_hba.conf"), p.read(p.standby, "pg_hba.conf"))
	assert.Equal(t, before, p.read(p.standby, "pg_hba.conf"+follow.PreviousSuffix))
	assert.Equal(t, "2:2", p.cluster.Configuration.Properties[crm.ChangesProperty("pgsqld")])
	assert.Equal(t, "[]", p.problems())
}

// A postgres that takes a minute stands for a slow machine.
func TestRealAMonitorTakesTheVerdictsOfTheProcess(t *testing.T) {
	p := newPair(t)
	p.append(p.primary, "pg_hba.conf", "host shop shop 198.51.100.0/24 md5\n")
	p.primary.SQL(t, "ALTER SYSTEM SET work_mem = '9MB'")
	p.reload(p.primary)
	p.monitor(p.primary)

	program := filepath.Join(p.standby.Conf.BinDir, "postgres")
	slowly := func(do func()) {
		require.NoError(t, os.Rename(program, program+".real"))
		defer func() { require.NoError(t, os.Rename(program+".real", program)) }()
		require.NoError(t, os.WriteFile(program, []byte("#!/bin/sh\ncase \"$*\" in *' -C '*|-V|--version) "+
			"exec $0.real \"$@\";; esac\nexec sleep 60\n"), 0o755))
		p.standby.Req.Deadline = time.Now().Add(15 * time.Second)
		do()
	}
	slowly(func() { p.monitor(p.standby) })
	require.NotContains(t, p.read(p.standby, "pg_hba.conf"), "shop")

	_, err := p.standby.Follower.Try(t.Context())
	require.NoError(t, err)
	require.NotContains(t, p.read(p.standby, "pg_hba.conf"), "shop", "the process edits nothing")
	slowly(func() { p.monitor(p.standby) })
	assert.Contains(t, p.read(p.standby, "pg_hba.conf"), "shop")
	assert.Contains(t, p.read(p.standby, "postgresql.auto.conf"), "9MB")
}

func TestRealAMistakeDoesNotSpread(t *testing.T) {
	p := newPair(t)
	for _, setting := range []string{
		"shared_preload_libraries = 'missing'", "restore_command = 'missing --password=hunter2'", "fsync = 'no'",
		"default_transaction_isolation = 'serializable'", "work_mem = '9MB'",
	} {
		p.primary.SQL(t, "ALTER SYSTEM SET "+setting)
	}
	before := p.read(p.standby, "pg_hba.conf")
	p.append(p.primary, "pg_hba.conf", "host all all 198.51.100.0/24 md5 hunter2\n")
	p.reload(p.primary)
	p.monitors()
	p.standby.AwaitSQL(t, "SHOW work_mem", "9MB")
	assert.NotContains(t, p.read(p.standby, "postgresql.auto.conf"), "missing")
	assert.Equal(t, before, p.read(p.standby, "pg_hba.conf"))
	for _, what := range []string{"shared_preload_libraries", "restore_command", "fsync", "pg_hba.conf", "isolation"} {
		assert.Contains(t, p.problems(), what)
	}
	assert.NotContains(t, p.problems(), "hunter2")

	p.write(p.primary, "pg_hba.conf", before)
	for _, name := range []string{
		"shared_preload_libraries", "restore_command", "fsync", "default_transaction_isolation",
	} {
		p.primary.SQL(t, "ALTER SYSTEM RESET "+name)
	}
	p.reload(p.primary)
	p.monitors()
	assert.Equal(t, "[]", p.problems())
}

func TestRealAnEmptiedFileIsNoChange(t *testing.T) {
	p := newPair(t)
	before := p.read(p.primary, "postgresql.conf")
	p.write(p.primary, "postgresql.conf", "")
	p.reload(p.primary)
	p.monitors()
	p.write(p.primary, "postgresql.conf", before)
	assert.Empty(t, p.cluster.Configuration.Properties[crm.ChangesProperty("pgsqld")])
}

func TestRealNoRuleIsFollowedThatLocksTheStandbysOut(t *testing.T) {
	p := newPair(t)
	before := p.read(p.standby, "pg_hba.conf")
	p.write(p.primary, "pg_hba.conf", strings.Replace(before, "host replication all 192.0.2.0/24 md5\n", "", 1))
	p.reload(p.primary)
	p.monitors()
	assert.Equal(t, before, p.read(p.standby, "pg_hba.conf"))
	assert.Contains(t, p.problems(), "replication")
}

func TestRealAStoppedNodeCatchesUpBeforeItsStart(t *testing.T) {
	p := newPair(t)
	p.standby.Down(t, pg.Fast)
	p.primary.SQL(t, "ALTER SYSTEM SET max_connections = 30")
	p.monitor(p.primary)
	_, err := p.standby.Nodes.Read(t.Context())
	require.NoError(t, err)
	p.standby.Follower.BeforeStart(t.Context())
	require.NoError(t, p.standby.Server.StartStandby(t.Context()), "with less than the primary still has")
	p.monitor(p.standby)
	p.standby.AwaitSQL(t, "SELECT pending_restart FROM pg_settings WHERE name = 'max_connections'", "t")
	assert.Contains(t, p.read(p.standby, "postgresql.auto.conf"), "max_connections = '30'")
}

func TestRealTheEditOfAStandbyIsItsOwnAfterItsPromotion(t *testing.T) {
	p := newPair(t)
	p.standby.SQL(t, "ALTER SYSTEM SET work_mem = '3MB'")
	p.monitors()
	p.primary.Down(t, pg.Fast)
	p.standby.Promoted(t)
	p.monitor(p.standby)
	assert.Empty(t, p.cluster.Configuration.Properties)
}

func TestRealALaterAlterSystemHoldsAgainstTheParameter(t *testing.T) {
	p := newPair(t)
	setParameter := func(value string) {
		for _, i := range []agenttest.RealInstance{p.primary, p.standby} {
			i.Conf.Settings = value
			i.Settings.Write(t.Context())
			p.reload(i)
		}
		p.monitors()
	}
	params := map[string]string{"settings": "work_mem=8MB"}
	p.cluster.Configuration.Resources = []crm.Resource{{Name: "pgsqld", Params: params}}
	setParameter("work_mem=8MB")
	assert.Empty(t, p.cluster.Configuration.Properties, "the agent's lines are no changes")

	p.primary.SQL(t, "ALTER SYSTEM SET work_mem = '9MB'")
	p.monitors()
	p.monitors()
	require.Equal(t, []string{"settings="}, p.cluster.Parameters)
	setParameter("")
	p.primary.AwaitSQL(t, "SHOW work_mem", "9MB")
	p.standby.AwaitSQL(t, "SHOW work_mem", "9MB")
}

func TestRealNothingIsFollowedWhileTheParameterIsOff(t *testing.T) {
	p := newPair(t)
	p.primary.Conf.FollowConfiguration = false
	p.primary.SQL(t, "ALTER SYSTEM SET work_mem = '9MB'")
	p.monitors()
	p.primary.Conf.FollowConfiguration = true
	p.monitors()
	assert.NotContains(t, p.read(p.standby, "postgresql.auto.conf"), "work_mem")
}
