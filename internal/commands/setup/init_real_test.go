//go:build realpg

package setup

import (
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/hba"
	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
)

// lookedAt returns the findings of init about the instance.
func (i *instance) lookedAt(o InitOptions) *initPlanner {
	p := &initPlanner{Planner: i.Planner, o: o}
	require.NoError(i.t, p.Run(i.t.Context(), p.CheckPrograms, p.LookAtData, p.lookAtInstance))
	return p
}

func TestRealRolesWithAnMD5PasswordAreNamed(t *testing.T) {
	i := newInstance(t)
	found := func() string {
		checks := i.lookedAt(InitOptions{Clients: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}}).Checks
		return checks[len(checks)-1].Found
	}
	assert.Contains(t, found(), "not known whether roles")
	i.Ctl("start")
	i.CreateRole()
	assert.NotContains(t, found(), "MD5")
	i.SQL("postgres", "set password_encryption = md5; create role shop login password 'a'")
	assert.Contains(t, found(), `"shop"`)
}

func TestRealAConfigurationWithoutAlterSystemIsRefused(t *testing.T) {
	if here.Major < alterSystemMajor {
		t.Skip("PostgreSQL has no such setting")
	}
	i := newInstance(t)
	i.Ctl("start")
	require.False(t, i.lookedAt(InitOptions{}).Refused())
	i.append(texts{local.ConfigName: "allow_alter_system = no"})
	assert.True(t, i.lookedAt(InitOptions{}).Refused())
	for range 2 {
		i.askAs(&i.joinPlanner)
		assert.True(t, i.Refused())
		i.Ctl("restart")
	}
}

func TestRealALoweredCommitSettingIsRefusedUnlessReplicationIsAsynchronous(t *testing.T) {
	i := newInstance(t)
	i.append(texts{local.ConfigName: "synchronous_commit = remote_write\n"})
	i.Ctl("start")
	assert.True(t, i.lookedAt(InitOptions{Sync: "prefer"}).Refused())
	assert.False(t, i.lookedAt(InitOptions{Sync: SyncOff}).Refused())
	i.askAs(&i.joinPlanner)
	assert.False(t, i.Refused())

	i.append(texts{local.ConfigName: "synchronous_standby_names = 'own'\n"})
	i.Ctl("restart")
	assert.True(t, i.lookedAt(InitOptions{Sync: SyncOff}).Refused())
	i.askAs(&i.joinPlanner)
	assert.True(t, i.Refused())
	i.Checks = nil
	require.NoError(t, i.checkOwnCommit(t.Context()))
	assert.True(t, i.Refused())

	i.append(texts{local.ConfigName: "synchronous_commit = on\n"})
	i.Ctl("restart")
	i.askAs(&i.joinPlanner)
	assert.False(t, i.Refused())
	i.append(texts{local.ConfigName: "synchronous_commit = False\n"})
	i.askAs(&i.joinPlanner)
	assert.True(t, i.Refused(), "a clone would start with the files")
}

func TestRealInitKeepsTheSettingsOfARestoredBackup(t *testing.T) {
	i := newInstance(t)
	i.Layout.User.Home = i.Root
	_, err := settings.Apply(t.Context(), i.Layout.Config, settings.List{"archive_command": "true"})
	require.NoError(t, err)
	require.NoError(t, settings.Mark(t.Context(), i.Layout.Config, query.StandbyNamesSetting, "old"))
	require.NoError(t, settings.Write(t.Context(), i.Layout.Config, query.StandbyNamesSetting, "old"))

	p := i.lookedAt(InitOptions{})
	require.NoError(t, p.prepareInstance(t.Context()))
	for _, step := range p.Steps {
		if strings.HasSuffix(step.Text, AutoConfigName) {
			require.NoError(t, step.Do(t.Context(), nil))
		}
	}

	_, err = settings.Apply(t.Context(), i.Layout.Config, nil) // as the new resource's agent does
	require.NoError(t, err)
	have, err := i.DB.Settings(t.Context(), "archive_command", query.StandbyNamesSetting)
	require.NoError(t, err)
	assert.Equal(t, map[string]string{"archive_command": "true", query.StandbyNamesSetting: ""}, have)
	assert.False(t, p.hasUsersList)
}

func (i *instance) tryLogins() error {
	return (&initPlanner{Planner: i.Planner}).tryLogins(i.t.Context())
}

