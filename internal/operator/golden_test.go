package operator

import (
	"context"
	"flag"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "write the golden files anew; then read the difference")

func init() { time.Local = time.UTC } // times are shown in the machine's zone

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == keepPoolsName { // the commands run their own executable to pause the pools
		c := newCall(Process{Args: os.Args[1:], Environ: os.Environ(), Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr})
		os.Exit(int(c.runAction(context.Background(), keepPoolsName, keepPoolsCommand().setup(nil))))
	}
	os.Exit(m.Run())
}

// golden compares a text with a file of internal/operator/testdata, which the tests of the manual and of the releases read, too.
func golden(t *testing.T, name, got string) {
	t.Helper()
	path := fromOperator("testdata/" + name)
	if *update {
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(got), 0o600))
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, string(want), got, "%s: if that is how it should be: run the tests of this package with -update", path)
}
