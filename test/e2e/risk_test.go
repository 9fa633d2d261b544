//go:build lab

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/metadata"
	"pgsqlms/test/lab"
)

// saveRows reads a table from a copy of the data. It takes the data directory, the programs and the configuration's
// directory.
const saveRows = `set -e; cd /tmp; copy=%[1]s.saved; cp -a %[1]s $copy; rm -f $copy/standby.signal $copy/postmaster.pid
%[2]s/pg_ctl -s -D $copy -l $copy.log start -o "-c config_file=%[3]s/postgresql.conf -c data_directory=$copy -c port=5433 \
  -c listen_addresses= -c external_pid_file= -c archive_mode=off -c synchronous_standby_names="
psql -p 5433 -Atc 'table only_here'; %[2]s/pg_ctl -s -D $copy stop`

// A primary acknowledges a commit alone and is lost, and a person forces the promotion of the other node. The old
// primary is not repaired, both nodes say why, and its row can be saved.
func TestAcknowledgedCommitsAreNotRepairedAway(t *testing.T) {
	ctx, l := labWithoutReboots(t, lab.Config{Name: labName() + "b", Nodes: 2, Init: true})
	await := func(what string, missing func() error) {
		t.Helper()
		require.NoError(t, awaitErr(ctx, what, missing))
		t.Log(what)
	}
	run := func(node string, code int, argv ...string) string {
		t.Helper()
		result, err := l.Exec(ctx, node, lab.ExecOptions{}, argv...)
		require.NoError(t, err)
		require.Equal(t, code, result.Code, "%s%s", result.Stdout, result.Stderr)
		return result.Stdout
	}
	old, err := l.Primary(ctx)
	require.NoError(t, err)
	other := map[string]string{"n1": "n2", "n2": "n1"}[old]

	await("commits wait for the standby", func() error { return recordIs(ctx, l, old, other) })
	run(old, 0, "crm_standby", "--node", other, "--update", "on")
	await("the primary is alone", func() error { return listIs(ctx, l, old) })
	_, err = l.SQL(ctx, old, "create table only_here as select 'acknowledged'")
	require.NoError(t, err)
	require.NoError(t, l.KillNode(ctx, old))
	run(other, 0, "crm_resource", "--resource", lab.Resource, "--set-parameter", metadata.SyncGuard,
		"--parameter-value", "false")
	run(other, 0, "crm_standby", "--node", other, "--delete")
	await("the other node is promoted", func() error {
		recovers, err := l.SQL(ctx, other, "select pg_is_in_recovery()")
		if err == nil && recovers != "f" {
			err = errors.New("it is a standby")
		}
		return err
	})
	require.NoError(t, l.Boot(ctx, old))
	await("the repair gives up", func() error {
		shown, err := l.Run(ctx, other, "attrd_updater", "-n", lab.Resource+"-status", "-N", old, "-Q")
		if err == nil && !strings.Contains(shown, "not repaired without a person: it may hold acknowledged commits") {
			err = fmt.Errorf("the status of %s is %q", old, shown)
		}
		return err
	})

	for _, node := range []string{old, other} {
		t.Log(run(node, 1, l.Agent(), "status"), run(node, 0, l.Agent(), "history"))
		var status struct {
			Problems []struct{ Node, Code, Text string }
		}
		require.NoError(t, json.Unmarshal([]byte(run(node, 1, l.Agent(), "status", "--output", "json")), &status))
		assert.Contains(t, fmt.Sprint(status.Problems),
			old+" commits-at-risk it may hold acknowledged commits that the primary lacks: it ran without a standby")
		assert.Contains(t, run(node, 0, l.Agent(), "history", "--output", "json"), `"commits_at_risk_on": "`+old+`"`)
	}
	assert.Contains(t, run(old, 0, "su", "postgres", "-c", fmt.Sprintf(saveRows, l.PGData(), l.PGBin(), l.PGConf())),
		"acknowledged")
	said := run(old, 0, l.Agent(), "rejoin", "--yes", "--checkpoint")
	t.Log(said)
	assert.Contains(t, strings.Join(strings.Fields(said), " "), "it ran without a standby")
}
