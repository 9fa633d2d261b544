package agent

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/promotion"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// A vote and a ballot that differ are not of one election: one of them is left over. To count what the older one says would
// be to take the node for one that holds less.
func TestBallotOfAnotherVoteDoesNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster := newTestAgent(map[string]string{
			"c ballot-pgsqld": "serial=0 timeline=2 lsn=0/100", "c lsn_location-pgsqld": "2#501",
		})
		time.AfterFunc(5*timing.AttrdPollInterval, func() {
			_ = cluster.SetPrivate(context.Background(), "c", "ballot-pgsqld", "serial=0 timeline=2 lsn=0/1F5")
		})
		assert.ErrorContains(t, decide(a, failover), "c holds more WAL")
	})
}

// An old primary that PAF runs votes when it is down. The last record of a candidate can be the checkpoint of another
// shutdown, one before: what the old primary has written since is missing here.
func TestSwitchoverFromPAFThatHoldsMore(t *testing.T) {
	for vote, refused := range map[string]bool{"2#500": false, "2#501": true} {
		t.Run(vote, inBubble(func(t *testing.T) {
			a, cluster := newTestAgent(map[string]string{"a lsn_location-pgsqld": vote})
			a.db.(*fakeInstance).endsWithShutdown = func(context.Context, wal.Position) (bool, error) { return true, nil }
			err := decide(a, switchover)
			if !refused {
				require.NoError(t, err)
				return
			}
			assert.ErrorContains(t, err, "switchover cancelled: this node has WAL up to 0/1F4 on timeline 2")
			assert.Equal(t, map[string]int{"b": election.ScoreBanned}, cluster.scores)
		}))
	}
}

// The process of a vote that came to nothing leaves the promise of the next one alone.
func TestPromiseOfALaterVote(t *testing.T) {
	a, _ := newTestAgent(nil)
	a.useRunDir(t.TempDir())
	require.NoError(t, a.receiver.Note(hold.HaltedReceiver{Given: time.Now()}))
	first, bound := a.receiver.Current()
	require.True(t, bound)
	require.True(t, a.receiver.Stands(first))
	require.NoError(t, a.receiver.Note(hold.HaltedReceiver{Given: time.Now().Add(time.Second)}))
	require.False(t, a.receiver.Stands(first))
	a.receiver.Expire(first)
	_, bound = a.receiver.Current()
	require.True(t, bound)
}

// Where no promise can be written down nobody would wake the WAL receiver, so it is not halted.
func TestNothingIsHaltedWithoutAPromise(t *testing.T) {
	a, _ := newTestAgent(nil)
	blocked := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(blocked, nil, 0o600))
	a.useRunDir(blocked)
	require.NoError(t, a.receiver.HaltForVote(t.Context())) // without an instance to look for a receiver in
}

// A monitor wakes what was halted for a vote and forgotten, also where the instance gives no answer.
func TestAMonitorEndsAForgottenPromise(t *testing.T) {
	a, _ := agentWithoutServer(t)
	a.req.Request = monitorOf("Unpromoted", "3.16.1")
	for age, bound := range map[time.Duration]bool{0: true, time.Minute: false} {
		require.NoError(t, a.receiver.Note(hold.HaltedReceiver{Given: time.Now().Add(-age)}))
		_, _ = a.monitor(t.Context())
		_, still := a.receiver.Current()
		require.Equal(t, bound, still, age)
	}
}

// agentWithoutServer has a data directory in which nothing runs.
func agentWithoutServer(t *testing.T) (*agent, *fakeCluster) {
	a, cluster := newTestAgent(map[string]string{})
	a.useRunDir(t.TempDir())
	a.conf.DataDir, a.conf.Host, a.conf.Port = t.TempDir(), t.TempDir(), 5432
	a.useInstance()
	return a, cluster
}

// A node that cannot vote may hold more than the winner: it is not to meet that one unasked.
func TestWhoCannotVoteStaysHalted(t *testing.T) {
	a, cluster := agentWithoutServer(t)
	a.req.Notify = ocf.Notification{Active: []string{"b", "c"}, Unpromoted: []string{"b", "c"}, Promote: []string{"c"}}
	cluster.failing = errors.New("busy")
	require.ErrorContains(t, a.voter.BeforePromote(t.Context()), "this node cannot vote")
	_, bound := a.receiver.Current()
	require.True(t, bound)
}

// A promotion that has begun may take longer than a promise: who voted for it does not go back to the old primary meanwhile.
func TestAPromiseLastsAsLongAsThePromotion(t *testing.T) {
	for name, c := range map[string]struct {
		next    string
		renewed int
		is      crm.Instance // c, to Pacemaker
		lasts   bool
	}{
		"begun":              {" next=c:0:2@0/1F4", 0, crm.Instance{}, true},
		"for long":           {" next=c:0:2@0/1F4", hold.MostRenewals, crm.Instance{}, false},
		"a long action":      {" next=c:0:2@0/1F4", hold.MostRenewals, crm.Instance{Pending: crm.Promoting}, true},
		"a long replay":      {" next=c:0:2@0/1F4", hold.MostRenewals, crm.Instance{Role: crm.RolePromoted}, true},
		"one that failed":    {" next=c:0:2@0/1F4", hold.MostRenewals, crm.Instance{Role: crm.RolePromoted, Failed: true}, false},
		"one without an end": {" next=c:0:2@0/1F4", hold.RenewalsWhilePromoted, crm.Instance{Role: crm.RolePromoted}, false},
		"its own":            {" next=b:0:2@0/1F4", 0, crm.Instance{}, false},
		"none begun":         {"", 0, crm.Instance{}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, cluster := agentWithoutServer(t)
			cluster.private = map[string]string{"b ballot-pgsqld": "serial=3 timeline=2 lsn=0/1F4", "b lsn_location-pgsqld": "2#500"}
			cluster.property = "serial=4 timeline=2 node=a sync=a:0" + c.next
			c.is.Resource, c.is.Node = "pgsqld", "c"
			cluster.state.Instances = []crm.Instance{c.is}
			require.NoError(t, a.receiver.Note(hold.HaltedReceiver{Given: time.Now().Add(-hold.Timeout), Renewed: c.renewed}))
			given, _ := a.receiver.Current()
			a.receiver.Expire(given)
			now, bound := a.receiver.Current()
			require.Equal(t, c.lasts, bound)
			require.Equal(t, c.lasts, now.Given.After(given.Given))
			require.Equal(t, c.lasts, len(cluster.private) > 0, "the vote")
		})
	}
}

