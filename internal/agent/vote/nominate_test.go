package vote_test

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
)

// The primary is lost, and its last scores say that no standby was current. One of them is nominated only if it is
// proved to lack no acknowledged commit.
func TestMaxLagOutlivesThePrimary(t *testing.T) {
	own := election.Vote{
		Node: "b", Position: wal.Position{Timeline: 1, LSN: 500}, History: wal.History{Timeline: 1}, Serial: 1,
	}
	for _, c := range []struct {
		name   string
		maxLag uint64
		score  int
		record string
		end    string // of the primary's WAL, as it published it at its demotion
		waits  bool
	}{
		{"beyond the limit", 100, election.ScoreNotReady, "serial=1 timeline=1 node=a sync=a:0", "", true},
		{"was not connected", 100, election.ScoreNotConnected, "serial=1 timeline=1 node=a sync=a:0", "", true},
		{"was refused", 100, election.ScoreBanned, "serial=1 timeline=1 node=a sync=a:0", "", true},
		{"holds all, was not connected", 100, election.ScoreNotConnected, "serial=1 timeline=1 node=a sync=a:0",
			"1#500", false},
		{"lacks some", 100, election.ScoreNotConnected, "serial=1 timeline=1 node=a sync=a:0", "1#501", true},
		{"no limit", 0, election.ScoreNotConnected, "serial=1 timeline=1 node=a sync=a:0", "", true},
		{"commits did not wait", 0, election.ScoreNotConnected,
			"serial=1 timeline=1 node=a sync=a:1:b lowered=local", "", true},
		{"was the primary", 0, election.ScoreBanned, "serial=1 timeline=1 node=b sync=b:0", "", false},
		{"waited for a vote", 100, election.ScoreSuspended, "serial=1 timeline=1 node=a sync=a:0", "", false},
		{"waited for a vote, and was asked", 100, election.ScoreBannedSuspended,
			"serial=1 timeline=1 node=a sync=a:0", "", false},
		{"nothing is missing", 100, election.ScoreNotConnected, "serial=1 timeline=1 node=a sync=a:1:b", "", false},
	} {
		private := map[string]string{}
		if c.end != "" {
			private["a shutdown_lsn-pgsqld"] = c.end
		}
		a, cluster := agenttest.New(private)
		a.Conf.MaxLag = c.maxLag
		record, err := election.ParseRecord(c.record)
		require.NoError(t, err)
		v := election.Vacancy{Members: []string{"b", "c"}, Votes: []election.Vote{own}, Record: &record, Guard: true}
		result, err := a.Voter.NominateAmong(t.Context(), v, map[string]int{"b": c.score})
		require.NoError(t, err)
		if c.waits {
			assert.Contains(t, result.Waiting.Text, "no standby is current: b could be promoted", c.name)
			assert.Empty(t, cluster.ScoreOf, c.name)
			continue
		}
		assert.Empty(t, result.Waiting.Text, c.name)
		assert.Equal(t, map[string]int{"b": election.ScoreFirstStart}, cluster.ScoreOf, c.name)
	}
}

// The last primary a is a member without a vote, and b has confirmed all of its commits.
func TestALastPrimaryThatStaysDownIsNotAwaited(t *testing.T) {
	const synchronous, asynchronous = "sync=a:1:b", "sync=a:0"
	left, inStandbyMode := crm.Node{Online: true, Pending: true, Standby: true}, crm.Node{Online: true, Standby: true}
	for _, c := range []struct {
		name    string
		a       crm.Node
		rule    string
		current bool // b has run ever since a was the primary
		waits   bool
	}{
		{"is about to start", crm.Node{Online: true}, synchronous, true, true},
		{"its Pacemaker has left", left, synchronous, true, false},
		{"its Pacemaker has not joined yet", left, synchronous, false, true},
		{"in standby mode", inStandbyMode, synchronous, true, false},
		{"in standby mode at a start of all nodes", inStandbyMode, synchronous, false, true},
		{"may have commits that b lacks", left, asynchronous, true, true},
	} {
		a, cluster := agenttest.New(map[string]string{})
		c.a.Name = "a"
		cluster.ClusterState.Nodes = []crm.Node{c.a, {Name: "b", Online: true}}
		record, err := election.ParseRecord("serial=1 timeline=1 node=a " + c.rule)
		require.NoError(t, err)
		own := election.Vote{
			Node: "b", Position: wal.Position{Timeline: 1, LSN: 500}, History: wal.History{Timeline: 1}, Serial: 1,
			StoredSummary: &election.StoredSummary{RecordIsCurrent: c.current},
		}
		result, err := a.Voter.NominateAmong(t.Context(), election.Vacancy{
			Members: []string{"a", "b"}, Votes: []election.Vote{own}, Record: &record, Guard: true,
			WaitForLastPrimary: true,
		}, nil)
		require.NoError(t, err, c.name)
		if c.waits {
			assert.Contains(t, result.Waiting.Text, "a was the primary and has not started its instance yet", c.name)
			assert.Empty(t, cluster.ScoreOf, c.name)
		} else {
			assert.Equal(t, map[string]int{"b": election.ScoreFirstStart}, cluster.ScoreOf, c.name)
		}
	}
}

// After a failed promotion of the only node with a score, Pacemaker promotes nobody until something changes. The node
// changes its own score, and never another's, whose promotion that might abort.
func TestAfterAFailedPromotionPacemakerLooksAgain(t *testing.T) {
	vote := func(node string) election.Vote {
		return election.Vote{
			Node: node, Position: wal.Position{Timeline: 1, LSN: 500}, History: wal.History{Timeline: 1}, Serial: 1,
		}
	}
	record, err := election.ParseRecord("serial=1 timeline=1 node=b sync=b:0")
	require.NoError(t, err)
	for _, c := range []struct {
		votes   []election.Vote // the first is that of the node itself
		changes int
	}{
		{[]election.Vote{vote("b")}, 2},
		{[]election.Vote{vote("c"), vote("b")}, 0},
	} {
		a, cluster := agenttest.New(nil)
		scores := map[string]int{"b": election.ScoreFirstStart}
		cluster.ScoreOf = maps.Clone(scores)
		_, err := a.Voter.NominateAmong(t.Context(), election.Vacancy{Votes: c.votes, Record: &record}, scores)
		require.NoError(t, err)
		assert.Equal(t, c.changes, cluster.Changes, "by %s", c.votes[0].Node)
		assert.Equal(t, scores, cluster.ScoreOf)
	}
}

func TestAStandbyWithoutAPrimaryHasLostScoresWrittenAgain(t *testing.T) {
	a, cluster := agenttest.New(map[string]string{})
	a.Req.Request = agenttest.PromotedMonitor()
	cluster.ScoreOf, cluster.Unstored = map[string]int{"b": 1001, "c": 1000}, "b"
	for _, c := range []struct {
		looks    int
		unstored string
	}{{0, "b"}, {a.Req.MonitorsFor(timing.Settled) - 1, ""}} {
		a.Remember(func(m *assembly.ActionState) { m.NotStreamingCount = c.looks })
		_, err := a.Voter.Nominate(t.Context(), vote.NominateOptions{
			WaitForLastPrimary: true, VerifyScores: a.Standby.ScoresDue(),
		})
		assert.NoError(t, err)
		assert.Equal(t, c.unstored, cluster.Unstored, "after %d monitors", c.looks)
	}
}
