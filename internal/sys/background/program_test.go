package background

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/sys/runner"
)

func TestAProcessGetsItsNameAndEnvironment(t *testing.T) {
	p := Program{Path: filepath.Join(t.TempDir(), "program")}
	require.NoError(t, os.WriteFile(p.Path, []byte("#!/bin/sh\necho \"$@\" $TASK\nexit 2\n"), 0o755))
	result, err := p.Run(t.Context(), StoreRecord, runner.Cmd{Env: []string{"TASK=now"}})
	require.NoError(t, err)
	assert.Equal(t, runner.Result{Stdout: "store-record now\n", Code: 2}, result)
}

func TestAProcessInItsOwnUnit(t *testing.T) {
	cmd, err := Program{Path: "/usr/bin/pgsqlms"}.InOwnUnit().command(KeepPools, runner.Cmd{})
	require.NoError(t, err)
	assert.Equal(t, systemdRun, cmd.Path)
	assert.Equal(t, []string{"--scope", "--quiet", "--no-ask-password", "/usr/bin/pgsqlms", "keep-pools"}, cmd.Args)
}

func TestNothingIsStartedFromAnUnknownPath(t *testing.T) {
	require.ErrorContains(t, Program{}.InOwnUnit().Start(t.Context(), KeepPools, runner.Cmd{}), "not known where")
}
