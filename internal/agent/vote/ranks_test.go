package vote_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/resource/topology"
)

// fetcher is the standby on b, which is to be promoted after the loss of a. It replays fetched WAL when it is reloaded.
type fetcher struct {
	system.Postgres
	*agenttest.Agent
	cluster *agenttest.FakeCluster

	end, replayed wal.LSN
	paused        bool
	onFetch       func() error
	votesAtResume []string
	skipped       []wal.Timeline
}

func (f *fetcher) WALPosition(context.Context) (datadir.WALPosition, error) {
	return datadir.WALPosition{
		End: wal.Position{Timeline: 1, LSN: f.end}, Replayed: wal.Position{Timeline: 1, LSN: f.replayed}, Read: true,
		Unreplayed: f.replayed < f.end,
	}, nil
}

func (f *fetcher) FetchWAL(_ context.Context, _ pg.Conninfo, until wal.Position) error {
	err := f.onFetch()
	if err == nil {
		f.end = until.LSN
	}
	return err
}

func (f *fetcher) Reload(context.Context) error {
	if !f.paused {
		f.replayed = f.end
	}
	return nil
}

func (f *fetcher) ResumeReceiver() error {
	f.votesAtResume = append(f.votesAtResume, f.cluster.Attributes["b lsn_location-pgsqld"])
	return nil
}

func (*fetcher) HaltReceiver(context.Context) (bool, error)    { return false, nil }
func (*fetcher) RestartReceiver(context.Context) (bool, error) { return false, nil }
func (*fetcher) History(t wal.Timeline) (wal.History, error)   { return wal.History{Timeline: t}, nil }
func (*fetcher) UnreadSender() (string, error)                 { return "", nil }

func (f *fetcher) SkipTimeline(_ context.Context, t wal.Timeline) error {
	f.skipped = append(f.skipped, t)
	return nil
}

func (*fetcher) EndsWithShutdown(context.Context, wal.Position) (bool, error) { return true, nil }

// newFetcher returns b with WAL up to 500, and c with that vote. The node delayed may not be the primary.
func newFetcher(t *testing.T, rule, voteOfC, delayed string) *fetcher {
	f := &fetcher{end: 500, replayed: 500, onFetch: func() error { return nil }}
	f.Agent, f.cluster = agenttest.New(map[string]string{"c lsn_location-pgsqld": voteOfC})
	f.cluster.Record = "serial=1 timeline=1 node=a sync=" + rule
	f.Postgres, f.DB = f.DB, f
	f.UseRunDir(t.TempDir())
	agenttest.NextAction(f.Agent, "promote", "promote_uname=b", "master_uname=a", "slave_uname=b c", "stop_uname=a")
	f.cluster.Configuration = delaying(t, delayed)
	_, err := f.Nodes.Read(t.Context())
	require.NoError(t, err)
	return f
}

func delaying(t *testing.T, node string) crm.CIB {
	cib, err := crm.ParseCIB(`<cib><configuration><nodes><node uname="` + node + `"><instance_attributes>
		<nvpair name="pgsqld-apply-delay" value="1h0m0s"/></instance_attributes></node></nodes></configuration></cib>`)
	require.NoError(t, err)
	return cib
}

func (f *fetcher) prepare(t *testing.T) error {
	defer f.Background.Wait()
	return f.Voter.Approve(t.Context(), query.Status{InRecovery: true})
}

func TestANodeThatMayNotBeThePrimaryGivesUpItsPromotion(t *testing.T) {
	t.Run("notification", agenttest.InBubble(func(t *testing.T) {
		f := newFetcher(t, "a:0", "", "b")
		require.NoError(t, f.Voter.BeforePromote(t.Context()))
		assert.Negative(t, f.cluster.ScoreOf["b"])
	}))
	t.Run("switchover", agenttest.InBubble(func(t *testing.T) {
		f := newFetcher(t, "a:0", "1#500", "b")
		f.switchOver()
		require.ErrorContains(t, f.prepare(t), "banned from the promoted role")
		f.cluster.Configuration = crm.CIB{}
		require.NoError(t, f.prepare(t), "the delay was removed after the last monitor")
	}))
}

func (f *fetcher) switchOver() {
	agenttest.NextAction(f.Agent, "promote", "promote_uname=b", "master_uname=a", "slave_uname=b c", "demote_uname=a")
	f.cluster.Attributes["a shutdown_lsn-pgsqld"] = "1#500"
}

// On a slow machine the votes come too late for the notification.
func TestAPromotionThatHasBegunFetchesALittleWAL(t *testing.T) {
	for name, c := range map[string]struct {
		fetchErr error
		refusal  string
	}{
		"it is fetched":   {nil, ""},
		"the fetch fails": {errors.New("connection refused"), "c holds more WAL"},
	} {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			f := newFetcher(t, "a:0", "1#600", "d")
			f.onFetch = func() error { return c.fetchErr }
			expectRefusal(t, c.refusal, f.prepare(t))
		}))
	}
}

