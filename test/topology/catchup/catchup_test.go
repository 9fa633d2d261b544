//go:build lab

package catchup

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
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

// cluster is a lab whose first primary is n1, and whose commits wait for any standby.
type cluster struct {
	*lab.Lab
	t *testing.T
}

func up(t *testing.T) cluster {
	t.Helper()
	agent, err := filepath.Abs("../../../bin/pgsqlms")
	require.NoError(t, err)
	l, err := lab.Up(t.Context(), lab.Config{
		Name: fmt.Sprintf("u%d", os.Getpid()%1_000_000), Agent: agent, Sync: true, FenceReboot: -1, Tied: true,
		RestToken: true,
	}, nil)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, l.Down(context.Background())) })
	c := cluster{l, t}
	c.await("n1", psql("create table t (x int)"), "")
	return c
}

// await waits until a command line succeeds with that text in its output.
func (c cluster) await(node, line, text string) {
	c.t.Helper()
	began := time.Now()
	require.EventuallyWithT(c.t, func(t *assert.CollectT) {
		r, err := c.Exec(c.t.Context(), node, lab.ExecOptions{}, "bash", "-c", line)
		assert.NoError(t, err)
		assert.Zero(t, r.Code, r.Stderr)
		assert.Contains(t, r.Stdout, text)
	}, 2*time.Minute, 500*time.Millisecond, "%s# %s", node, line)
	c.t.Logf("%s# %s: %s", node, line, time.Since(began).Round(100*time.Millisecond))
}

func psql(statement string) string {
	return `timeout 10 su postgres -c "cd /; psql -Atc \"` + statement + `\""`
}

func (c cluster) awaitScore(node, score string) {
	c.await(node, "crm_attribute -t status -N "+node+" -n master-pgsqld -G", "value="+score)
}

func (c cluster) awaitPrimary(node string, rows int) {
	c.await(node, psql("select pg_is_in_recovery(), count(*), 'rows' from t"), fmt.Sprintf("f|%d|rows", rows))
}

const reconnect = "nft delete table inet t"

// leaveBehind cuts a standby off from all other servers, and commits 1000 rows.
func (c cluster) leaveBehind(node, primary string) {
	c.await(node, `nft 'add table inet t; add chain inet t i { type filter hook input priority 0; }; add rule inet t `+
		`i tcp sport 5432 drop'`, "")
	c.await(primary, psql("insert into t select generate_series(1, 1000)"), "INSERT")
}

func TestPriority(t *testing.T) {
	c := up(t)
	c.await("n1", "crm_attribute -t nodes -N n3 -n pgsqld-priority -v 10", "")
	c.awaitScore("n3", "1000")

	// n3 cannot fetch, so n2 is promoted, and stays the primary.
	c.leaveBehind("n3", "n1")
	c.await("n1", psql("select pg_terminate_backend(pid) from pg_stat_replication where application_name = 'n3'")+
		"; crm_standby -N n1 -v on", "")
	c.awaitPrimary("n2", 1000)
	c.await("n3", reconnect+" && crm_standby -N n1 -v off", "")
	c.awaitScore("n3", "1000")
	c.awaitScore("n1", "990")

	c.leaveBehind("n3", "n2")
	require.NoError(t, c.KillNode(t.Context(), "n2"))
	c.await("n3", reconnect, "")
	c.awaitPrimary("n3", 2000)
	c.await("n3", psql("insert into t values (0)"), "INSERT")
}

func TestADelayedStandbyHasTheLastCommitsAfterAColdStart(t *testing.T) {
	c := up(t)
	c.await("n3", psql("alter system set recovery_min_apply_delay = '1h'")+" && "+psql("select pg_reload_conf()"), "")
	c.awaitScore("n3", "-")
	c.leaveBehind("n2", "n1")
	for _, node := range []string{"n1", "n2", "n3"} {
		require.NoError(t, c.KillNode(t.Context(), node))
	}
	for _, node := range []string{"n2", "n3"} {
		require.NoError(t, c.Boot(t.Context(), node))
	}
	c.awaitPrimary("n2", 1000)
	c.await("n3", "! "+psql("select count(*) from t")+" | grep 1000", "") // it is still delayed
}

func TestABannedStandbyHasTheLastCommitsOfAHandover(t *testing.T) {
	c := up(t)
	c.await("n1", "crm_resource -r pgsqld-clone --ban --promoted -N n3", "")
	c.awaitScore("n3", "-")
	c.leaveBehind("n2", "n1")
	c.await("n1", psql("select pg_terminate_backend(pid) from pg_stat_replication where application_name = 'n2'")+
		"; crm_standby -N n1 -v on", "")
	c.await("n3", "pgsqlms explain; true", "waits for WAL: fetching WAL from n3")
	c.await("n2", reconnect, "")
	c.awaitPrimary("n2", 1000)
	c.await("n2", psql("insert into t values (0)"), "INSERT")
}
