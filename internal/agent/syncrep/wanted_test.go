package syncrep_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/metadata"
)

func stoppedOn(s *crm.State, nodes ...string) {
	for _, node := range nodes {
		for i := range s.Instances {
			if s.Instances[i].Node == node {
				s.Instances[i].Node, s.Instances[i].Role = "", crm.RoleStopped
			}
		}
	}
}

func off(s *crm.State, unclean bool, nodes ...string) {
	stoppedOn(s, nodes...)
	for i := range s.Nodes {
		for _, node := range nodes {
			if s.Nodes[i].Name == node {
				s.Nodes[i].Online, s.Nodes[i].Unclean = false, unclean
			}
		}
	}
}

// banned returns constraints that ban PostgreSQL from nodes.
func banned(nodes ...string) (bans []crm.Ban) {
	for _, node := range nodes {
		bans = append(bans, crm.Ban{Resource: "pgsqld-clone", Node: node, Score: -crm.Infinity})
	}
	return bans
}

func standbys(at wal.LSN, names ...string) (all []query.Standby) {
	for _, name := range names {
		all = append(all, query.Standby{
			ApplicationName: name, State: "streaming", SyncState: "quorum", Sent: &at, Write: &at, Flush: &at,
		})
	}
	return all
}

// The wanted rule for each state of the cluster, and each value of sync.
func TestWhomCommitsWaitFor(t *testing.T) {
	both := election.Rule{Primary: "b", Need: 1, Of: []string{"a", "c"}}
	only := func(names ...string) election.Rule { return election.Rule{Primary: "b", Need: 1, Of: names} }
	alone := election.AloneRule("b")
	for name, c := range map[string]struct {
		change      func(*crm.State)
		streams     []string
		stopped     []string // by this transition
		have        election.Rule
		strict      election.Rule
		prefer      election.Rule
		unsupported bool
		quorum      string
	}{
		"all is well": {have: both, streams: []string{"a", "c"}, strict: both,
			prefer: both},
		"one is stopped": {have: both, streams: []string{"a"}, stopped: []string{"c"},
			change: func(s *crm.State) { stoppedOn(s, "c") }, strict: only("a"), prefer: only("a")},
		"one is stopped, perhaps for a moment": {have: both, streams: []string{"a"},
			change: func(s *crm.State) { stoppedOn(s, "c") }, strict: both, prefer: both},
		"one is fenced, and seems to stream": {have: both, streams: []string{"a", "c"},
			change: func(s *crm.State) { off(s, false, "c") }, strict: only("a"), prefer: only("a")},
		"one is lost, and not fenced yet": {have: both, streams: []string{"a"},
			change: func(s *crm.State) { off(s, true, "c") }, strict: both, prefer: both},
		"one is back": {have: only("a"), streams: []string{"a", "c"}, strict: both,
			prefer: both},
		"one is back, with PAF": {have: only("a"), streams: []string{"a", "c"},
			unsupported: true, strict: only("a"), prefer: only("a")},
		"both are stopped": {have: both, stopped: []string{"a", "c"},
			change: func(s *crm.State) { stoppedOn(s, "a", "c") }, strict: both, prefer: alone},
		"both are gone, and there is no quorum": {have: both, change: func(s *crm.State) {
			off(s, false, "a", "c")
			s.Quorum = false
		}, strict: both, prefer: both},
		"both are gone, and the quorum is one node's": {have: both,
			change: func(s *crm.State) { off(s, false, "a", "c") }, strict: both, prefer: both},
		"the same with wait_for_all": {have: both, quorum: crm.FlagWaitForAll,
			change: func(s *crm.State) { off(s, false, "a", "c") }, strict: both, prefer: alone},
		"both are stopped, without fencing": {have: both, stopped: []string{"a", "c"},
			change: func(s *crm.State) { stoppedOn(s, "a", "c"); s.Fencing = false }, strict: both, prefer: both},
		"the only standby is kept away, as by a rejoin": {have: only("a"), stopped: []string{"a"},
			change: func(s *crm.State) {
				stoppedOn(s, "a", "c")
				s.Bans = banned("a", "c")
			}, strict: only("a"), prefer: alone},
		"a node is there for the quorum only": {have: both, streams: []string{"a"}, stopped: []string{"c"},
			change: func(s *crm.State) {
				stoppedOn(s, "c")
				s.Bans = banned("c")
			}, strict: only("a"), prefer: only("a")},
		"one is stopped, one is lost": {have: both, stopped: []string{"a"},
			change: func(s *crm.State) { stoppedOn(s, "a"); off(s, true, "c") }, strict: only("c"), prefer: only("c")},
		"alone, and one comes back": {have: alone, change: func(s *crm.State) { stoppedOn(s, "c") },
			strict: both, prefer: alone},
		"alone, and one has caught up": {have: alone, streams: []string{"a"},
			change: func(s *crm.State) { stoppedOn(s, "c") }, strict: only("a"), prefer: only("a")},
	} {
		t.Run(name, func(t *testing.T) {
			// with an invalid value no primary becomes alone, and one that is alone waits for no absent standby
			unknown := c.strict
			if c.have.IsAlone() {
				unknown = c.prefer
			}
			for mode, want := range map[string]election.Rule{
				metadata.SyncStrict: c.strict, metadata.SyncPrefer: c.prefer, metadata.SyncUnknown: unknown,
			} {
				a, cluster := agenttest.New(map[string]string{
					"a keeps-list-pgsqld": "yes", "c keeps-list-pgsqld": "yes",
				})
				if c.unsupported {
					delete(cluster.Attributes, "c keeps-list-pgsqld")
				}
				if c.change == nil {
					c.change = func(*crm.State) {}
				}
				cluster.ClusterState, cluster.QuorumState.Flags = agenttest.ThreeNodes(c.change), []string{c.quorum}
				a.Conf.Sync = mode
				record := (*election.Record)(nil).Promoted("b", wal.History{Timeline: 1}, c.have)
				status := query.Status{Standbys: standbys(1000, c.streams...)}
				status.Current.LSN = 1000
				got, err := a.List.WantedRule(t.Context(), "b", status, &record, c.have, c.stopped)
				require.NoError(t, err)
				assert.True(t, got.Same(want), "%s: %v, expected %v", mode, got, want)
			}
		})
	}
}