func TestRealInitLogsInAsAStandbyAndAsAClient(t *testing.T) {
	i := newInstance(t)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	i.Layout.Port, i.Layout.User.Home = listener.Addr().(*net.TCPAddr).Port, i.Root
	require.NoError(t, listener.Close())
	i.DB, i.login, i.Node = pg.New(i.Layout.Config), login{user: query.ReplicationRole, password: "wrong"}, "127.0.0.1"
	require.NoError(t, i.Apply(i.passwordEdit()))
	require.NoError(t, i.writeCopy(i.Layout.HBAFile, "local all all peer\n"))
	i.append(texts{local.ConfigName: "port = " + i.Layout.PortText() + "\n" +
		i.conninfo("127.0.0.1", pg.Conninfo{}).Line()})
	i.Ctl("start")
	i.CreateRole()
	require.ErrorContains(t, i.tryLogins(), "listen_addresses")

	i.append(texts{local.ConfigName: "listen_addresses = '127.0.0.1'"})
	i.Ctl("restart")
	require.NoError(t, i.tryLogins(), "the rules need not admit this node itself")

	i.append(texts{local.HBAName: "host postgres " + query.ReplicationRole + " 127.0.0.1/32 " + hba.SCRAM})
	i.Ctl("restart")
	require.ErrorContains(t, i.tryLogins(), "password authentication failed")
	i.login.password = "a"
	require.NoError(t, i.Apply(i.passwordEdit()))
	require.NoError(t, i.tryLogins())

	i.append(texts{local.HBAName: "host all all 127.0.0.0/8 " + hba.SCRAM})
	require.ErrorContains(t, i.tryLogins(), "the rule for the clients")
	i.Ctl("restart")
	require.NoError(t, i.tryLogins())

	require.NoError(t, i.writeCopy(i.PassFile(), "n2:*:*:"+query.ReplicationRole+":a\n"))
	i.CIB.NodeNames = []string{"127.0.0.1", "n2"}
	require.NoError(t, i.tryLogins(), "no node needs a password for itself")
}

func TestRealAMemberWithoutAlterSystemGetsAWarning(t *testing.T) {
	i := newInstance(t)
	i.Layout.BinDir, i.Layout.Major = i.Root, alterSystemMajor
	require.NoError(t, os.WriteFile(i.Layout.Program("postgres"), []byte("#!/bin/sh\necho off\n"), 0o755))
	i.DB = pg.New(i.Layout.Config)
	for _, resource := range []string{"", i.Resource} {
		i.Checks, i.Primitive.Name = nil, resource
		require.NoError(t, i.checkAlterSystem(t.Context()))
		require.Len(t, i.Checks, 1)
		assert.Equal(t, resource == "", i.Refused())
	}
	assert.Contains(t, i.Checks[0].ToDo, "config unset")
}

func TestRealInitCountsTheSlotsInUse(t *testing.T) {
	i := newInstance(t)
	i.Ctl("start")
	i.SQL("postgres", "select pg_create_physical_replication_slot('s' || n) from generate_series(1, 3) n")
	assert.Equal(t, 3, i.lookedAt(InitOptions{}).receivers)
	i.Ctl("stop")
	assert.Equal(t, 3, i.lookedAt(InitOptions{}).receivers)
}

func TestRealAJoinGetsTheEnvironmentIfThatHasVariables(t *testing.T) {
	i := newInstance(t)
	i.append(texts{"environment": "# VARIABLE = value"})
	i.Ctl("start")
	i.askAs(&i.joinPlanner)
	assert.NotContains(t, i.source.config.files, i.Layout.EnvironmentFile())
	i.append(texts{"environment": "STORE = 'a'"})
	i.askAs(&i.joinPlanner)
	assert.Contains(t, i.source.config.files, i.Layout.EnvironmentFile())
	assert.False(t, i.Refused())
}

func TestRealInitRefusesWhatALaterStepWouldFailAt(t *testing.T) {
	for found, files := range map[string]texts{
		"":                {local.ConfigName: "wal_level = minimal\n"}, // init corrects that
		"from the agent":  {local.ConfigName: "recovery_target_name = 'a'\n"},
		"no_such_library": {local.ConfigName: "shared_preload_libraries = 'no_such_library'\n"},
		"has an error":    {"pg_hba.conf": "host all all nonsense\n"},
		"restore_command": {"recovery.signal": ""},
		"agent log in":    {"pg_hba.conf": "local all all md5\n"},
	} {
		i := newInstance(t)
		p := i.lookedAt(InitOptions{})
		if i.append(files); files["pg_hba.conf"] != "" {
			i.overwrite(texts{i.Layout.HBAFile: files["pg_hba.conf"]})
		}
		require.NoError(t, os.MkdirAll(i.Root+agentDir, 0o755))
		require.NoError(t, os.WriteFile(i.Root+agentDir+crm.AgentType, []byte("#!/bin/sh\n! grep -q ^recovery_target "+
			i.Layout.ConfigFile+" || { echo "+ocf.ReasonPrefix+"from the agent >&2; exit 2; }"), 0o755))
		p.CIB, _ = crm.CIBOfNewCluster(nil)
		p.created.Params, p.wanted = p.Layout.Parameters(), []conftext.Setting{{Name: "wal_level", Value: "replica"}}
		require.NoError(t, p.checkStart(t.Context()))
		assert.Equal(t, found != "", p.Refused(), p.Checks)
		assert.Contains(t, p.Checks.FirstError(), found)
	}
}

func TestRealFlagsWithoutEffectAreNamed(t *testing.T) {
	i := newInstance(t)
	p := &initPlanner{Planner: i.Planner, o: InitOptions{Sync: "prefer", Repair: "off", BinDir: "/other",
		VirtualIP: netip.MustParseAddr("192.0.2.10"), Checksums: true}}
	p.compareOptions(t.Context(), nil)
	assert.Len(t, p.Ignored, 6, "also --no-slots and --no-repair-in-place")
}
