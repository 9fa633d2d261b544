//go:build lab

package e2e

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

const (
	walArchive = lab.SharedInNode + "/wal"
	baseBackup = lab.SharedInNode + "/base"
)

// A backup from before a failover and a switchover is restored across their timelines, as docs/restore.md has it.
// Afterwards every node has exactly the rows from before the target.
func TestFailoverSwitchoverAndRestore(t *testing.T) {
	c := beginOn(t, lab.Config{Init: true, PGDirs: []string{lab.SharedInNode, walArchive}, PGConf: map[string]string{
		"archive_mode":    "on",
		"archive_command": fmt.Sprintf("cp %%p %[1]s/.%%f && mv %[1]s/.%%f %[1]s/%%f", walArchive),
		"restore_command": "cp " + walArchive + "/%f %p",
	}})
	first := c.before.primary
	c.shellAsPostgres(first, "pg_basebackup --checkpoint fast --wal-method none --no-sync --pgdata "+baseBackup)

	failover := c.play(scenario.KillNode())
	require.NotEqual(t, first, failover.After)
	require.Empty(t, failover.Repaired, "the old primary comes back without a person")
	c.assertFencings([]string{first})

	switchover := c.play(
		scenario.Scenario{Name: "switchover", Inject: func(ctx context.Context, _ *scenario.Play) error {
			_, err := c.Run(ctx, first, c.Agent(), "switchover", first, "--yes")
			return err
		}})
	require.Equal(t, first, switchover.After)

	const rowsSQL = "select count(*), md5(string_agg(w::text, ',' order by w::text)) from " + writersTable + " w"
	rows := c.sql(first, rowsSQL)
	c.sql(first, "select pg_create_restore_point('before_the_mistake')")
	c.sql(first, "delete from "+writersTable)
	require.NotEqual(t, rows, c.sql(first, rowsSQL))
	last := c.sql(first, "select pg_walfile_name(pg_switch_wal())")
	c.awaitTrue(first, fmt.Sprintf("select pg_stat_file('%s/%s', true) is distinct from null", walArchive, last))

	c.restore(first, "before_the_mistake")
	for _, n := range c.Nodes() {
		require.Equal(t, rows, c.sql(n.Name, rowsSQL), n.Name)
	}
	c.sql(first, "create table after_the_restore ()")
	c.assertFencings([]string{first})
}

// restore replays the archive on a node up to a restore point, and makes the result the cluster's data.
func (c *cluster) restore(node, point string) {
	c.t.Helper()
	c.run(node, "pcs", "resource", "disable", lab.CloneResource)
	c.settled()
	c.shellAsPostgres(node, fmt.Sprintf(`cd %s
		find . -mindepth 1 -delete
		cp -a %s/. .
		touch recovery.signal
		echo "recovery_target_name = '%s'" >>postgresql.auto.conf`, c.PGData(), baseBackup, point))
	require.NoError(c.t, c.PgCtl(c.ctx, node, "start"))
	c.awaitTrue(node, "select pg_is_wal_replay_paused()")
	c.t.Log(c.run(node, c.Agent(), "adopt", "--yes", "--discard-data"))
	require.NoError(c.t, c.WaitWhole(c.ctx))
}

func (c *cluster) shellAsPostgres(node, script string) {
	c.t.Helper()
	c.run(node, "runuser", "-u", "postgres", "--", "sh", "-ec", script)
}

func (c *cluster) awaitTrue(node, query string) {
	c.t.Helper()
	c.await(query, func() error {
		answer, err := c.SQL(c.ctx, node, query)
		if err == nil && answer != "t" {
			err = fmt.Errorf("%s answers %q", node, answer)
		}
		return err
	})
}
