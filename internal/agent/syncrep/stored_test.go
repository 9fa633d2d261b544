package syncrep_test

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/pacemaker"
	"pgsqlms/internal/agent/syncrep"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/resource/topology"
)

func TestAStoppedStandbyThatIsUnbrokenIsProbed(t *testing.T) {
	a, c, r := agenttest.MonitoredWith(t, "b", "serial=5 timeline=1 node=b revision=3 sync=b:1:b", map[string]string{
		"a stored-pgsqld": "stored=5.2 unbroken=yes agent=",
	})
	c.ClusterState = agenttest.ThreeNodes(func(s *crm.State) { stoppedOn(s, "a", "c"); s.Nodes[0].Standby = true })
	for _, probed := range [][]string{{"a"}, {"a"}, {"a", "a"}} {
		confirmed, err := a.List.EnoughHaveStored(t.Context(), r,
			election.Rule{Primary: "b", Need: 1, Of: []string{"a"}}, r.Sync[0])
		require.NoError(t, err)
		assert.False(t, confirmed)
		assert.Equal(t, probed, c.Probed)
		a.Remember(func(m *assembly.ActionState) {
			m.ListProbedAt = m.ListProbedAt.Add(-syncrep.ProbeInterval * 2 / 3)
		})
	}
}

// partition is a cluster whose CIB may not show the membership yet.
type partition struct {
	system.Cluster
	members []string
}

func (p partition) Members(context.Context) ([]string, error) { return p.members, nil }

func TestANodeThatWasJustLostMayHaveACurrentRecord(t *testing.T) {
	for mayChange, members := range map[bool][]string{true: {"a", "b", "c"}, false: {"b", "c"}} {
		a, c, r := agenttest.MonitoredWith(t, "b", "serial=5 timeline=1 node=b revision=3 sync=b:1:a,c", nil)
		c.ClusterState = agenttest.ThreeNodes(func(*crm.State) {})
		a.List.CRM = pacemaker.NewClient(partition{c, members}, &a.Req.Request)
		confirmed, err := a.List.EnoughHaveStored(t.Context(), r,
			election.Rule{Primary: "b", Need: 1, Of: []string{"a"}}, r.Sync[0])
		require.NoError(t, err)
		assert.Equal(t, mayChange, confirmed, members)
	}
}

// c is off, so only a can complete the majority.
func TestAPrimaryGoesOnAloneOnlyWhenHalfOfTheNodesKnow(t *testing.T) {
	for published, knows := range map[string]bool{
		"stored=5.2 majority=yes agent=": false, "stored=5.3 majority=yes agent=": true,
	} {
		a, c, r := agenttest.MonitoredWith(t, "b", "serial=5 timeline=1 node=b revision=3 sync=b:1:b majority=3",
			map[string]string{"a stored-pgsqld": published})
		c.ClusterState = agenttest.ThreeNodes(func(s *crm.State) {
			stoppedOn(s, "a")
			off(s, false, "c")
			s.Nodes[0].Standby = true
		})
		confirmed, err := a.List.EnoughHaveStored(t.Context(), r,
			election.Rule{Primary: "b", Need: 1, Of: []string{"a"}}, r.Sync[0])
		require.NoError(t, err)
		assert.Equal(t, knows, confirmed, published)
		assert.Equal(t, !knows, len(c.Probed) > 0, published)
	}
}

func TestTheCIBIsPreferredOnlyWhenALooserListIsStored(t *testing.T) {
	a, c, r := agenttest.MonitoredWith(t, "b", "serial=5 timeline=1 node=b revision=3 sync=b:1:b", map[string]string{
		"a stored-pgsqld": "stored=5.2 unbroken=yes agent=",
	})
	reached, err := a.List.ContinueProposed(t.Context(), r,
		election.Rule{Primary: "b", Need: 1, Of: []string{"a"}}, r.Sync[0])
	require.NoError(t, err)
	assert.Equal(t, syncrep.Proposed, reached)
	assert.Zero(t, c.Preferred)

	require.NoError(t, a.List.MakeDurable(t.Context(), r))
	assert.Equal(t, 1, c.Preferred)
	assert.Contains(t, c.Record, "revision=4", "Pacemaker saves the CIB when it changes")
}

