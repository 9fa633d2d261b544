package vote_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

// A node that cannot read votes would be chosen again and again, since its score cannot be changed either.
func TestCandidateBansItselfWhileAttrdHangs(t *testing.T) {
	for _, transition := range []election.Transition{failover, switchover} {
		t.Run(transition.Kind.String(), agenttest.InBubble(func(t *testing.T) { bansAndAllows(t, transition) }))
	}
}

func bansAndAllows(t *testing.T, transition election.Transition) {
	a, cluster := agenttest.New(nil)
	a.Req.Deadline = time.Now().Add(time.Minute)
	var err error
	cluster.Configuration, err = crm.ParseCIB(`<cib><configuration><resources><clone id="pgsqld-clone"><primitive id="pgsqld" type="pgsqlms"/></clone></resources>
		<constraints><rsc_location id="pgsqlms-unheard-pgsqld-clone-on-b" rsc="pgsqld-clone"/></constraints></configuration></cib>`)
	require.NoError(t, err)
	cluster.Hanging = true
	instance := a.DB.(*agenttest.FakeInstance)
	instance.IsPrimary = true
	assert.Error(t, decide(a, transition))
	assert.Empty(t, cluster.PromotionBan, "a primary that is taken for a standby keeps its role")

	instance.IsPrimary = false
	assert.Error(t, decide(a, transition))
	assert.Empty(t, cluster.PromotionBan, "a minority does not write to the CIB")

	cluster.Configuration.Quorum, a.Req.Deadline = true, time.Now().Add(time.Minute)
	assert.Error(t, decide(a, transition))
	assert.Equal(t, "pgsqld-clone b", cluster.PromotionBan)

	monitor, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	a.Ballots.AllowPromotion(monitor)
	assert.Equal(t, "pgsqld-clone b", cluster.PromotionBan, "it still hangs")
	cluster.Hanging = false
	a.Ballots.AllowPromotion(t.Context())
	assert.Empty(t, cluster.PromotionBan)
	cluster.PromotionBan = "somebody else's"
	a.Ballots.AllowPromotion(t.Context())
	assert.Equal(t, "somebody else's", cluster.PromotionBan, "it is taken away once")
}
