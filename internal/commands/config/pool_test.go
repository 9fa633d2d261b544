package config

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/poolpause"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
)

// withPool returns a cluster whose CIB names a pool at which nobody listens.
func withPool(t *testing.T) *commandtest.FakeCluster {
	w := commandtest.NewFakeCluster(t)
	const pools = `<crm_config><cluster_property_set id="pools"><nvpair id="pool" name="pgsqlms.pools-pgsqld" ` +
		`value='["host=127.0.0.1 port=1 user=admin"]'/></cluster_property_set>`
	cib := commandtest.IsolatedCIB(t, "healthy.cib.xml", commandtest.NoInstance)
	w.Write("now.cib", strings.Replace(cib, "<crm_config>", pools, 1))
	w.Tool("crm_attribute", "")
	return w
}

func changePools(t *testing.T, w *commandtest.FakeCluster, conninfos ...string) (cli.ExitCode, error) {
	w.Call.Flags, w.Call.Operands = pflag.NewFlagSet("", pflag.ContinueOnError), conninfos
	run := poolSetup(len(conninfos) > 0)(w.Call.Flags)
	require.NoError(t, w.Call.Flags.Parse([]string{"--yes"}))
	return run(t.Context(), w.Call)
}

func TestAPoolWithAPasswordIsNotStored(t *testing.T) {
	for _, conninfo := range []string{"host=127.0.0.1 password=hunter2", "postgres://admin:hunter2@127.0.0.1:1/rw"} {
		w := withPool(t)
		_, err := changePools(t, w, conninfo)
		require.True(t, cli.IsUsage(err), "%s: %v", conninfo, err)
		assert.NotContains(t, err.Error(), "hunter2")
	}
}

func TestOnlyPoolsThatAllNodesReachAreStored(t *testing.T) {
	for says, conninfos := range map[string][]string{
		"another one on each node": {"host=127.0.0.1 port=2 user=admin"},
		"in quotes":                {"host=192.0.2.1", "user=admin"},
		"twice":                    {"host=192.0.2.1 user=admin", "user=admin host=192.0.2.1"},
	} {
		_, err := changePools(t, withPool(t), conninfos...)
		assert.True(t, cli.IsUsage(err), says)
		assert.ErrorContains(t, err, says)
	}
}

func TestAPoolThatDoesNotAnswerIsNotStored(t *testing.T) {
	w := withPool(t)
	w.Call.Operands = []string{"host=127.0.0.1 port=2 user=admin"}
	pools, err := poolpause.Parse(w.Call.Operands, nil)
	require.NoError(t, err)
	setter := &poolSetter{Runner: procedure.NewRunner(w.Call), s: survey.NewSurveyor(w.Call.Environ, ""), pools: pools}
	outcome, err := setter.Plan(t.Context())
	require.NoError(t, err)
	assert.Equal(t, procedure.OutcomeRefused, outcome)
	assert.Contains(t, setter.v.Checks[0].ToDo, "check that PgBouncer runs")
}

func TestPoolsAreUnsetWithoutAnAnswerFromThem(t *testing.T) {
	w := withPool(t)
	code, err := changePools(t, w)
	require.NoError(t, err)
	assert.Equal(t, cli.ExitWell, code, w.Out.String())
	assert.Regexp(t, `crm_attribute .*pgsqlms.pools-pgsqld`, w.Calls())
}

func TestAStoredPoolThatDoesNotAnswerIsShownAsAnError(t *testing.T) {
	w := withPool(t)
	code, err := showPools(t.Context(), w.Call)
	require.NoError(t, err)
	assert.NotEqual(t, cli.ExitWell, code)
	assert.Contains(t, w.Out.String(), "host=127.0.0.1 port=1 user=admin")
}
