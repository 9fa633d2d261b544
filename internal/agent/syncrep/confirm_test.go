package syncrep_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/syncrep"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/topology"
	"pgsqlms/internal/wal"
)

func TestAStoppedStandbyThatIsUnbrokenIsProbed(t *testing.T) {
	a, c, r := agenttest.MonitoredWith(t, "b", "serial=5 timeline=1 node=b revision=3 sync=b:1:b", map[string]string{"a stored-pgsqld": "stored=5.2 unbroken=yes agent="})
	c.ClusterState = agenttest.ThreeNodes(func(s *crm.State) { stoppedOn(s, "a", "c"); s.Nodes[0].Standby = true })
	for _, probed := range [][]string{{"a"}, {"a"}, {"a", "a"}} {
		confirmed, err := a.List.Confirmed(t.Context(), r, election.Rule{Primary: "b", Need: 1, Of: []string{"a"}}, r.Sync[0])
		require.NoError(t, err)
		assert.False(t, confirmed)
		assert.Equal(t, probed, c.Probed)
		a.Remember(func(m *assembly.ActionState) { m.ListProbedAt = m.ListProbedAt.Add(-syncrep.ProbeInterval * 2 / 3) })
	}
}

// c is off, so only a can complete the majority.
func TestAPrimaryGoesOnAloneOnlyWhenHalfOfTheNodesKnow(t *testing.T) {
	for published, knows := range map[string]bool{"stored=5.2 majority=yes agent=": false, "stored=5.3 majority=yes agent=": true} {
		a, c, r := agenttest.MonitoredWith(t, "b", "serial=5 timeline=1 node=b revision=3 sync=b:1:b majority=3", map[string]string{"a stored-pgsqld": published})
		c.ClusterState = agenttest.ThreeNodes(func(s *crm.State) { stoppedOn(s, "a"); off(s, false, "c"); s.Nodes[0].Standby = true })
		confirmed, err := a.List.Confirmed(t.Context(), r, election.Rule{Primary: "b", Need: 1, Of: []string{"a"}}, r.Sync[0])
		require.NoError(t, err)
		assert.Equal(t, knows, confirmed, published)
		assert.Equal(t, !knows, len(c.Probed) > 0, published)
	}
}

func TestTheCIBIsPreferredOnlyWhenALooserListIsConfirmed(t *testing.T) {
	a, c, r := agenttest.MonitoredWith(t, "b", "serial=5 timeline=1 node=b revision=3 sync=b:1:b", map[string]string{"a stored-pgsqld": "stored=5.2 unbroken=yes agent="})
	reached, err := a.List.ContinueProposed(t.Context(), r, election.Rule{Primary: "b", Need: 1, Of: []string{"a"}}, r.Sync[0])
	require.NoError(t, err)
	assert.Equal(t, syncrep.Proposed, reached)
	assert.Zero(t, c.Preferred)

	require.NoError(t, a.List.MakeDurable(t.Context(), r))
	assert.Equal(t, 1, c.Preferred)
	assert.Contains(t, c.Record, "revision=4", "Pacemaker saves the CIB when it changes")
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
		"it is a member":       {streamed, func(*crm.State) {}, 0},
		"after a cold start":   {nil, func(s *crm.State) { off(s, false, "b") }, 0},
	} {
		a, cluster, r := agenttest.MonitoredWith(t, "a", "serial=5 timeline=1 node=b revision=2 sync=b:1:a", c.private)
		cluster.ClusterState = agenttest.ThreeNodes(c.state)
		members, err := cluster.Members(t.Context())
		require.NoError(t, err)
		for range 2 {
			require.NoError(t, a.List.OutrankLostPrimary(t.Context(), "a", members, &r))
		}
		assert.Equal(t, c.raised, cluster.Preferred, name)
	}
}

func TestAPrimaryIsAloneInTheRecordUntilAStandbyIsUnbroken(t *testing.T) {
	for published, want := range map[string]wal.LSN{"stored=5.3 agent=": 0, "stored=5.3 unbroken=yes agent=": 0x100, "": 0x100} {
		a, _, r := agenttest.MonitoredWith(t, "b", "serial=5 timeline=1 node=b revision=3 sync=b:1:b", map[string]string{"a stored-pgsqld": published})
		a.Remember(func(m *assembly.ActionState) { m.RuleHeldAt = 0x100 })
		assert.Equal(t, want, a.List.HeldSince(t.Context(), r, election.Rule{Primary: "b", Need: 1, Of: []string{"a"}}), published)
	}
}

