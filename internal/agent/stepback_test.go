package agent

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/crm"
)

func TestABanIsRecalledAfterABoot(t *testing.T) {
	a, cluster := agenttest.New(nil)
	var err error
	cluster.Configuration, err = crm.ParseCIB(`<cib><configuration><resources><clone id="pgsqld-clone"><primitive id="pgsqld" type="pgsqlms"/></clone></resources>
		<constraints><rsc_location id="pgsqlms-unheard-pgsqld-clone-on-b" rsc="pgsqld-clone"/></constraints></configuration></cib>`)
	require.NoError(t, err)
	cluster.SteppedBack = "somebody else's"
	a.UseRunDir(t.TempDir())
	a.RememberNow(func(m *assembly.ActionState) { m.StatusText = "something" })
	actionsOn(a.Parts).recallConstraints(t.Context())
	a.Voter.AllowPromotion(t.Context())
	assert.Equal(t, "somebody else's", cluster.SteppedBack, "there was no boot")
	cluster.SteppedBack = "pgsqld-clone b"
	a.MemoryFile().Remove()
	actionsOn(a.Parts).recallConstraints(t.Context())
	a.Voter.AllowPromotion(t.Context())
	assert.Empty(t, cluster.SteppedBack)
}
