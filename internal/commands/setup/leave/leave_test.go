package leave

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/network"
	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
)

// leaving returns a planner on n1, the primary.
func leaving(t *testing.T, constraints string) *planner {
	p := &planner{Builder: setuptest.NewBuilder(t)}
	var err error
	p.CIB, err = crm.ParseCIB(setuptest.CIBWith(constraints))
	require.NoError(t, err)
	p.Primitive, p.Cluster, p.DB = p.CIB.Resources[0], crm.New(p.Root, nil), pg.New(p.Layout.Config)
	p.State = crm.State{Nodes: []crm.Node{{Name: "n1", Online: true}, {Name: "n2", Online: true}},
		Instances: []crm.Instance{
			{Resource: "pgsqld", Node: "n1", Role: crm.RolePromoted, Managed: true},
			{Resource: "ip", Node: "n1", Role: crm.RoleStarted, Managed: true},
		}}
	setuptest.FakeTool(t, p.Root+"/cibadmin", setuptest.CIBWith(constraints))
	setuptest.Write(t, p.Layout.ConfigFile, "")
	return p
}

func TestOnlyThePrimaryOfAWholeClusterLeaves(t *testing.T) {
	same, stopped := func(*crm.State) {}, func(s *crm.State) { s.Instances = nil }
	for name, c := range map[string]struct {
		constraints string
		change      func(*crm.State)
		refused     bool
	}{
		"the primary":       {"", same, false},
		"a standby":         {"", func(s *crm.State) { s.Instances[0].Role = crm.RoleUnpromoted }, true},
		"being demoted":     {"", func(s *crm.State) { s.Instances[0].Pending = crm.Demoting }, true},
		"a node is offline": {"", func(s *crm.State) { s.Nodes[1].Online = false }, true},
		"unmanaged":         {"", func(s *crm.State) { s.Instances[1].Managed = false }, true},
		"another resource":  {`<rsc_order id="o" first="ip" then="other"/>`, same, true},
		"a resource set": {
			`<rsc_order id="o"><resource_set id="s"><resource_ref id="clone"/></resource_set></rsc_order>`, same, true,
		},
		"stopped by this node":    {crm.StopForLeave("clone", "n1").XML, stopped, false},
		"stopped by another node": {crm.StopForLeave("clone", "n2").XML, stopped, true},
		"only pinned":             {leaving(t, "").CIB.PinForLeave("clone", "n1").XML, stopped, true},
	} {
		p := leaving(t, c.constraints)
		c.change(&p.State)
		require.NoError(t, p.checkLeaving(t.Context()))
		assert.Equal(t, c.refused, p.Refused(), name)
	}
}

func TestLeaveGivesWayToAFailover(t *testing.T) {
	p := leaving(t, crm.StopForLeave("clone", "n1").XML)
	setuptest.FakeTool(t, p.Root+"/crm_mon", "<pacemaker-result/>")
	require.ErrorContains(t, p.confirmPrimary(t.Context()), "not the primary")
	assert.Regexp(t, "--delete.*pgsqlms-leave-clone-on-n1", setuptest.ContentOf(t, p.Root+"/cibadmin.calls"))
	missing, _ := p.notStopped(t.Context())
	assert.ErrorContains(t, missing, "no quorum")
	_, fatal := leaving(t, "").notStopped(t.Context())
	assert.ErrorIs(t, fatal, errBanRemoved)

	setuptest.FakeTool(t, p.Root+"/crm_mon",
		`<pacemaker-result><nodes><node name="n3" online="false"/></nodes></pacemaker-result>`)
	assert.ErrorContains(t, p.confirmPrimary(t.Context()), "n3 is not online")
}

func TestLeaveDeletesOnlyTheResourceOfAStoppedPrimary(t *testing.T) {
	require.ErrorContains(t, leaving(t, "").deleteResource(t.Context()), "was removed")

	p := leaving(t, crm.StopForLeave("clone", "n1").XML)
	assert.Contains(t, p.CIB.DeletionOf(p.Primitive).Args(),
		`/cib/configuration//*[@id="clone" or @id="ip" or @id="with" or @id="pgsqlms-leave-clone-on-n1" or `+
			`@id="record"]`)
	setuptest.Write(t, p.Layout.DataDir+"/standby.signal", "")
	require.ErrorContains(t, p.deleteResource(t.Context()), "standby")
}

func TestAStoppedClusterIsNotTakenForADestroyedOne(t *testing.T) {
	root := t.TempDir()
	m := local.Machine{Root: root, Cluster: crm.New(root, nil)}
	found, err := Plan(t.Context(), m, "")
	require.NoError(t, err)
	assert.False(t, found.Refused())
	assert.Empty(t, found.Steps)

	setuptest.Write(t, root+crm.CIBFile, setuptest.CIBWith(""))
	for _, name := range []string{"", "mistyped"} {
		found, err = Plan(t.Context(), m, name)
		require.NoError(t, err)
		assert.True(t, found.Refused(), name)
	}
	setuptest.Write(t, root+crm.CIBFile, "damaged")
	_, err = Plan(t.Context(), m, "")
	assert.Error(t, err)
}