func TestARemovedNodeDoesNotCountForTheMajority(t *testing.T) {
	for _, removed := range []bool{false, true} {
		a, c, r := agenttest.MonitoredWith(t, "b", "serial=5 timeline=1 node=b revision=3 sync=b:1:b", map[string]string{"a stored-pgsqld": "stored=5.2 majority=yes agent="})
		c.ClusterState = agenttest.ThreeNodes(func(s *crm.State) { stoppedOn(s, "a"); off(s, false, "c"); s.Nodes[0].Standby = true })
		nodes := topology.Topology{{Name: "a", OnlyVotes: removed}, {Name: "b"}, {Name: "c"}}
		a.Remember(func(m *assembly.ActionState) { m.Topology = nodes })
		confirmed, err := a.List.Confirmed(t.Context(), r, election.Rule{Primary: "b", Need: 1, Of: []string{"c"}}, r.Sync[0])
		require.NoError(t, err)
		assert.Equal(t, removed, confirmed)
	}
}

// Only Corosync runs on c. If that is so on a, too, older agents there could elect a primary without the record.
func TestAStoppedPacemakerNeedsNoCopyBesideAMajority(t *testing.T) {
	for _, majority := range []bool{true, false} {
		a, c, _ := agenttest.MonitoredWith(t, "b", "serial=5 timeline=1 node=b revision=3 sync=b:1:b", nil)
		c.Behind, c.ClusterState = "c", agenttest.ThreeNodes(func(s *crm.State) {
			stoppedOn(s, "a", "c")
			s.Nodes[0].Pending, s.Nodes[2].Pending = !majority, true
		})
		assert.Equal(t, majority, a.Records.CheckAllCopies(t.Context(), c.Record) == nil)
	}
}

// unreachable is an instance that accepts no connection.
type unreachable struct{ agenttest.FakeInstance }

func (*unreachable) Connect(context.Context) (system.Conn, error) {
	return nil, errors.New("no server")
}

// The standby c is stopped, and an administrator takes it out of the list before the agent does. Commits that only c has confirmed may
// lie between the LSN and that change.
func TestAnOverwrittenListHasNotHeldAtAnyLSN(t *testing.T) {
	const wide, narrow = `ANY 1 ("a", "c")`, `ANY 1 ("a")`
	for name, tc := range map[string]struct {
		before, after []string // the settings that monitors see before and after the LSN is taken
		keepsC        bool
	}{
		"the agent's own list":         {before: []string{narrow}},
		"no monitor has seen it":       {before: []string{wide}, keepsC: true},
		"a monitor has seen it":        {before: []string{wide}, after: []string{narrow}, keepsC: true},
		"the list was not managed yet": {after: []string{narrow}, keepsC: true},
	} {
		a, c, record := agenttest.MonitoredWith(t, "b", "serial=1 timeline=2 node=b revision=1 sync=b:1:a,c", nil)
		c.ClusterState = agenttest.ThreeNodes(func(s *crm.State) { stoppedOn(s, "c") })
		a.DB = &unreachable{}
		a.Assemble()
		a.Remember(func(m *assembly.ActionState) { m.Topology = topology.Topology{{Name: "a"}, {Name: "b"}, {Name: "c"}} })
		monitor := func(settings []string) {
			for _, setting := range settings {
				a.List.CheckOverwritten(query.Status{SynchronousStandbyNames: setting})
			}
		}
		monitor(tc.before)
		a.Records.SetRuleHeldAt(500)
		monitor(tc.after)

		flushed := wal.LSN(600)
		status := query.Status{
			SynchronousStandbyNames: narrow,
			Standbys:                []query.Standby{{ApplicationName: "a", State: "streaming", Sent: &flushed, Flush: &flushed}},
		}
		_ = a.List.KeepList(t.Context(), status, &record) // a step after the record may need a server
		kept, err := election.ParseRecord(c.Record)
		require.NoError(t, err)
		assert.Equal(t, tc.keepsC, slices.ContainsFunc(kept.Sync, func(r election.Rule) bool { return slices.Contains(r.Of, "c") }), name)
	}
}
