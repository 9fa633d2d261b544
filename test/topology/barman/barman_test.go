//go:build lab

package barman

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

func TestMain(m *testing.M) {
	lab.Hook()
	os.Exit(m.Run())
}

const (
	vault   = lab.OtherSite
	list    = "FIRST 1 (n1, n2, barman_receive_wal)"
	restore = "barman-wal-restore -U barman 10.77.0.98 main %f %p" // the address of vault
	sshd    = "mkdir -p /run/sshd; /usr/sbin/sshd"
)

// Commits go on while the standby is away. Then the primary is lost, too, and the standby takes over with the commits
// that only Barman has, as soon as it can reach that. Barman goes on without a gap, and the next failover loses nothing
// either.
func TestBarmanStandsIn(t *testing.T) {
	for name, config := range map[string]lab.Config{
		"list": {SyncNames: list, Params: map[string]string{}, PGConf: map[string]string{
			"restore_command": restore + " --partial",
		}},
		"strict": {Params: map[string]string{"sync": "strict", "sync_standbys": list}, PGConf: map[string]string{
			"restore_command": restore,
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c := up(t, config)
			c.awaitBarman("n1", "potential")
			c.await("n2", "pgsqlms check --verbose", "n2: restore_command reaches the WAL of barman_receive_wal")
			c.await("n2", "pgsqlms status", "all is well")

			c.run("n1", "crm_standby -N n2 -v on")
			c.awaitBarman("n1", "sync")
			c.write("n1", 1)
			c.sql("n1", "select pg_switch_wal()")
			c.write("n1", 2)

			c.run(vault, "kill $(cat /run/sshd.pid)")
			require.NoError(t, c.KillNode(t.Context(), "n1"))
			c.await("n2", "crm_mon -1", "OFFLINE: [ n1 ]")
			c.run("n2", "crm_standby -N n2 -v off")
			c.await("n2", "pgsqlms status; true", "barman_receive_wal cannot be fetched", "exit code 2")
			c.run(vault, sshd)
			c.awaitPrimary("n2", 2)

			c.awaitBarman("n2", "sync")
			c.write("n2", 3)
			require.NoError(t, c.Boot(t.Context(), "n1"))
			c.awaitBarman("n2", "potential")
			c.await("n1",
				psql("select count(*) from pg_replication_slots where slot_name = 'barman' and restart_lsn >= '"+
					c.sql("n2", "select restart_lsn from pg_replication_slots")+"'"), "1")
			c.write("n2", 4)

			require.NoError(t, c.KillNode(t.Context(), "n2"))
			c.awaitPrimary("n1", 4)
			c.awaitBarman("n1", "sync")
			c.write("n1", 5)
		})
	}
}

type cluster struct {
	*lab.Lab
	t *testing.T
}

// up returns two nodes, and Barman on a third machine.
func up(t *testing.T, config lab.Config) cluster {
	t.Helper()
	agent, err := filepath.Abs("../../../bin/pgsqlms")
	require.NoError(t, err)
	config.Name, config.Agent, config.Nodes, config.OtherSite = fmt.Sprintf("b%d", os.Getpid()%1_000_000),
		agent, 2, true
	config.FenceReboot, config.Tied, config.RestToken = -1, true, true
	// the tree of test/pages
	config.Packages = []string{"openssh-server", "openssh-client", "rsync", "pgbackrest", "barman", "barman-cli"}
	config.Params["sync_outsiders"], config.Params["permanent_slots"] = "barman_receive_wal", "barman"
	config.PGConf["wal_retrieve_retry_interval"] = "5s" // the default: each retry runs restore_command
	config.Ops = lab.RecommendedOps(agent)
	for n, op := range config.Ops {
		if op.Name == "promote" {
			config.Ops[n].Timeout = 2 * time.Minute // as docs/topologies.md says
		}
	}
	l, err := lab.Up(t.Context(), config, nil)
	require.NoError(t, err)
	c := cluster{l, t}
	t.Cleanup(func() {
		for _, node := range []string{"n1", "n2"} {
			if t.Failed() {
				t.Log(l.ReadLog(node, "/var/log/syslog"), l.ReadLog(node, "/var/log/postgresql/postgresql.log"))
			}
		}
		assert.NoError(t, l.Down(context.Background()))
	})
	c.run(vault, `ssh-keygen -q -t ed25519 -N '' -f /srv/shared/key
		install -D -o barman /srv/shared/key.pub ~barman/.ssh/authorized_keys -m 600
		cat >/etc/barman.d/main.conf <<END
[main]
description = main
conninfo = host=`+l.VIP()+` user=postgres dbname=postgres connect_timeout=2
streaming_conninfo = host=`+l.VIP()+` user=replicator connect_timeout=2
backup_method = postgres
streaming_archiver = on
slot_name = barman
END
`+sshd)
	for _, node := range []string{"n1", "n2"} {
		c.run(node, `install -d -o postgres -m 700 ~postgres/.ssh; install -o postgres -m 600 /srv/shared/key ~postgres/.ssh/id_ed25519
			printf 'StrictHostKeyChecking no\nLogLevel ERROR\n' >~postgres/.ssh/config; sync`)
	}
	c.sql("n1", "create table written (batch int, n int)")
	return c
}

func psql(query string) string { return `runuser -u postgres -- psql -qAtc "` + query + `"` }

func (c cluster) sql(node, query string) string {
	c.t.Helper()
	out, err := c.SQL(c.t.Context(), node, query)
	require.NoError(c.t, err)
	return out
}

// write returns when a batch of rows is acknowledged.
func (c cluster) write(node string, batch int) {
	c.t.Helper()
	c.sql(node, fmt.Sprintf("insert into written select %d, generate_series(1, 1000)", batch))
}

func (c cluster) run(node, line string) {
	c.t.Helper()
	_, err := c.Run(c.t.Context(), node, "bash", "-ec", line)
	require.NoError(c.t, err)
}

// await waits until a command line succeeds with an output that has all of texts.
func (c cluster) await(node, line string, texts ...string) {
	c.t.Helper()
	began, out := time.Now(), ""
	require.EventuallyWithT(c.t, func(t *assert.CollectT) {
		r, err := c.Exec(c.t.Context(), node, lab.ExecOptions{}, "bash", "-c", line)
		require.NoError(t, err)
		out = r.Stdout + r.Stderr
		assert.Zero(t, r.Code, out)
		for _, text := range texts {
			assert.Contains(t, strings.Join(strings.Fields(out), " "), text) // lines are wrapped
		}
	}, 150*time.Second, time.Second, "%s# %s", node, line)
	c.t.Logf("%s# %s (after %s)\n%s", node, line, time.Since(began).Round(time.Second), out)
}

// awaitBarman runs Barman's cron job until its receiver has that sync_state, and has flushed all WAL.
func (c cluster) awaitBarman(primary, state string) {
	c.t.Helper()
	query := "select 'Barman is ' || sync_state from pg_stat_replication where application_name = " +
		"'barman_receive_wal' and flush_lsn = pg_current_wal_lsn()"
	c.await(vault, `runuser -u barman -- barman -q cron; sleep 2; psql -h `+primary+` -U postgres -Atc "`+query+`"`,
		"Barman is "+state)
}

// awaitPrimary waits until a node is promoted, and wants all batches up to last there.
func (c cluster) awaitPrimary(node string, last int) {
	c.t.Helper()
	c.await(node, psql("select 'promoted' where not pg_is_in_recovery()"), "promoted")
	require.Equal(c.t, fmt.Sprint(last*1000), c.sql(node, "select count(*) from written"))
}