// A standby that is stopped for a moment stays in the list; after a while a monitor leaves it out.
func TestAStoppedStandbyLeavesTheList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster := agenttest.New(map[string]string{"a keeps-list-pgsqld": "yes"})
		cluster.ClusterState = agenttest.ThreeNodes(func(s *crm.State) { stoppedOn(s, "c") })
		a.Conf.Sync = metadata.SyncStrict
		have := election.Rule{Primary: "b", Need: 1, Of: []string{"a", "c"}}
		checks := 0
		for ; have.WaitsFor("c"); checks++ {
			var err error
			have, err = a.List.WantedRule(t.Context(), "b", query.Status{Standbys: standbys(1, "a")}, nil, have, nil)
			require.NoError(t, err)
			require.Less(t, checks, 10)
			time.Sleep(time.Second)
		}
		assert.GreaterOrEqual(t, checks, 4)
	})
}

// If replication was asynchronous, PAF on a standby prevents no promotion.
func TestReplicationStaysAsynchronousUntilAllAgentsKnowTheParameter(t *testing.T) {
	a, cluster := agenttest.New(map[string]string{"a keeps-list-pgsqld": "yes"})
	cluster.ClusterState = agenttest.ThreeNodes(func(*crm.State) {})
	a.Req.Request, a.Conf.Sync, a.Conf.Host = agenttest.PromotedMonitor(), metadata.SyncStrict, t.TempDir()
	a.UseInstance()
	a.Remember(func(m *assembly.ActionState) { m.Nodes = []string{"a", "b", "c"} })
	status := query.Status{Current: wal.Position{Timeline: 1, LSN: 1000}, Standbys: standbys(1000, "a", "c")}
	a.Conf.SyncOutsiders = []string{"Barman"} // it has no agent, and PostgreSQL ignores the case of its name
	status.Standbys = append(status.Standbys, standbys(1000, "barman")...)
	record := func() *election.Record {
		// there is no server whose list could be changed
		_ = a.List.KeepRecord(t.Context(), "b", status, wal.History{Timeline: 1})
		r, err := election.ParseRecord(cluster.Record)
		require.NoError(t, err)
		return &r
	}
	assert.False(t, record().Synchronous())
	cluster.Attributes["c keeps-list-pgsqld"] = "yes"
	assert.True(t, record().Alone(), "from now on the list is the agent's")
}

// An invalid value of sync turns synchronous replication neither on nor off, and an election assumes the worst case.
func TestAWrongValueOfSyncChangesNothing(t *testing.T) {
	for _, setting := range []string{"", "ANY 2 (a, c)"} {
		a, cluster := agenttest.New(map[string]string{"a keeps-list-pgsqld": "yes", "c keeps-list-pgsqld": "yes"})
		cluster.ClusterState = agenttest.ThreeNodes(func(*crm.State) {})
		a.Req.Request, a.Conf.Host = agenttest.PromotedMonitor(), t.TempDir()
		a.UseInstance()
		a.Remember(func(m *assembly.ActionState) { m.Nodes = []string{"a", "b", "c"} })
		status := query.Status{
			Current: wal.Position{Timeline: 1, LSN: 1000}, Standbys: standbys(1000, "a", "c"),
			SynchronousStandbyNames: setting,
		}
		require.NoError(t, a.List.KeepRecord(t.Context(), "b", status, wal.History{Timeline: 1}))
		before := a.Records.Stored().Record.Sync

		a.Conf.Sync = metadata.SyncUnknown
		_ = a.List.KeepRecord(t.Context(), "b", status, wal.History{Timeline: 1}) // there is no server to ask
		assert.Equal(t, before, a.Records.Stored().Record.Sync, "a change of the list begins in the record")
		assert.Equal(t, setting != "", a.Records.KeepsList())
		setup, err := a.Voter.Setup(t.Context(), nil, nil)
		require.NoError(t, err)
		assert.Equal(t, election.Prefer, setup.SyncMode)
	}
}

// In a cluster of two, a node that was stopped and has seen no primary since needs the other's vote.
func TestWhoMayHaveMissedAPrimaryDoubtsTheRecord(t *testing.T) {
	record := (*election.Record)(nil).Promoted("a", wal.History{Timeline: 1}, election.Rule{Need: 1, Of: []string{"b"}})
	settled := func(a *agenttest.Agent) bool {
		return a.List.RecordForElection(t.Context(), "b", &record).SettledBy([]string{"b"})
	}
	a, cluster := agenttest.New(nil)
	cluster.Configuration.NodeNames = []string{"a", "b"}
	assert.True(t, settled(a), "without the parameter")
	a.Conf.Sync = metadata.SyncPrefer
	assert.False(t, settled(a))
	a.Req.Request = agenttest.PromotedMonitor()
	a.List.NoteContact()
	assert.True(t, settled(a))

	a.Req.Notify.Promoted = []string{"b"}
	a.Forget()
	assert.True(t, settled(a), "it was stopped where there was no other primary")
	a.Req.Notify.Promoted = []string{"a"}
	a.Forget()
	assert.False(t, settled(a), "and where there was one")
	cluster.Configuration.NodeNames = []string{"a", "b", "c"}
	assert.True(t, settled(a), "two of three have the record")
}
