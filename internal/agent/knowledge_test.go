package agent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/syncrep"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
	"pgsqlms/metadata"
)

// monitoredWith is a recurring monitor on a node that has stored a record, which the CIB has, too.
func monitoredWith(t *testing.T, node, record string, private map[string]string) (*agent, *fakeCluster, election.Record) {
	t.Helper()
	r, err := election.ParseRecord(record)
	require.NoError(t, err)
	a, c := newTestAgent(private)
	a.req.KnownNode, a.conf.Sync = node, metadata.SyncPrefer
	a.req.Request = ocf.ParseRequest([]string{"monitor"}, []string{
		"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=" + node, "OCF_RESKEY_CRM_meta_interval=2000",
	}, time.Now())
	a.disk = &fakeDisk{stored: election.Stored{}.Seeing(r)}
	a.wire()
	c.state, c.property = threeNodes(func(*crm.State) {}), record
	return a, c, r
}

func TestAStandbyThatDoesNotStreamConfirmsARecord(t *testing.T) {
	a, c, _ := monitoredWith(t, "a", "serial=5 timeline=1 node=b revision=2 sync=b:1:a", map[string]string{"a stored-pgsqld": "stored=5.2 unbroken=yes agent="})
	a.host = justSavedCIB{a.host}
	a.wire()
	c.property = "serial=5 timeline=1 node=b revision=3 sync=b:1:a,c"
	a.standby.FollowRecord(t.Context(), pg.Status{InRecovery: true})
	assert.Equal(t, "stored=5.3 unbroken=yes agent=", c.private["a stored-pgsqld"])
}

func TestAStoppedStandbyThatIsUnbrokenIsProbed(t *testing.T) {
	a, c, r := monitoredWith(t, "b", "serial=5 timeline=1 node=b revision=3 sync=b:1:b", map[string]string{"a stored-pgsqld": "stored=5.2 unbroken=yes agent="})
	c.state = threeNodes(func(s *crm.State) { stoppedOn(s, "a", "c"); s.Nodes[0].Standby = true })
	for _, probed := range [][]string{nil, {"a"}} {
		confirmed, err := a.list.Confirmed(t.Context(), r, election.Rule{Primary: "b", Need: 1, Of: []string{"a"}}, r.Sync[0])
		require.NoError(t, err)
		assert.False(t, confirmed)
		assert.Equal(t, probed, c.probed)
		a.remember(func(m *actionState) { m.ListAwaited = m.ListAwaited.Add(-timing.UntoldWait) })
	}
}

func TestPacemakerVouchesForAPrimaryWhoseAgentWasRolledBack(t *testing.T) {
	for told, want := range map[string]bool{"stored=5.1 unbroken=yes agent=2.0": true, "": false} {
		a, c, r := monitoredWith(t, "a", "serial=5 timeline=1 node=b revision=1 sync=b:1:a,c",
			map[string]string{"b stored-pgsqld": told, "b " + crm.VersionAttribute("pgsqld"): "1.0"})
		c.promoted = []string{"b"}
		vouched, err := a.records.PrimaryVouches(t.Context(), &r, 1)
		require.NoError(t, err)
		assert.Equal(t, want, vouched, told)
	}
}

func TestTheCIBIsPreferredOnlyWhenALooserListIsConfirmed(t *testing.T) {
	a, c, r := monitoredWith(t, "b", "serial=5 timeline=1 node=b revision=3 sync=b:1:b", map[string]string{"a stored-pgsqld": "stored=5.2 unbroken=yes agent="})
	require.NoError(t, a.list.MoveList(t.Context(), r, election.Rule{Primary: "b", Need: 1, Of: []string{"a"}}, r.Sync[0]))
	assert.Zero(t, c.preferred)

	require.NoError(t, a.list.MakeLasting(t.Context(), r))
	assert.Equal(t, 1, c.preferred)
	assert.Contains(t, c.property, "revision=4", "Pacemaker saves the CIB when it changes")
}

func TestAnElectionThatWaitsOutranksTheCIBOfALostPrimary(t *testing.T) {
	streamed := map[string]string{"a " + syncrep.AttrKeepsList + "-pgsqld": "yes"}
	for name, c := range map[string]struct {
		private map[string]string
		state   func(*crm.State)
		raised  int
	}{
		"it is fenced":         {streamed, func(s *crm.State) { off(s, false, "b") }, 1},
		"it is not fenced yet": {streamed, func(s *crm.State) { off(s, true, "b") }, 0},
		"after a cold start":   {nil, func(s *crm.State) { off(s, false, "b") }, 0},
	} {
		a, cluster, r := monitoredWith(t, "a", "serial=5 timeline=1 node=b revision=2 sync=b:1:a", c.private)
		cluster.state = threeNodes(c.state)
		for range 2 {
			require.NoError(t, a.list.OutrankLostPrimary(t.Context(), election.Vacancy{Members: []string{"a", "c"}, Votes: []election.Vote{{Node: "a"}}, Record: &r}))
		}
		assert.Equal(t, c.raised, cluster.preferred, name)
	}
}

func TestAPrimaryIsAloneInTheRecordUntilAStandbyIsUnbroken(t *testing.T) {
	for told, want := range map[string]wal.LSN{"stored=5.3 agent=": 0, "stored=5.3 unbroken=yes agent=": 0x100, "": 0x100} {
		a, _, r := monitoredWith(t, "b", "serial=5 timeline=1 node=b revision=3 sync=b:1:b", map[string]string{"a stored-pgsqld": told})
		a.remember(func(m *actionState) { m.RuleHeldAt = 0x100 })
		assert.Equal(t, want, a.list.HeldSince(t.Context(), r, election.Rule{Primary: "b", Need: 1, Of: []string{"a"}}), told)
	}
}

type justSavedCIB struct{ system.Host }

func (justSavedCIB) CIBSaved() (time.Time, error) { return time.Now(), nil }
