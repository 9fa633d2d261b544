package agent

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/election"
)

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
			a, _ := agenttest.WithoutServer(t)
			for _, more := range c.notified {
				agenttest.NextAction(a, "notify", append(append(more, roles...), "type=pre", "operation=promote")...)
				require.False(t, idle(a.Req.Request))
				_, err := actionsOn(a.Parts).notify(t.Context())
				require.NoError(t, err)
			}
			agenttest.NextAction(a, "promote", append(roles, "stop_uname=c")...)
			_, err := actionsOn(a.Parts).promote(t.Context())
			require.Error(t, err, "there is no PostgreSQL")
			assert.Equal(t, c.want, a.Req.Transition())
			assert.Equal(t, c.doubt, a.Req.StopsInDoubt)
			assert.NoFileExists(t, peers.StopsFile(a.Dir).Path)
		})
	}
}

// The primary b has crashed while c is fenced. A start would have the clients wait for its replay.
func TestADemotionLearnsOfItsOwnStopFromItsNotification(t *testing.T) {
	roles := []string{"promoted_uname=b", "unpromoted_uname=c a", "demote_uname=b", "promote_uname=a"}
	a, _ := agenttest.WithoutServer(t)
	agenttest.NextAction(a, "notify", append(roles, "stop_uname=c b", "type=pre", "operation=demote")...)
	_, err := actionsOn(a.Parts).notify(t.Context())
	require.NoError(t, err)
	agenttest.NextAction(a, "demote", append(roles, "stop_uname=c")...)
	_, err = actionsOn(a.Parts).demote(t.Context())
	assert.NoError(t, err, "a start would fail: there are no data")
}
