package diagnosis_test

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/check"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/pg/libpq"
)

// conninfoFails makes the queries of all other nodes fail with err.
func (f *cluster) conninfoFails(err error) {
	for node := range f.Others {
		f.Others[node] = survey.Answer{Err: err}
	}
}

func TestAPrimaryThatCouldNotStreamKeepsItsRole(t *testing.T) {
	refusals := func(err error) []diagnosis.Case {
		f := healthy(t)
		f.Node, f.Local, f.Others = "n1", leads("n2", "n3"), map[string]survey.Answer{"n2": follows(), "n3": follows()}
		f.conninfoFails(err)
		d, _ := switchover.Diagnose(f.Survey, "n2")
		return d.Select(func(one diagnosis.Case) bool { return one.Code == "conninfo-refused" })
	}
	found := refusals(libpq.ErrRefused)
	require.Len(t, found, 1)
	require.True(t, found[0].StopsSwitchover("n1", "n2"))
	require.Equal(t, diagnosis.InStatus|diagnosis.InCheck, found[0].Shown)
	require.Empty(t, refusals(context.DeadlineExceeded))
}

func TestACertificateIsNamedAsTheCause(t *testing.T) {
	f := healthy(t)
	f.Replication = map[string]survey.ReplicationTest{
		"n1": {Err: fmt.Errorf("the server's %w is for another host", libpq.ErrCertificate)},
	}
	found := check.Diagnose(f.Facts).Select(func(one diagnosis.Case) bool { return one.Code == "replication-refused" })
	require.Len(t, found, 1)
	require.Contains(t, found[0].ToDo, "certificate")
	require.NotContains(t, found[0].ToDo, "pg_hba.conf")
}

func TestTheGrantReachesPsqlAsItIsMeant(t *testing.T) {
	for role, want := range map[string]string{
		"replicator": "replicator", "repl$prod": `"repl$prod"`, "user": `"user"`, "a`b`": "\"a`b`\"", `a"b\`: `"a""b\"`,
		"it's!now": `"it's!now"`,
	} {
		command, _, _ := strings.Cut(diagnosis.GrantMonitor(healthy(t).Resource, "n1", role), ", as ")
		shell := exec.CommandContext(t.Context(), "bash", "--norc")
		// History is expanded as at a prompt.
		shell.Stdin = strings.NewReader("set -o history -o histexpand\nHISTFILE=\npsql() { printf %s \"$8\"; }\n" +
			command + "\n")
		out, err := shell.CombinedOutput()
		require.NoError(t, err, string(out))
		require.Equal(t, "grant pg_monitor to "+want, string(out))
	}
}
