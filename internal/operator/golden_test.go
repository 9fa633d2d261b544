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

var update = flag.Bool("update", false, "write the golden files anew: go test ./internal/operator -update, and read the difference")

func TestMain(m *testing.M) {
	time.Local = time.UTC                                // times are shown in the machine's zone
	if len(os.Args) > 1 && os.Args[1] == keepPoolsName { // the commands run their own executable to pause the pools
		os.Exit(int(Run(context.Background(), Process{Args: os.Args[1:], Environ: os.Environ(), Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr})))
	}
	os.Exit(m.Run())
}

// golden compares a text with a file of testdata.
func golden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(got), 0o600))
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, string(want), got, "%s: if that is how it should be: go test ./internal/operator -update", path)
}