func TestNoPromotionBeforeFetchedWALIsReplayed(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*fetcher)
		refusal string
	}{
		"it is replayed":   {func(*fetcher) {}, ""},
		"replay is paused": {func(f *fetcher) { f.paused = true }, "c holds more WAL"},
		"in a switchover":  {(*fetcher).switchOver, "has to fetch and replay WAL first"},
	} {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			f := newFetcher(t, "a:0", "1#500", "d")
			f.replayed = 400
			c.change(f)
			expectRefusal(t, c.refusal, f.prepare(t))
		}))
	}
}

func TestAPromotionSkipsTheTimelineOfAnAbsentCandidate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetcher(t, "a:0", "1#500", "d")
		record, err := election.ParseRecord(f.cluster.Record)
		require.NoError(t, err)
		absent := election.Vote{Node: "a", Position: wal.Position{Timeline: 1, LSN: 500}}
		f.cluster.Record = record.Promoting(absent, election.Rule{}).String()
		require.NoError(t, f.prepare(t))
		assert.Contains(t, f.skipped, wal.Timeline(2))
	})
}

func expectRefusal(t *testing.T, refusal string, err error) {
	t.Helper()
	if refusal == "" {
		require.NoError(t, err)
		return
	}
	require.ErrorContains(t, err, refusal)
}

func TestPromotionAfterACatchUp(t *testing.T) {
	fails := func(*fetcher) error { return errors.New("no route to c") }
	for name, c := range map[string]struct {
		rule    string
		onFetch func(*fetcher) error
		refusal string
	}{
		"it has fetched all":         {"a:1:b,c", func(*fetcher) error { return nil }, ""},
		"c may hold a commit":        {"a:1:b,c", fails, "no route to c"},
		"no commit has waited for c": {"a:1:b", fails, ""},
		"another promotion has begun": {"a:1:b,c", func(f *fetcher) error {
			f.cluster.Record = "serial=2 timeline=1 node=a sync=a:1:b,c"
			return nil
		}, "another promotion has begun"},
	} {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			f := newFetcher(t, c.rule, "1#600", "c")
			f.onFetch = func() error { return c.onFetch(f) }
			expectRefusal(t, c.refusal, f.prepare(t))
		}))
	}
}

// Without the hold the standby may confirm more WAL than its vote says.
func TestTheVoteIsWithdrawnBeforeTheReplay(t *testing.T) {
	agenttest.InBubble(func(t *testing.T) {
		f := newFetcher(t, "a:0", "1#600", "c")
		f.cluster.Attributes["b lsn_location-pgsqld"] = "1#500"
		require.NoError(t, f.prepare(t))
		assert.Equal(t, []string{""}, f.votesAtResume)
	})(t)
}

func TestAnOldScoreOfADelayedStandbyIsNoCandidacy(t *testing.T) {
	f := newFetcher(t, "a:0", "", "c")
	assert.False(t, f.Scores.AnyCandidate(t.Context(), map[string]int{"c": election.ScoreBest}))
	assert.True(t, f.Scores.AnyCandidate(t.Context(), map[string]int{"b": election.ScoreBest}))
}

func TestAStandbyThatLaggedLosesItsPriority(t *testing.T) {
	all := topology.Topology{{Name: "b", Priority: 1}, {Name: "c", Priority: 2}}
	kept := all.HealthyRanks(map[string]int{"b": election.ScoreSuspended, "c": election.ScoreNotReady})
	assert.Equal(t, map[string]int{"b": 1}, kept.Priorities())
}

// hangingCIB is a cluster whose configuration cannot be read in any time.
type hangingCIB struct{ system.Cluster }

func (hangingCIB) CIB(ctx context.Context) (crm.CIB, error) {
	<-ctx.Done()
	return crm.CIB{}, ctx.Err()
}

func TestASlowCIBLeavesTimeForANomination(t *testing.T) {
	for name, read := range map[string]func(context.Context, *agenttest.Agent){
		"the scores": func(ctx context.Context, a *agenttest.Agent) {
			a.Scores.AnyCandidate(ctx, map[string]int{"c": 1})
		},
		"the ranks": func(ctx context.Context, a *agenttest.Agent) { _, _ = a.Nodes.ForElection(ctx) },
	} {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			a, cluster := agenttest.New(nil)
			a.Cluster = hangingCIB{cluster}
			a.Wire()
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			read(ctx, a)
			require.NoError(t, ctx.Err())
		}))
	}
}

// The partition may be a frozen minority, in which Pacemaker still recovers a primary.
func TestARecoveryNeedsToKnowTheQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetcher(t, "b:0", "1#500", "a")
		agenttest.NextAction(f.Agent, "promote", "promote_uname=b", "demote_uname=b", "master_uname=b", "stop_uname=b",
			"start_uname=b", "slave_uname=c")
		f.cluster.Failing = context.DeadlineExceeded
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		assert.ErrorContains(t, f.Voter.Approve(ctx, query.Status{InRecovery: true}),
			"whether this partition has a quorum")
	})
}
