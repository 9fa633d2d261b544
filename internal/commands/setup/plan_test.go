package setup

import (
	"cmp"
	"net/netip"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/hba"
	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/network"
	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/query"
)

// newPlanner returns a planner of n1, one of three nodes.
func newPlanner(t *testing.T) *Planner {
	p := &Planner{Builder: setuptest.NewBuilder(t), CIB: crm.CIB{NodeNames: []string{"n1", "n2", "n3"}}}
	p.login.user = query.ReplicationRole
	return p
}

func changes(have Values, n needs) Values {
	found := Values{}
	for _, s := range missingSettings(have, n) {
		found[s.Name] = s.Value
	}
	return found
}

func TestLogicalSlotsAreCopiedIfTheVersionAndWALLevelAllowIt(t *testing.T) {
	for _, c := range []struct {
		major   int
		level   string
		logical bool
		want    string
	}{{17, "logical", true, "on"}, {17, "logical", false, ""}, {17, "replica", true, ""}, {16, "logical", true, ""}} {
		have := defaultValues(c.major)
		have["wal_level"] = c.level
		found := changes(have, needs{logical: c.logical})
		assert.Equal(t, c.want, found["sync_replication_slots"], c)
		assert.Equal(t, c.want, found["hot_standby_feedback"], c)
	}
}

func TestOnlyMissingSettingsAreWritten(t *testing.T) {
	n := needs{nodes: 3, checksums: true}
	assert.Equal(t, Values{"wal_retrieve_retry_interval": "200ms", "wal_keep_size": "1GB"},
		changes(defaultValues(15), n))
	assert.Equal(t, Values{"wal_retrieve_retry_interval": "200ms", "wal_keep_segments": "64"},
		changes(defaultValues(12), n))

	tuned := defaultValues(15)
	tuned["listen_addresses"], tuned["wal_level"], tuned["wal_retrieve_retry_interval"] = "localhost, *",
		"logical", "1000"
	tuned["wal_keep_size"], tuned["max_slot_wal_keep_size"], tuned["log_destination"] = "64", "500", "syslog"
	n.logFile = "/var/log/postgresql/a.log"
	assert.Empty(t, changes(tuned, n))

	tuned["wal_level"], tuned["max_wal_senders"], n.checksums = "minimal", "0", false
	assert.Equal(t, Values{"wal_level": "replica", "max_wal_senders": "10", "wal_log_hints": "on"}, changes(tuned, n))
}

func TestTheLimitsLeaveRoomBesideTheReceiversInUse(t *testing.T) {
	for receivers, want := range map[int]string{4: "", 5: "16", 12: "18"} {
		found := changes(defaultValues(15), needs{nodes: 3, receivers: receivers})
		assert.Equal(t, []string{want, want}, []string{found["max_wal_senders"], found["max_replication_slots"]})
	}
}

func TestConninfoKeepsAddressAndEncryption(t *testing.T) {
	p := plannerIn(t, "10.0.0.3")
	earlier := conninfo.New(map[string]string{
		"host": "10.0.0.10", "application_name": "n2", "password": "x", "sslrootcert": "/a b", "gssencmode": "require",
	})
	assert.Equal(t, "host=10.0.0.10 port=5432 user=pgsqlms_replicator application_name=n1 keepalives_idle=10 "+
		"gssencmode=require sslrootcert='/a b'",
		p.conninfo(p.addressIn(t.Context(), earlier), earlier).Value)
	for _, hosts := range []string{"n2", "n1,n3", "10.0.0.2", "::ffff:10.0.0.3"} {
		earlier = conninfo.New(map[string]string{"host": hosts})
		for major, sessions := range map[int]string{13: "read-write", 14: "primary"} {
			p.Layout.Major = major
			assert.Regexp(t, "^host=n2,n3 .* target_session_attrs="+sessions,
				p.conninfo(p.addressIn(t.Context(), earlier), earlier).Value)
		}
	}
}

func TestALaterRunChangesOnlyTheNodesInConninfo(t *testing.T) {
	const rest = " port=5432 user=own application_name=n1 keepalives_idle=5 target_session_attrs=read-write " +
		"tcp_user_timeout=3000 require_auth=none sslmode=verify-full"
	block := func(conninfo string) string {
		return conftext.Cluster.Text([]string{"primary_conninfo = '" + conninfo + "'"})
	}
	for before, after := range map[string]string{
		block("host=n2" + rest):                                  block("host=n2,n3" + rest),
		block("host=203.0.113.9" + rest):                         block("host=n2,n3" + rest),
		block("sslmode=require  host=n2,n3 application_name=n1"): "",
		block("host=n2.example.com,n3.example.com" + rest):       "",
		"primary_conninfo = 'host=n2 sslmode=require'\n":         "",
	} {
		p := newPlanner(t)
		cib, err := crm.ParseCIB(setuptest.CIBWith(""))
		require.NoError(t, err)
		cib.NodeNames = p.CIB.NodeNames
		p.CIB, p.Primitive = cib, cib.Resources[0]
		setuptest.Write(t, p.Layout.ConfigFile, before)
		require.NoError(t, p.Apply(p.hostsEdit()))
		assert.Equal(t, cmp.Or(after, before), setuptest.ContentOf(t, p.Layout.ConfigFile))
	}
}

