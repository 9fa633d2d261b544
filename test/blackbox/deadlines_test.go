package blackbox

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/tiers"
)

// These scripts let actions run into their deadlines, with Pacemaker's default timeout. A shorter one could expire on a
// busy machine before the agent has reached what hangs.
func TestDeadlines(t *testing.T) {
	if !tiers.Full() {
		t.Skip("waits for minutes; test/sim/deadlines has such cases in simulated time")
	}
	dir := filepath.Join(suiteDir, "d")
	require.NoError(t, os.Mkdir(dir, 0o711))
	playScripts(t, "testdata/deadlines", dir, func(env *testscript.Env) error {
		err := setUp(env)
		if w, ok := env.Values[worldKey{}].(*world); ok {
			w.env[meta("timeout")] = "20000"
		}
		return err
	})
}
