package agent

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/wal"
)

// nextAction gives the agent on b its next action, with lists of Pacemaker's.
func nextAction(a *agent, action string, lists ...string) {
	env := []string{"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b"}
	for _, list := range append(lists, "active_uname=c a b") {
		env = append(env, "OCF_RESKEY_CRM_meta_notify_"+list)
	}
	a.req.Request = ocf.ParseRequest([]string{action}, env, time.Now())
}

// The lists are those of Pacemaker 2.1.5 when it fences the primary a and the standby c, and promotes b.
func TestAPromotionLearnsOfStopsFromItsNotification(t *testing.T) {
	roles := []string{"promoted_uname=a", "unpromoted_uname=c b", "demote_uname=a", "promote_uname=b"}
	lost := election.Transition{Kind: election.Handover, Candidate: "b", OldPrimary: "a", Voters: []string{"b"}}
	moved := election.Transition{Kind: election.Switchover, Candidate: "b", OldPrimary: "a", Voters: []string{"b", "a"}}
	for name, c := range map[string]struct {
		notified [][]string // one after the other
		want     election.Transition
		doubt    bool
	}{
		"both are lost":                 {[][]string{{"stop_uname=c a"}}, lost, false},
		"a switchover beside a fencing": {[][]string{{"stop_uname=c"}}, moved, false},
		"the same, after one broke off": {[][]string{{"stop_uname=c a"}, {"stop_uname=c"}}, moved, false},
		"of another transition":         {[][]string{{"stop_uname=c a", "start_uname=a"}}, moved, true},
		"of other stops":                {[][]string{{"stop_uname=d a"}}, moved, true},
		"no note":                       {nil, moved, true},
	} {
		t.Run(name, func(t *testing.T) {
			a, _ := agentWithoutServer(t)
			for _, more := range c.notified {
				nextAction(a, "notify", append(append(more, roles...), "type=pre", "operation=promote")...)
				require.False(t, idle(a.req.Request))
				_, err := a.notify(t.Context())
				require.NoError(t, err)
			}
			nextAction(a, "promote", append(roles, "stop_uname=c")...)
			_, err := a.promote(t.Context())
			require.Error(t, err, "there is no PostgreSQL")
			assert.Equal(t, c.want, a.req.Transition())
			assert.Equal(t, c.doubt, a.voter.StopsInDoubt)
			assert.NoFileExists(t, a.voter.StopsFile().Path)
		})
	}
}

// The primary b has crashed while c is fenced. A start would have the clients wait for its replay.
func TestADemotionLearnsOfItsOwnStopFromItsNotification(t *testing.T) {
	roles := []string{"promoted_uname=b", "unpromoted_uname=c a", "demote_uname=b", "promote_uname=a"}
	a, _ := agentWithoutServer(t)
	nextAction(a, "notify", append(roles, "stop_uname=c b", "type=pre", "operation=demote")...)
	_, err := a.notify(t.Context())
	require.NoError(t, err)
	nextAction(a, "demote", append(roles, "stop_uname=c")...)
	_, err = a.demote(t.Context())
	assert.NoError(t, err, "a start would fail: there are no data")
}

func TestAShutdownCheckpointIsNoProofIfThePrimaryMayBeFenced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster := newTestAgent(map[string]string{})
		a.db.(*fakeInstance).endsWithShutdown = func(context.Context, wal.Position) (bool, error) { return true, nil }
		a.voter.StopsInDoubt = true
		require.ErrorContains(t, decide(a, switchover), "may have been fenced")
		cluster.private["a shutdown_lsn-pgsqld"] = "2#500"
		assert.NoError(t, decide(a, switchover), "its own word is one")
	})
}
