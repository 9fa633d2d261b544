package agent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
)

// The lists are those of Pacemaker 2.1.5 when it fences the primary a and the standby c, and promotes b.
func TestAPromotionLearnsOfStopsFromItsNotification(t *testing.T) {
	const prefix = "OCF_RESKEY_CRM_meta_notify_"
	lost := election.Transition{Kind: election.Handover, Candidate: "b", OldPrimary: "a", Voters: []string{"b"}}
	moved := election.Transition{Kind: election.Switchover, Candidate: "b", OldPrimary: "a", Voters: []string{"b", "a"}}
	for name, c := range map[string]struct {
		notified [][]string // one after the other
		want     election.Transition
	}{
		"both are lost":                 {[][]string{{"stop_uname=c a"}}, lost},
		"a switchover beside a fencing": {[][]string{{"stop_uname=c"}}, moved},
		"the same, after one broke off": {[][]string{{"stop_uname=c a"}, {"stop_uname=c"}}, moved},
		"of another transition":         {[][]string{{"stop_uname=c a", "start_uname=a"}}, moved},
		"of other stops":                {[][]string{{"stop_uname=d a"}}, moved},
	} {
		t.Run(name, func(t *testing.T) {
			a, _ := agentWithoutServer(t)
			ask := func(action string, more ...string) {
				env := []string{"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b"}
				for _, list := range append(more, "active_uname=c a b", "promoted_uname=a", "unpromoted_uname=c b", "demote_uname=a", "promote_uname=b") {
					env = append(env, prefix+list)
				}
				a.req = ocf.ParseRequest([]string{action}, env, time.Now())
			}
			for _, more := range c.notified {
				ask("notify", append(more, "type=pre", "operation=promote")...)
				require.False(t, idle(a.req))
				_, err := a.notify(t.Context())
				require.NoError(t, err)
			}
			ask("promote", "stop_uname=c")
			_, err := a.promote(t.Context())
			require.Error(t, err, "there is no PostgreSQL")
			assert.Equal(t, c.want, a.transition())
			assert.NoFileExists(t, string(a.stopsFile()))
		})
	}
}