func TestANewPasswordKeepsTheHostsOfItsLines(t *testing.T) {
	p := newPlanner(t)
	lines := func(password string) string {
		return conftext.Cluster.Text([]string{
			"n2:5432:*:pgsqlms_replicator:" + password, "n3:5432:replication:pgsqlms_replicator:" + password,
			"*:5433:*:pgsqlms_replicator:x",
		})
	}
	setuptest.Write(t, p.PassFile(), lines("old"))
	p.chooseLogin("", true)
	assert.Equal(t, "old", p.login.password)
	p.chooseLogin("new", true)
	require.NoError(t, p.Apply(p.passwordEdit()))
	assert.Equal(t, lines("new"), setuptest.ContentOf(t, p.PassFile()))

	p.login.user = "of the primary\n*"
	assert.False(t, p.AddEdit(p.passwordEdit()))
	assert.True(t, p.Refused())
}

func TestALaterRunLeavesTheRoleAsItIs(t *testing.T) {
	p := &initPlanner{Planner: *newPlanner(t)}
	assert.Len(t, p.missingOfRole(query.RoleState{}), 1)
	assert.Empty(t, p.missingOfRole(query.RoleState{Exists: true, MayRewind: true}))
	assert.Len(t, p.missingOfRole(query.RoleState{Exists: true}), 1, "a repair needs the rights")
	p.Primitive.Params = map[string]string{"repair": "off"}
	assert.Empty(t, p.missingOfRole(query.RoleState{Exists: true}))
	p.o.Password = "given"
	steps := p.missingOfRole(query.RoleState{Exists: true})
	require.Len(t, steps, 1)
	assert.NotContains(t, steps[0].byHand, "GRANT")
}

func TestAVirtualIPMustBeFreeAndNear(t *testing.T) {
	n := network.Addresses{
		Own: []netip.Prefix{netip.MustParsePrefix("192.0.2.1/24")},
		Of:  map[string][]netip.Addr{"n2": {netip.MustParseAddr("192.0.2.2")}},
	}
	for address, problem := range map[string]string{
		"198.51.100.1": "none of this node's networks", "192.0.2.1": "of a node", "192.0.2.2": "of a node",
		"192.0.2.0": "first or last", "192.0.2.255": "first or last",
	} {
		_, err := n.Place(netip.MustParseAddr(address))
		assert.ErrorContains(t, err, problem, address)
	}
	placed, err := n.Place(netip.MustParseAddr("192.0.2.10"))
	require.NoError(t, err)
	assert.Equal(t, "192.0.2.10/24", placed.String())

	assert.Equal(t, []string{"samenet"}, n.NodeAddresses())
	n.Of["n3"] = []netip.Addr{netip.MustParseAddr("2001:db8::3")}
	assert.Equal(t, []string{"192.0.2.2/32", "2001:db8::3/128"}, n.NodeAddresses())
}

func TestThePasswordIsStoredAndNeverShown(t *testing.T) {
	p := newPlanner(t)
	setuptest.Write(t, p.Root+crm.CorosyncKey, "0123456789abcdef")
	setuptest.Write(t, p.PassFile(), "own:*:*:me:mine\n")
	p.chooseLogin("", true)
	derived := p.login.password
	require.Len(t, derived, 64)

	p.chooseLogin(`a:b\c`, true)
	e := p.passwordEdit()
	require.NoError(t, p.Apply(e))
	assert.NotContains(t, e.Shown+e.Text, "a:b")
	text, err := p.Read(e)
	require.NoError(t, err)
	assert.Equal(t, "# BEGIN pgsqlms\n*:5432:*:pgsqlms_replicator:a\\:b\\\\c\n# END pgsqlms\nown:*:*:me:mine\n", text)

	p.chooseLogin("", true)
	assert.Equal(t, `a:b\c`, p.login.password)
	p.chooseLogin("", false)
	assert.Equal(t, derived, p.login.password)
	setuptest.Write(t, p.Root+crm.CorosyncKey, "0123456789abcdeX")
	p.chooseLogin("", false)
	assert.NotEqual(t, derived, p.login.password)

	assert.False(t, p.Refused())
	setuptest.Write(t, p.Root+crm.CorosyncKey, "")
	p.chooseLogin("", false)
	assert.True(t, p.Refused(), "everybody could derive a password from an empty key")
}

