package agent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

// A node that cannot ask for votes would be chosen again and again: its score cannot be changed either.
func TestCandidateStepsBackWhenItsAttributeManagerHangs(t *testing.T) {
	for _, transition := range []election.Transition{failover, switchover} {
		t.Run(transition.Kind.String(), inBubble(func(t *testing.T) { stepsBackAndForth(t, transition) }))
	}
}

func stepsBackAndForth(t *testing.T, transition election.Transition) {
	a, cluster := newTestAgent(nil)
	a.req.Deadline = time.Now().Add(time.Minute)
	var err error
	cluster.cib, err = crm.ParseCIB(`<cib><configuration><resources><clone id="pgsqld-clone"><primitive id="pgsqld" type="pgsqlms"/></clone></resources>
		<constraints><rsc_location id="pgsqlms-unheard-pgsqld-clone-on-b" rsc="pgsqld-clone"/></constraints></configuration></cib>`)
	require.NoError(t, err)
	cluster.hanging = true
	assert.Error(t, decide(a, transition))
	assert.Equal(t, "pgsqld-clone b", cluster.steppedBack)

	a.voter.AllowPromotion(t.Context())
	assert.Equal(t, "pgsqld-clone b", cluster.steppedBack, "it still hangs")
	cluster.hanging = false
	a.voter.AllowPromotion(t.Context())
	assert.Empty(t, cluster.steppedBack)
	cluster.steppedBack = "somebody else's"
	a.voter.AllowPromotion(t.Context())
	assert.Equal(t, "somebody else's", cluster.steppedBack, "it is taken away once")

	a.useRunDir(t.TempDir())
	a.rememberNow(func(m *actionState) { m.Trouble = "something" })
	a.recallConstraints(t.Context())
	a.voter.AllowPromotion(t.Context())
	assert.Equal(t, "somebody else's", cluster.steppedBack, "there was no boot")
	cluster.steppedBack = "pgsqld-clone b"
	a.memoryFile().Remove()
	a.recallConstraints(t.Context())
	a.voter.AllowPromotion(t.Context())
	assert.Empty(t, cluster.steppedBack)
}
