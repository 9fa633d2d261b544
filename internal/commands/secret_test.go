package commands

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
)

func TestAWrongCommandLineShowsNoPassword(t *testing.T) {
	for _, args := range [][]string{
		{"switchover", "--pool", "host=h user= password=hunter2"},
		{"switchover", "--pool", "host=h", "n2", "password=hunter2"},
		{"switchover", "--pool host=h password=hunter2"},
		{"switchover", "--output", "password='a hunter2'"},
		{"switchover", "--yes=postgresql://a:hunter2@h"},
		{"config", "pool", "set", "host=h password=hunter2"},
		{"restart", "--pool", "postgresql://a:hunter2@h:port"},
		{"status", "--output=nagios", "password=hunter2"},
		{"help", "password=hunter2"},
		{"password=hunter2"},
	} {
		var out bytes.Buffer
		code := Run(t.Context(), cli.Process{
			Args: args, Environ: []string{"HA_SBIN_DIR=" + t.TempDir()}, Stdout: &out, Stderr: &out,
		})
		require.NotEqual(t, cli.ExitWell, code, args)
		require.NotEmpty(t, out.String(), args)
		require.NotContains(t, out.String(), "hunter2", args)
	}
}

func TestJSONShowsNoPassword(t *testing.T) {
	var out bytes.Buffer
	require.NoError(t, cli.WriteJSON(&cli.Call{Stdout: &out},
		[]string{`role "password=hunter2" does not exist`}))
	require.True(t, json.Valid(out.Bytes()))
	require.Contains(t, out.String(), "does not exist")
	require.NotContains(t, out.String(), "hunter2")
}