func TestAnEditKeepsLinkAndMode(t *testing.T) {
	p := newPlanner(t)
	target := p.Root + "/elsewhere/pg_hba.conf"
	setuptest.Write(t, target, "local all all peer\n")
	p.Layout.HBAFile = p.Root + "/link"
	require.NoError(t, os.Symlink(target, p.Layout.HBAFile))
	e := p.hba().AccessEdits(p.hba().Current(), nil)[0]
	require.True(t, p.AddEdit(e))
	require.NoError(t, p.Steps[0].Do(t.Context(), nil))
	assert.False(t, p.AddEdit(e))
	info, err := os.Lstat(target)
	require.NoError(t, err)
	assert.EqualValues(t, 0o640, info.Mode())
	assert.Greater(t, info.Size(), int64(100))

	setuptest.Write(t, target, "# BEGIN pgsqlms\nlocal all all peer\n")
	assert.False(t, p.AddEdit(e))
	assert.True(t, p.Refused())
}

func TestTheNewestPackagesAndTheirLayout(t *testing.T) {
	p := &initPlanner{Planner: *newPlanner(t)}
	for _, dir := range []string{"/usr/bin", "/usr/pgsql-9/bin", "/usr/lib/postgresql/15/bin", "/usr/pgsql-17/bin"} {
		setuptest.Write(t, p.Root+dir+"/initdb", "")
	}
	user := p.Layout.User
	p.ChooseInstance(t.Context(), user, "", "")
	assert.Equal(t, local.PlainLayout(user, p.Root+"/usr/pgsql-17/bin", p.Root+"/var/lib/pgsql/17/data"), p.Layout)

	setuptest.Write(t, p.Root+"/srv/pg/PG_VERSION", "15\n")
	p.ChooseInstance(t.Context(), user, p.Root+"/srv/pg", "")
	assert.Equal(t, local.PlainLayout(user, p.Root+"/usr/lib/postgresql/15/bin", p.Root+"/srv/pg"), p.Layout)

	setuptest.Write(t, p.Root+"/etc/postgresql/15/shop/postgresql.conf", "")
	p.ChooseInstance(t.Context(), user, "", "")
	assert.Equal(t, p.Root+"/var/lib/postgresql/15/shop", p.Layout.DataDir)
	assert.Equal(t, []string{"postgresql@15-shop.service"}, p.BootUnits(t.Context(), p.Layout))

	assert.False(t, p.Refused())
	setuptest.Write(t, p.Root+"/var/lib/pgsql/17/data/PG_VERSION", "17\n")
	p.ChooseInstance(t.Context(), user, "", "")
	assert.True(t, p.Refused(), "two instances")
}

func TestSUSEHasOneInstanceForAllVersions(t *testing.T) {
	p := &initPlanner{Planner: *newPlanner(t)}
	for _, path := range []string{
		"/usr/bin/initdb", "/usr/lib/postgresql15/bin/initdb", "/usr/lib/postgresql17/bin/initdb",
		"/usr/share/postgresql/postgresql-script", "/usr/bin/zypper",
	} {
		setuptest.Write(t, p.Root+path, "")
	}
	user := p.Layout.User
	p.ChooseInstance(t.Context(), user, "", "")
	assert.Equal(t, local.PlainLayout(user, p.Root+"/usr/lib/postgresql17/bin", user.Home+"/data"), p.Layout)

	setuptest.Write(t, p.Root+"/etc/sysconfig/postgresql",
		"#POSTGRES_DATADIR=/no\nPOSTGRES_DATADIR=\"~postgres/own\"\n")
	setuptest.Write(t, user.Home+"/own/PG_VERSION", "15\n")
	p.ChooseInstance(t.Context(), user, "", "")
	assert.Equal(t, local.PlainLayout(user, p.Root+"/usr/lib/postgresql15/bin", user.Home+"/own"), p.Layout)
	assert.Equal(t, []string{"postgresql.service"}, p.BootUnits(t.Context(), p.Layout))

	p.Host().AdviseHolds()
	require.Len(t, p.Next, 1)
	assert.Contains(t, p.Next[0], "zypper addlock")
}

func TestNewPasswordsSuitTheRulesForTheClients(t *testing.T) {
	have := defaultValues(13)
	have[encryptionSetting] = "md5"
	assert.Equal(t, hba.SCRAM, changes(have, needs{scram: true})[encryptionSetting])
	assert.NotContains(t, changes(have, needs{}), encryptionSetting)
}

func TestANewDataDirectoryKeepsTheOtherStartOptions(t *testing.T) {
	for options, want := range map[string]string{
		"": "", "-c 'config_file=/a b'": "", "-N 5 --config-file=/a -i": "-N 5 -i",
		"-cconfig_file=/a -c 'x=1 2'": "-c 'x=1 2'",
	} {
		got, err := WithoutConfigFile(options)
		require.NoError(t, err)
		assert.Equal(t, want, got)
	}
}