func TestLeaveKeepsWhatClientsAndOthersNeed(t *testing.T) {
	p := leaving(t, "")
	block := func(b conftext.Block, lines ...string) string { return b.Text(lines) }
	const clients = "host all all 192.0.2.0/24 scram-sha-256"
	files := map[string][2]string{
		p.Layout.ConfigFile: {"wal_keep_size = 5\n" + block(conftext.Cluster, "listen_addresses = '*'",
			"wal_keep_size = 1GB"), "wal_keep_size = 5\nlisten_addresses = '*'\n"},
		p.Layout.HBAFile: {block(conftext.Cluster, "host replication pgsqlms_replicator samenet md5", "") +
			block(conftext.Clients, clients), "\n" + clients + "\n"},
		p.PassFile(): {block(conftext.Cluster, "*:5432:*:pgsqlms_replicator:a", "*:5433:*:pgsqlms_replicator:b"),
			block(conftext.Cluster, "*:5433:*:pgsqlms_replicator:b")},
	}
	for path, text := range files {
		setuptest.Write(t, path, text[0])
	}
	require.NoError(t, p.cleanUp(t.Context()))
	for _, s := range p.Steps {
		require.NoError(t, s.Do(t.Context(), nil))
	}
	for path, text := range files {
		assert.Equal(t, text[1], setuptest.ContentOf(t, path))
	}
}

func TestLeaveReleasesOnlyHoldsThatInitAloneNeeds(t *testing.T) {
	p := leaving(t, "")
	p.Layout.ConfigFile = p.Root + "/etc/postgresql/15/main/postgresql.conf"
	setuptest.FakeTool(t, p.Root+"/usr/bin/apt-mark", "pacemaker\nlinux-image")
	script := func(shared bool) (all string) {
		p.Steps = nil
		require.NoError(t, p.Host().Release(t.Context(), shared))
		for _, s := range p.Steps {
			all += s.ByHand + "\n"
		}
		return all
	}
	assert.Empty(t, script(false), "set up by hand")
	setuptest.Write(t, p.Root+"/etc/systemd/system/pacemaker.service.d/pgsqlms-pgsqld.conf", "")
	assert.Contains(t, script(false), "unhold pacemaker\n")
	assert.NotContains(t, script(true), "unhold")
}

func TestLeaveSaysHowToGoOnWithoutANodeOrAPrimary(t *testing.T) {
	p := leaving(t, "")
	p.State.Nodes[1].Online, p.State.Instances = false, nil
	require.NoError(t, p.checkLeaving(t.Context()))
	require.Len(t, p.Checks, 2)
	assert.Contains(t, p.Checks[0].ToDo, "pgsqlms remove")
	assert.Contains(t, p.Checks[1].ToDo, "#leave-without-a-primary")
}

func TestLeaveRaisesAdminEpochBetweenTheStopAndTheDeletion(t *testing.T) {
	p := leaving(t, crm.StopForLeave("clone", "n1").XML)
	require.NoError(t, p.takeFromPacemaker(t.Context()))
	require.Len(t, p.Steps, 3)
	require.NoError(t, p.Steps[1].Do(t.Context(), nil))
	assert.Contains(t, setuptest.ContentOf(t, p.Root+"/cibadmin.calls"), "admin_epoch++")
}

func TestLeaveKeepsAStoppedVirtualIPOfAnotherNetwork(t *testing.T) {
	p := leaving(t, "")
	require.NoError(t, p.Run(t.Context(), p.checkLeaving, p.findAddresses))
	assert.False(t, p.Refused())
	assert.Equal(t, []network.Assignment{{Address: netip.MustParsePrefix("203.0.113.9/32"), Interface: "eth7"}},
		p.note.Addresses)
}

func TestAnUnfinishedLeaveIsNotOverlooked(t *testing.T) {
	p := leaving(t, "")
	p.Resource = "second"
	setuptest.Write(t, p.noteFile().Path, "damaged")
	_, err := Plan(t.Context(), p.Machine, "")
	require.ErrorContains(t, err, "second.leave", "the remaining resource is not chosen")

	setuptest.FakeTool(t, p.Root+"/cibadmin", "<cib><configuration/></cib>")
	found, err := Plan(t.Context(), p.Machine, "second-clone")
	require.NoError(t, err)
	require.True(t, found.Refused())
	assert.Equal(t, "pgsqlms leave --resource second", found.Checks[0].ToDo)
}

func TestLeaveOnAStandbySuggestsRemove(t *testing.T) {
	p := leaving(t, "")
	p.State.Instances[0].Node = "n2"
	require.NoError(t, p.checkLeaving(t.Context()))
	assert.Contains(t, fmt.Sprint(p.Checks), "pgsqlms remove n1")
}
