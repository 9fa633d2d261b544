package blackbox

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/released"
	"pgsqlms/test/tiers"
)

// What an earlier release has written, to the cluster or on the node, the newest reads, and the other way round.
func TestBesideOlderReleases(t *testing.T) {
	if !tiers.Full() {
		t.Skip("builds earlier releases, which may need modules from the network")
	}
	versions, err := released.Versions(t.Context())
	if errors.Is(err, released.ErrNoHistory) {
		t.Skip(err)
	}
	require.NoError(t, err)
	for n, version := range versions {
		t.Run(version, func(t *testing.T) {
			dir := filepath.Join(suiteDir, fmt.Sprint("v", n))
			require.NoError(t, os.Mkdir(dir, 0o711))
			older := filepath.Join(dir, "pgsqlms")
			require.NoError(t, released.Build(t.Context(), version, older))
			playScripts(t, "testdata/older", dir, func(env *testscript.Env) error {
				err := setUp(env)
				if w, ok := env.Values[worldKey{}].(*world); ok {
					w.older = older
				}
				return err
			})
		})
	}
}

// cmdAgent changes which agent is installed: agent older|newest.
func cmdAgent(w *world, args []string) error {
	switch {
	case len(args) == 1 && args[0] == "newest":
		w.agent = ""
		return nil
	case len(args) == 1 && args[0] == "older" && w.older != "":
		w.agent = w.older
		return nil
	}
	return errors.New("expected older or newest, in a script of testdata/older")
}

// cmdNode goes to another node: node NAME. It has its own /run, and the instance of this script.
func cmdNode(w *world, args []string) error {
	if len(args) != 1 {
		return errors.New("expected a name")
	}
	run := filepath.Join(w.run(), args[0])
	w.env[meta("on_node")], w.env["HA_RSCTMP"] = args[0], run
	w.env["PGSQLMS_STATE_DIR"] = filepath.Join(w.path("state"), args[0])
	return errors.Join(os.MkdirAll(run, 0o755), w.setFact("node", args[0]))
}