// An action that runs out of time before PostgreSQL was told to promote has failed.
func TestAPromotionWithoutAnOrderDoesNotGoOn(t *testing.T) {
	a, _ := newTestAgent(nil)
	a.req.Request = ocf.ParseRequest([]string{"promote"}, []string{"OCF_RESKEY_CRM_meta_notify_promote_uname=b"}, time.Now())
	require.True(t, a.req.Notify.Present())
	_, goesOn := a.promoter.GoesOn(&promotion.Attempt{}, context.DeadlineExceeded)
	require.False(t, goesOn)
}

// After a reload Pacemaker promotes the primary again: its standbys go on confirming. So do they for a primary that was
// recovered, as nobody ruled between. Where another promotion was begun, somebody may have.
func TestVoteForTheLastPrimaryHaltsNothing(t *testing.T) {
	for last, halts := range map[string]bool{"c": false, "a": true, "c next=c:0:2@0/1F4": false, "c next=a:0:2@0/1F4": true} {
		a, _ := newTestAgent(nil)
		a.useRunDir(t.TempDir())
		a.req.Request = ocf.ParseRequest([]string{"notify"}, []string{
			"OCF_RESKEY_CRM_meta_on_node=b", "OCF_RESKEY_CRM_meta_notify_type=pre", "OCF_RESKEY_CRM_meta_notify_operation=promote",
			"OCF_RESKEY_CRM_meta_notify_active_uname=b c", "OCF_RESKEY_CRM_meta_notify_promote_uname=c",
		}, time.Now())
		a.remember(func(m *actionState) {
			m.Record = "serial=1 timeline=2 from=1@0/1742110 sync=c:0 node=" + last
		})
		require.Equal(t, !halts, a.receiver.CandidateWasLast(), last)
	}
}

// A switchover asks for the numbers of timelines that others may have begun, and for no ballot. A vote that names no record
// does not tell how a promotion has ended that was begun before.
func TestSwitchoverAsksForTimelinesOnly(t *testing.T) {
	a, _ := newTestAgent(map[string]string{"a lsn_location-pgsqld": "2#400", "c lsn_location-pgsqld": "7#500", "c ballot-pgsqld": "unread"})
	votes, err := a.ballots.PresentTimelines(t.Context(), []string{"a", "c"})
	require.NoError(t, err)
	require.Equal(t, wal.Timeline(7), election.Taken(candidate, votes, nil))
	begun := &election.Record{Serial: 1, History: wal.History{Timeline: 7}, Next: []election.Attempt{{Rule: election.Rule{Primary: "c"}}}}
	require.Equal(t, wal.Timeline(8), election.Taken(candidate, votes, begun))
}

// Two partitions have met again, each with a primary and a record of its own.
func TestThePrimaryThatStaysLooksAtTheRecord(t *testing.T) {
	a, cluster := agentWithoutServer(t)
	a.remember(func(m *actionState) { m.Record, m.Recorded = "serial=7 timeline=1 node=b", time.Now() })
	cluster.property = "serial=7 timeline=1 node=c"
	a.req.Notify = ocf.Notification{Active: []string{"b", "c"}, Promoted: []string{"b", "c"}, Demote: []string{"c"}}
	require.NoError(t, a.primary.SettleTwoPrimaries(t.Context()))
	record, err := a.records.ReadIfChanged(t.Context())
	require.NoError(t, err)
	require.Equal(t, "c", record.Node)
}

// Until the virtual IP is there the question would be waited out, and Pacemaker starts the address after this monitor only.
func TestAMonitorLeavesTheNewPrimaryToTheVotesProcess(t *testing.T) {
	for name, c := range map[string]struct {
		promise hold.HaltedReceiver
		asks    bool
	}{
		"just voted":            {hold.HaltedReceiver{Given: time.Now()}, false},
		"no primary has come":   {hold.HaltedReceiver{Given: time.Now().Add(-hold.PromiseFresh)}, true},
		"a long promotion":      {hold.HaltedReceiver{Given: time.Now(), Renewed: 1}, true},
		"it cannot be followed": {hold.HaltedReceiver{Given: time.Now(), Diverged: true}, true},
	} {
		t.Run(name, func(t *testing.T) {
			a, cluster := agentWithoutServer(t)
			a.req.Request = ocf.ParseRequest([]string{"monitor"}, []string{
				"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b", "OCF_RESKEY_CRM_meta_interval=2000"}, time.Now())
			cluster.scores["c"] = election.ScoreBest
			a.remember(func(m *actionState) { m.NotStreaming = true })
			require.NoError(t, a.receiver.Note(c.promise))
			require.NoError(t, a.standby.Watch(t.Context(), pg.Status{InRecovery: true}))
			assert.Equal(t, c.asks, a.remembered().PrimaryUnreachableCount > 0)
		})
	}
}
