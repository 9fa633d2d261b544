package commands

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/alert"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/metadata"
)

func TestAnEmptyArgumentNamesNoNode(t *testing.T) {
	tried := 0
	for _, cmd := range commands() {
		if cmd.Args == "" {
			continue
		}
		tried++
		for _, empty := range []string{"", " "} {
			_, err := parse(cmd, cli.Process{Args: []string{cmd.Name, empty}})
			require.ErrorContains(t, err, "found an empty argument", cmd.Name)
		}
	}
	require.GreaterOrEqual(t, tried, 2, "switchover and restart")
}

func TestAlertsOfOtherKindsAreIgnored(t *testing.T) {
	require.True(t, Knows(alert.Arguments()))
	for _, change := range []string{
		"CRM_alert_kind=node", "CRM_alert_kind=fencing", "CRM_alert_task=demote", "CRM_alert_task=notify",
		"CRM_alert_rc=1", "CRM_alert_status=2",
	} {
		name, _, _ := strings.Cut(change, "=")
		env := commandtest.AlertEnv("/nonexistent")
		for n, kv := range env {
			if strings.HasPrefix(kv, name+"=") {
				env[n] = change
			}
		}
		got := runCommand(t, append(env, "HA_SBIN_DIR=/nonexistent"), alert.Arguments()...)
		require.Equal(t, runResult{code: cli.ExitWell}, got, change)
	}
	require.Equal(t, cli.ExitUsage, runCommand(t, nil, "alert").code)
}

func TestConfigUsage(t *testing.T) {
	for _, line := range []string{
		"config", "config get", "config set --yes", "config set --yes work_mem hunter2", "config set --yes a=1 a=2",
		"config set a=1", "config set --yes a;b=hunter2", "config unset --yes a=hunter2", "config show a=hunter2",
		"config hba", "config hba add --yes", "config hba add --yes radiussecrets=hunter2",
		"config hba remove --yes 1st", "config hba remove --yes",
	} {
		got := runCommand(t, nil, strings.Fields(line)...)
		assert.Equal(t, cli.ExitUsage, got.code, line)
		assert.Contains(t, got.errout, "expected", line)
		assert.NotContains(t, got.errout, "hunter2", line)
	}
}

// Nagios takes the exit code 2 for a critical state: a mistake in the command line must not have it.
func TestMistakesForNagios(t *testing.T) {
	for _, args := range [][]string{
		{"status", "--output", "nagios", "--nonsense"}, {"status", "--nonsense", "--output=nagios"},
		{"status", "--output", "nagios", "n1"},
		{"status", "--output", "nagios", "--watch"},
	} {
		r := runCommand(t, nil, args...)
		require.Equal(t, cli.NagiosUnknown, r.code, args)
		require.Regexp(t, `^PGSQLMS UNKNOWN - [^\n|]+\n$`, r.out, args)
	}
	require.Equal(t, cli.ExitUsage, runCommand(t, nil, "status", "--nonsense").code)
	require.Equal(t, cli.ExitUsage, runCommand(t, nil, "status", "--output", "prometheus", "--watch").code)
	require.Equal(t, cli.ExitUsage, runCommand(t, nil, "check", "--output", "prometheus").code, "only status has it")
}

func TestRejoinAsks(t *testing.T) {
	got := runCommand(t, nil, "rejoin")
	require.Equal(t, cli.ExitUsage, got.code)
	require.Contains(t, got.errout, "expected --yes or --dry-run")
	require.Equal(t, cli.ExitUsage, runCommand(t, nil, "rejoin", "n2", "--yes").code)
}

// A user who runs the internal command is pointed to pgsqlms rejoin.
func TestRepairIsNoCommandForPeople(t *testing.T) {
	var out bytes.Buffer
	require.Equal(t, cli.ExitUsage,
		Run(t.Context(), cli.Process{Args: []string{metadata.RepairProcess}, Stdout: &out, Stderr: &out}))
	require.Contains(t, out.String(), "to repair a node manually, run pgsqlms rejoin")
}

func TestBadFlagsOfASetupAreUsageErrors(t *testing.T) {
	for _, line := range []string{
		"init --virtual-ip 192.0.2.10/24", "init --virtual-ip 127.0.0.1", "init --virtual-ip db", "init --pgdata data",
		"init --pgdata /", "init --sync yes", "init --repair on", "init --resource a/b", "init --resource 1st",
		"init --clients 192.0.2.0", "join --user=", "join --password-file /dev/null",
		"join --password-file /nonexistent", "join n2",
	} {
		var stderr bytes.Buffer
		args := append(strings.Fields(line), "--dry-run")
		code := Run(t.Context(), cli.Process{
			Args: args, Environ: []string{"HA_SBIN_DIR=" + t.TempDir()}, Stdout: &stderr, Stderr: &stderr,
		})
		assert.Equal(t, cli.ExitUsage, code, "%s: %s", line, &stderr)
	}
}

// The prompt needs a terminal, and accepts only yes.
func TestSwitchoverAsks(t *testing.T) {
	got := runCommand(t, nil, "switchover", "n2")
	require.Equal(t, cli.ExitUsage, got.code)
	require.Contains(t, got.errout, "expected --yes or --dry-run")
	require.Equal(t, cli.ExitUsage, runCommand(t, nil, "switchover", "n2", "n3", "--yes").code)
}
