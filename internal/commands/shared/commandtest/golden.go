package commandtest

import (
	"flag"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "write the golden files anew; then read the difference")

func init() { time.Local = time.UTC } // times are shown in the machine's zone

// Golden compares a text with a file of internal/commands/testdata, which the tests of the manual and of the releases
// read, too.
func Golden(t *testing.T, name, got string) {
	t.Helper()
	path := FromCommands("testdata/" + name)
	if *update {
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(got), 0o600))
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, string(want), got, "%s: if that is how it should be: run the tests of this package with -update",
		path)
}
