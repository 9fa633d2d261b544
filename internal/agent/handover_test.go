package agent

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/crm"
)

func TestAStartRemovesTheConstraintThatAWatcherHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster := agenttest.New(nil)
		start := func() {
			_, err := actionsOn(a.Parts).start(t.Context())
			require.Error(t, err, "there are no data")
		}
		a.UseInstance()
		a.UseRunDir(t.TempDir())
		require.NoError(t, a.Crashes.KeepDown(t.Context(), "pgsqld-clone"))
		cluster.Failing = errors.New("no answer")
		start()
		require.NotEmpty(t, cluster.KeptDown)
		cluster.Failing = nil
		start()
		assert.Empty(t, cluster.KeptDown, "the next one tries again")

		require.NoError(t, a.Crashes.KeepDown(t.Context(), "pgsqld-clone"))
		a.UseRunDir(t.TempDir())
		var err error
		cluster.Configuration, err = crm.ParseCIB(`<cib><configuration><resources><clone id="pgsqld-clone"><primitive id="pgsqld" type="pgsqlms"/></clone></resources>
			<constraints><rsc_location id="pgsqlms-crashed-pgsqld-clone-on-b" rsc="pgsqld-clone"/></constraints></configuration></cib>`)
		require.NoError(t, err)
		start()
		assert.Empty(t, cluster.KeptDown, "after a boot")
	})
}
