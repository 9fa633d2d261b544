package ballot_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/runner"
)

// waitsForC returns node b, whose election waits for c. Node c is in standby mode, and a, the primary, is lost.
func waitsForC(
	t *testing.T,
) (cluster *agenttest.FakeCluster, a *agenttest.Agent, nominee func(others ...string) string) {
	t.Helper()
	a, cluster = agenttest.New(map[string]string{})
	a.Remember(func(m *assembly.ActionState) { m.NotStreaming = true })
	cluster.ClusterState = crm.State{
		Quorum:    true,
		Nodes:     []crm.Node{{Name: "a"}, {Name: "b", Online: true}, {Name: "c", Online: true, Standby: true}},
		Instances: []crm.Instance{{Resource: "pgsqld", Clone: "pgsqld-clone", Node: "b", Role: crm.RoleUnpromoted}},
	}
	record, err := election.ParseRecord("serial=7 timeline=1 node=a sync=a:1:b,c")
	require.NoError(t, err)
	me := election.Vote{Node: "b", Position: wal.Position{Timeline: 1, LSN: 0x2000}, History: record.History, Serial: 7}
	v := election.Vacancy{
		Members: []string{"b", "c"}, Votes: []election.Vote{me}, Record: &record, Guard: true, WaitForLastPrimary: true,
	}
	return cluster, a, func(others ...string) string {
		v := v
		for _, node := range others { // with the same WAL
			other := me
			other.Node = node
			v.Votes = append(slices.Clone(v.Votes), other)
		}
		n, err := a.Ballots.NominateWithOfflineVotes(t.Context(), v, election.Nominate(v))
		require.NoError(t, err)
		return n.Node
	}
}

// The primary a went into standby mode, and c is lost. Only the WAL of a can settle the election.
func TestAStoppedPrimaryIsAskedForItsLSN(t *testing.T) {
	cluster, a, _ := waitsForC(t)
	cluster.ClusterState.Nodes = []crm.Node{{Name: "a", Online: true, Standby: true}, {Name: "b", Online: true}}
	v := election.Vacancy{Members: []string{"a", "b"}, Votes: []election.Vote{{Node: "b"}}}
	waits := election.Outcome{Leader: "b", Awaits: []election.Wait{{Primary: "a", Of: []string{"c"}, Short: 1}}}
	_, err := a.Ballots.NominateWithOfflineVotes(t.Context(), v, election.Nomination{Outcome: waits})
	require.NoError(t, err)
	require.Equal(t, []string{"a"}, cluster.Probed)
}

func TestOnlyANodeStoppedOnPurposeIsAskedForItsLSN(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(*crm.State)
		requested bool
	}{
		"standby mode": {func(*crm.State) {}, true},
		"a ban": {func(s *crm.State) {
			s.Nodes[2].Standby, s.Bans = false, []crm.Ban{{Node: "c", Resource: "pgsqld-clone", Score: -crm.Infinity}}
		}, true},
		"kept down after a crash": {func(s *crm.State) {
			s.Nodes[2].Standby, s.Bans = false,
				[]crm.Ban{{ID: crm.CrashedID("pgsqld-clone", "c"), Node: "c", Resource: "pgsqld-clone",
					Score: -crm.Infinity}}
		}, false},
		"about to start": {func(s *crm.State) { s.Nodes[2].Standby = false }, false},
		"left alone":     {func(s *crm.State) { s.Nodes[2].Maintenance = true }, false},
		"failed": {func(s *crm.State) {
			s.Failures = []crm.Failure{{Operation: "pgsqld_start_0", Task: "start", Node: "c"}}
		}, false},
		"not stopped yet":           {func(s *crm.State) { s.Instances[0].Node = "c" }, false},
		"the primary is not fenced": {func(s *crm.State) { s.Nodes[0].Unclean = true }, false},
		"there is a primary":        {func(s *crm.State) { s.Instances[0].Role = crm.RolePromoted }, false},
		"no quorum":                 {func(s *crm.State) { s.Quorum = false }, false},
	} {
		cluster, _, nominee := waitsForC(t)
		c.change(&cluster.ClusterState)
		require.Empty(t, nominee(), name)
		require.Equal(t, c.requested, len(cluster.Probed) == 1, name)
	}
}

// The answer of the awaited node may leave a doubt that only another stopped node can settle.
func TestAllStoppedNodesAreAskedIfOneIsAwaited(t *testing.T) {
	for cStopped, want := range map[bool]int{true: 2, false: 0} {
		cluster, a, _ := waitsForC(t)
		cluster.ClusterState.Nodes[2].Standby = cStopped
		cluster.ClusterState.Nodes = append(cluster.ClusterState.Nodes, crm.Node{
			Name: "d", Online: true, Standby: true,
		})
		v := election.Vacancy{Members: []string{"b", "c", "d"}, Votes: []election.Vote{{Node: "b"}}}
		waits := election.Outcome{Leader: "b", Awaits: []election.Wait{{Of: []string{"c"}, Short: 1}}}
		_, err := a.Ballots.NominateWithOfflineVotes(t.Context(), v, election.Nomination{Outcome: waits})
		require.NoError(t, err)
		require.Len(t, cluster.Probed, want)
	}
}

