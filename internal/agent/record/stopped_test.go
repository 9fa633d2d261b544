package record_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

const countedRecord = "serial=5 timeline=1 node=a revision=2 sync=a:1:b,c majority=3"

// counting returns the agent of b, a standby that counts for the majority.
func counting(t *testing.T) (*agenttest.Agent, *agenttest.FakeCluster) {
	a, cluster, r := agenttest.MonitoredWith(t, "b", countedRecord, map[string]string{})
	_, err := a.Records.Store(t.Context(), func(s election.Stored) election.Stored {
		return s.AfterSeeing(r).Vouched()
	})
	require.NoError(t, err)
	return a, cluster
}

func TestWhenAStopTakesANodeOutOfTheMajority(t *testing.T) {
	standbyMode := func(s *crm.State) { s.Nodes[1].Standby = true }
	failed := func(s *crm.State) {
		s.Failures = []crm.Failure{{Operation: "pgsqld_start_0", Task: "start", Node: "b"}}
	}
	for name, c := range map[string]struct {
		state    func(*crm.State)
		standbys string
		counts   bool
	}{
		"the quorum is lost":                     {func(s *crm.State) { failed(s); s.Quorum = false }, "b", true},
		"the node shuts down":                    {func(s *crm.State) { s.Nodes[1].Shutdown = true }, "b", true},
		"standby mode":                           {standbyMode, "b c", true},
		"standby mode of the last standby":       {standbyMode, "b", false},
		"standby mode after a failure":           {func(s *crm.State) { failed(s); standbyMode(s) }, "b c", false},
		"the quorum is back without the primary": {func(s *crm.State) { s.Nodes[0].Online = false }, "b", true},
		"the primary is about to be fenced":      {func(s *crm.State) { s.Nodes[0].Unclean = true }, "b", true},
		"the primary has rebooted":               {func(s *crm.State) { s.Nodes[0].Pending = true }, "b", true},
		"a ban":                                  {func(*crm.State) {}, "b c", false},
	} {
		a, cluster := counting(t)
		cluster.ClusterState = agenttest.ThreeNodes(c.state)
		agenttest.NextAction(a, "stop", "master_uname=a", "slave_uname="+c.standbys, "stop_uname=b")
		a.Records.ReleaseIfNeeded(t.Context())
		a.Records.MarkOutdated(t.Context())
		assert.Equal(t, c.counts, a.Records.Stored().InMajority, name)
		known, err := a.Records.Published(t.Context())
		require.NoError(t, err)
		require.Contains(t, known, "b", name)
		assert.Equal(t, c.counts, known["b"].InMajority, name)
	}
}

// After a power loss during that promotion, the election would otherwise wait for the fenced primary.
func TestAFailedCandidateCountsOnWhileThePrimaryIsFenced(t *testing.T) {
	for candidate, counts := range map[string]bool{"b": true, "c": false} {
		a, cluster := counting(t)
		cluster.ClusterState = agenttest.ThreeNodes(func(s *crm.State) {
			s.Failures = []crm.Failure{{Operation: "pgsqld_monitor_2000", Task: "monitor", Node: "b"}}
		})
		agenttest.NextAction(a, "stop", "master_uname=a", "demote_uname=a", "stop_uname=a b", "start_uname=b",
			"promote_uname="+candidate)
		a.Records.ReleaseIfNeeded(t.Context())
		assert.Equal(t, counts, a.Records.Stored().InMajority, candidate)
	}
}

// Otherwise its shutdown LSN would not count, since the stopped candidate may have begun the same term.
func TestAHandoverPrefersTheCandidatesThatAreLeft(t *testing.T) {
	a, _ := counting(t)
	require.NoError(t, a.Records.ConsentTo(t.Context(), []string{"a", "c"}))
	require.NoError(t, a.Records.ConsentTo(t.Context(), []string{"c"}))
	assert.True(t, election.StoredSummary{VotedFor: a.Records.Stored().VotedFor}.AllowsHigherTerm("b", "c", nil))
}

func TestAProbeOfAStoppedInstanceStoresTheRecord(t *testing.T) {
	a, cluster := counting(t)
	cluster.Record = "serial=5 timeline=1 node=a revision=3 sync=a:1:a majority=3"
	a.Records.FollowWhileStopped(t.Context())
	known, err := a.Records.Published(t.Context())
	require.NoError(t, err)
	assert.Equal(t, "stored=5.3 majority=yes", known["b"].String())
	assert.True(t, a.Records.Stored().Record.Alone())
}