func TestAnElectionThatWaitsOutranksTheCIBOfALostPrimary(t *testing.T) {
	streamed := map[string]string{"a " + attribute.KeepsList.Name + "-pgsqld": "yes"}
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
	for published, want := range map[string]wal.LSN{
		"stored=5.3 agent=": 0, "stored=5.3 unbroken=yes agent=": 0x100, "": 0x100,
	} {
		a, _, r := agenttest.MonitoredWith(t, "b", "serial=5 timeline=1 node=b revision=3 sync=b:1:b",
			map[string]string{"a stored-pgsqld": published})
		a.Remember(func(m *assembly.ActionState) { m.RuleInForceAt = 0x100 })
		assert.Equal(t, want,
			a.List.InForceSince(t.Context(), r, election.Rule{Primary: "b", Need: 1, Of: []string{"a"}}), published)
	}
}

func TestARemovedNodeDoesNotCountForTheMajority(t *testing.T) {
	for _, removed := range []bool{false, true} {
		a, c, r := agenttest.MonitoredWith(t, "b", "serial=5 timeline=1 node=b revision=3 sync=b:1:b",
			map[string]string{"a stored-pgsqld": "stored=5.2 majority=yes agent="})
		c.ClusterState = agenttest.ThreeNodes(func(s *crm.State) {
			stoppedOn(s, "a")
			off(s, false, "c")
			s.Nodes[0].Standby = true
		})
		nodes := topology.Topology{{Name: "a", OnlyVotes: removed}, {Name: "b"}, {Name: "c"}}
		a.Remember(func(m *assembly.ActionState) { m.Topology = nodes })
		confirmed, err := a.List.EnoughHaveStored(t.Context(), r,
			election.Rule{Primary: "b", Need: 1, Of: []string{"c"}}, r.Sync[0])
		require.NoError(t, err)
		assert.Equal(t, removed, confirmed)
	}
}

// Only Corosync runs on c. If that is so on a, too, those two could elect a primary without the record.
func TestAStoppedPacemakerNeedsNoCopyBesideAMajority(t *testing.T) {
	for _, majority := range []bool{true, false} {
		a, c, record := agenttest.MonitoredWith(t, "b", "serial=5 timeline=1 node=b revision=3 sync=b:1:b", nil)
		c.Behind, c.ClusterState = "c", agenttest.ThreeNodes(func(s *crm.State) {
			stoppedOn(s, "a", "c")
			s.Nodes[0].Pending, s.Nodes[2].Pending = !majority, true
		})
		assert.Equal(t, majority, a.Records.CheckAllCopies(t.Context(), record) == nil)
	}
}

// One node's copy of the CIB lacks the record, or cannot be read.
func TestOnlyANodeThatMayLackTheRecordIsAskedForItsCopy(t *testing.T) {
	const stored = "stored=5.3 agent=2"
	for name, c := range map[string]struct {
		stored      string
		left, asked bool
	}{
		"it stores the record":     {stored: stored},
		"it has an earlier record": {stored: "stored=5.2 agent=2", asked: true},
		"it publishes no record":   {asked: true},
		"its Pacemaker is stopped": {stored: stored, left: true, asked: true},
	} {
		a, cluster, record := agenttest.MonitoredWith(t, "b", "serial=5 timeline=1 node=b revision=3 sync=b:1:b",
			map[string]string{"c stored-pgsqld": c.stored})
		cluster.Behind, cluster.ClusterState = "c", agenttest.ThreeNodes(func(s *crm.State) {
			stoppedOn(s, "a", "c")
			s.Nodes[0].Pending, s.Nodes[2].Pending = c.left, c.left
		})
		assert.Equal(t, c.asked, a.Records.CheckAllCopies(t.Context(), record) != nil, name)
	}
}