func TestOnlyAnAnswerToTheCurrentLSNRequestCounts(t *testing.T) {
	cluster, a, nominee := waitsForC(t)
	require.Empty(t, nominee())
	request := cluster.Attributes["c summons-pgsqld"]
	answer := func(ballot, to string) string {
		cluster.Attributes["c witness-pgsqld"] = ballot + " witness=yes summons=" + to
		return nominee()
	}
	const less = "serial=7 timeline=1 lsn=0/1000"
	require.Empty(t, answer(less, "b@1"), "it may have run since")
	require.Empty(t, answer("serial=6 timeline=1 lsn=0/1000", request), "there was a primary since")
	require.Empty(t, answer("serial=7 timeline=1 lsn=0/3000", request), "it alone may hold commits")
	require.Equal(t, "b", answer(less, request))
	require.Len(t, cluster.Probed, 1)
	running, err := a.Ballots.OfflineVotes(t.Context(), "b", []string{"c"})
	require.NoError(t, err)
	require.Empty(t, running, "it runs by now")

	a.Standby.ClearTrouble(t.Context()) // b streams again
	require.Empty(t, a.Ballots.LSNRequest("b"))
	a.Remember(func(m *assembly.ActionState) { m.LSNRequestedAt = time.Now().Add(-ballot.LSNRequestValidity) })
	require.Empty(t, nominee())
	require.Len(t, cluster.Probed, 2)
}

func TestOnlyOneOfTwoEqualNodesRequestsLSNs(t *testing.T) {
	cluster, _, nominee := waitsForC(t)
	require.Empty(t, nominee("aa"))
	require.Empty(t, cluster.Probed)
	require.Empty(t, nominee("d"))
	require.Len(t, cluster.Probed, 1)
}

// The other nodes take the record's node for the leader if it has as much WAL as they have, so none of them would ask.
func TestTheRecordsNodeRequestsLSNsInATie(t *testing.T) {
	cluster, a, _ := waitsForC(t)
	v := election.Vacancy{
		Members: []string{"a", "b", "c"}, Votes: []election.Vote{{Node: "b"}, {Node: "a"}},
		Record: &election.Record{Node: "b"},
	}
	waits := election.Outcome{Leader: "b", Awaits: []election.Wait{{Of: []string{"c"}, Short: 1}}}
	_, err := a.Ballots.NominateWithOfflineVotes(t.Context(), v, election.Nomination{Outcome: waits})
	require.NoError(t, err)
	require.Len(t, cluster.Probed, 1)
}

func TestARequestThatAnotherNodeHasDisplacedIsRepeated(t *testing.T) {
	for to, probes := range map[string]int{
		"d@1": 2,
		"b@1": 1, // its own earlier one: the answer is on its way
		"e@1": 1, // a node whose vote is not seen may not see this one's either, and would ask again, too
	} {
		cluster, _, nominee := waitsForC(t)
		require.Empty(t, nominee("d"))
		request := cluster.Attributes["c summons-pgsqld"]
		cluster.Attributes["c witness-pgsqld"] = "serial=7 timeline=1 lsn=0/1000 witness=yes summons=" + to
		for range 2 { // c does not answer, and is asked only once more
			require.Empty(t, nominee("d"), to)
			require.Len(t, cluster.Probed, probes, to)
		}
		require.Equal(t, request, cluster.Attributes["c summons-pgsqld"], "other nodes' answers to it still count")
	}
}

// slowProbes is a cluster that takes ten seconds to accept the request for a probe.
type slowProbes struct{ *agenttest.FakeCluster }

func (slowProbes) Probe(ctx context.Context, _, _ string) error {
	return runner.Pause(ctx, 10*time.Second)
}

func TestTheRequestForAProbeMayTakeAsLongAsTheElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, a, _ := waitsForC(t)
		a.Cluster = slowProbes{cluster}
		a.Wire()
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
		defer cancel()
		v := election.Vacancy{Members: []string{"b", "c"}, Votes: []election.Vote{{Node: "b"}}}
		waits := election.Outcome{Leader: "b", Awaits: []election.Wait{{Of: []string{"c"}, Short: 1}}}
		_, err := a.Ballots.NominateWithOfflineVotes(ctx, v, election.Nomination{Outcome: waits})
		require.NoError(t, err)
	})
}

// slowAttrd passes an update on a second after it has accepted it.
type slowAttrd struct{ *agenttest.FakeCluster }

func (s slowAttrd) SetPrivate(ctx context.Context, node, name, value string) error {
	time.AfterFunc(time.Second, func() { _ = s.FakeCluster.SetPrivate(ctx, node, name, value) })
	return nil
}

func (s slowAttrd) Probe(ctx context.Context, resource, node string) error {
	if _, requested, _ := s.Private(ctx, node, "summons-pgsqld"); !requested {
		return nil // such a probe answers nothing
	}
	return s.FakeCluster.Probe(ctx, resource, node)
}

func TestTheProbeWaitsForTheRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, a, nominee := waitsForC(t)
		a.Cluster, a.Req.Deadline = slowAttrd{cluster}, time.Now().Add(time.Minute)
		a.Wire()
		require.Empty(t, nominee())
		require.Equal(t, []string{"c"}, cluster.Probed)
	})
}

func TestARequestWithoutAnAnswerIsRepeated(t *testing.T) {
	agenttest.InBubble(func(t *testing.T) {
		cluster, _, nominee := waitsForC(t)
		probesAfter := func(pause time.Duration) int {
			time.Sleep(pause)
			require.Empty(t, nominee())
			return len(cluster.Probed)
		}
		require.Equal(t, 1, probesAfter(0))
		request := cluster.Attributes["c summons-pgsqld"]
		delete(cluster.Attributes, "c summons-pgsqld")
		require.Equal(t, 1, probesAfter(19*time.Second))
		require.Equal(t, 2, probesAfter(2*time.Second))
		require.Equal(t, 2, probesAfter(2*time.Second))
		require.Equal(t, request, cluster.Attributes["c summons-pgsqld"])

		cluster.Attributes["c witness-pgsqld"] = "serial=7 timeline=1 lsn=0/3000 witness=yes summons=" + request
		require.Equal(t, 2, probesAfter(25*time.Second), "c has answered, although b cannot win by that")
	})(t)
}
