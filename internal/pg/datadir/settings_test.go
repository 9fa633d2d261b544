package datadir

import (
	"context"
	"os"
	"os/user"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/sys/runner"
)

// A truncated answer counts as a timeout. It is neither a value nor a reason to ban a node.
func TestSettingsThatAreNotWhole(t *testing.T) {
	bin := t.TempDir()
	me, err := user.Current()
	require.NoError(t, err)
	account, err := runner.LookupUser(t.Context(), me.Username)
	require.NoError(t, err)
	d := dirOf(Config{BinDir: bin, PGData: bin, User: account})
	for answer, want := range map[string]string{`/data\n`: "/data", `\n`: "", ``: "late", `/da`: "late"} {
		script := "#!/bin/sh\nprintf '" + answer + "'\n"
		require.NoError(t, os.WriteFile(filepath.Join(bin, "postgres"), []byte(script), 0o755))
		settings, err := d.Settings(t.Context(), "data_directory")
		if want == "late" {
			assert.ErrorIs(t, err, context.DeadlineExceeded, "%q: %v", answer, err)
			continue
		}
		require.NoError(t, err, "%q", answer)
		assert.Equal(t, want, settings["data_directory"])
	}
}

func TestSplitOptionsNamesTheParameter(t *testing.T) {
	_, err := SplitOptions("-c a=$x")
	require.ErrorContains(t, err, "start_opts: at character 6: ")
}