func TestAPrimaryChecksItsOwnCopy(t *testing.T) {
	private := map[string]string{}
	for _, node := range []string{"a", "b", "c"} {
		private[node+" version-pgsqld"], private[node+" stored-pgsqld"] = "2", "stored=5.3 agent=2"
	}
	a, c, r := agenttest.MonitoredWith(t, "b", "serial=5 timeline=1 node=b revision=3 sync=b:1:b", private)
	c.Behind = "b" // for cibadmin --node
	require.NoError(t, a.Records.CheckAllCopies(t.Context(), r))
	c.Record = "serial=7 timeline=2 node=a revision=1 sync=a:1:c"
	assert.ErrorContains(t, a.Records.CheckAllCopies(t.Context(), r), "it has another one")
}

// atLSN500 is a primary on which commits wait for the present list from LSN 500 on.
type atLSN500 struct{ agenttest.FakeInstance }

type connAtLSN500 struct{ system.Conn }

func (connAtLSN500) Authorship(context.Context, string) (query.Authorship, error) {
	return query.Authorship{Agents: true}, nil
}

func (*atLSN500) Connect(context.Context) (system.Conn, error)        { return connAtLSN500{}, nil }
func (connAtLSN500) CommitsWaitFrom(context.Context) (wal.LSN, error) { return 500, nil }
func (connAtLSN500) Close()                                           {}

// The record has a and c. In the end c is stopped, the list has only a, and a has flushed up to LSN 600. If the list
// had c after the LSN 500 was noted, c alone may have confirmed later commits.
func TestAnOverwrittenListHasNotHeldAtAnyLSN(t *testing.T) {
	flushed := wal.LSN(600)
	wide := query.Status{SynchronousStandbyNames: `ANY 1 ("a", "c")`}
	narrow := query.Status{
		SynchronousStandbyNames: `ANY 1 ("a")`,
		Standbys: []query.Standby{{ApplicationName: "a", State: "streaming", Sent: &flushed,
			Flush: &flushed}},
	}
	type step func(*agenttest.Agent, election.Record)
	monitor := func(s query.Status) step {
		return func(a *agenttest.Agent, _ election.Record) { a.List.CheckOverwritten(s) }
	}
	notification := func(s query.Status) step {
		return func(a *agenttest.Agent, r election.Record) { require.NoError(t, a.List.KeepList(t.Context(), s, &r)) }
	}
	noteLSN := func(a *agenttest.Agent, _ election.Record) { a.Records.SetRuleInForceAt(500) }
	for name, tc := range map[string]struct {
		steps  []step
		keepsC bool
	}{
		"the list has not changed":     {[]step{monitor(narrow), noteLSN}, false},
		"no monitor has seen a change": {[]step{monitor(wide), noteLSN}, true},
		"a monitor has seen it":        {[]step{monitor(wide), noteLSN, monitor(narrow)}, true},
		"the change is undone":         {[]step{monitor(narrow), noteLSN, notification(wide), monitor(narrow)}, true},
		"the list was not managed yet": {[]step{noteLSN, monitor(narrow)}, true},
	} {
		a, c, record := agenttest.MonitoredWith(t, "b", "serial=1 timeline=2 node=b revision=1 sync=b:1:a,c", nil)
		a.DB = &atLSN500{}
		a.Assemble()
		a.Remember(func(m *assembly.ActionState) {
			m.Topology = topology.Topology{{Name: "a"}, {Name: "b"}, {Name: "c"}}
		})
		for _, take := range tc.steps {
			take(a, record)
		}
		c.ClusterState = agenttest.ThreeNodes(func(s *crm.State) { stoppedOn(s, "c") })
		notification(narrow)(a, record)
		kept, err := election.ParseRecord(c.Record)
		require.NoError(t, err)
		assert.Equal(t, tc.keepsC, slices.ContainsFunc(kept.Sync, func(r election.Rule) bool {
			return slices.Contains(r.Of, "c")
		}), name)
	}
}
