//go:build lab

package cascade

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"pgsqlms/test/lab"
)

func TestMain(m *testing.M) {
	lab.Hook()
	os.Exit(m.Run())
}

// cluster is a lab whose first primary is n1.
type cluster struct {
	*lab.Lab
	t *testing.T
}

// up brings up a lab with sync=strict and slots, in which n3 streams from n2. PostgreSQL's own timeouts are too long to
// help.
func up(t *testing.T, hostList bool) cluster {
	t.Helper()
	agent, err := filepath.Abs("../../../bin/pgsqlms")
	require.NoError(t, err)
	l, err := lab.Up(t.Context(), lab.Config{
		Name: fmt.Sprintf("c%d", os.Getpid()%1_000_000), Agent: agent, Params: map[string]string{
			"sync": "strict", "slots": "true",
		},
		PGConf: map[string]string{"max_slot_wal_keep_size": "1GB"}, HostList: hostList, Patient: true, FenceReboot: -1,
		Tied: true, RestToken: true,
	}, nil)
	require.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			for _, n := range l.Nodes() {
				out, _ := l.Run(context.Background(), n.Name, "sh", "-c",
					"grep -h 'pgsqlms(' /var/log/pacemaker/pacemaker.log | tail -40")
				t.Logf("%s:\n%s", n.Name, out)
			}
		}
		assert.NoError(t, l.Down(context.Background()))
	})
	c := cluster{l, t}
	c.await("n1", psql("create table t (n int)"))
	c.await("n1", upstream("n3", "-v n2"))
	c.streams("n3", "n2")
	return c
}

func upstream(node, change string) string {
	return "crm_attribute -t nodes -N " + node + " -n pgsqld-upstream " + change
}

func psql(statement string) string {
	return `timeout 20 su postgres -c "cd /; psql -Atc \"` + statement + `\""`
}

var write = psql("insert into t values (1)")

// await waits until a command line succeeds with an output that has all of texts, and logs how long that took.
func (c cluster) await(node, line string, texts ...string) (out string) {
	c.t.Helper()
	began := time.Now()
	require.EventuallyWithT(c.t, func(t *assert.CollectT) {
		r, err := c.Exec(c.t.Context(), node, lab.ExecOptions{}, "bash", "-c", line)
		out = r.Stdout + r.Stderr
		assert.NoError(t, err)
		assert.Zero(t, r.Code, out)
		for _, text := range texts {
			assert.Contains(t, out, text)
		}
	}, 2*time.Minute, 500*time.Millisecond, "%s# %s", node, line)
	c.t.Logf("%.1f s: %s# %s\n%s", time.Since(began).Seconds(), node, line, out)
	return out
}

// once runs a command line that has to succeed.
func (c cluster) once(node, line string) {
	c.t.Helper()
	began := time.Now()
	out, err := c.Run(c.t.Context(), node, "bash", "-c", line+" 2>&1")
	c.t.Logf("%.1f s: %s# %s\n%s", time.Since(began).Seconds(), node, line, out)
	require.NoError(c.t, err)
}

func (c cluster) streams(node, from string) {
	c.t.Helper()
	c.await(from, psql("select application_name from pg_stat_replication where state = 'streaming'"), node)
}

func TestFaults(t *testing.T) {
	c := up(t, false)
	c.await("n1", "pgsqlms status", "all is well", "-1000")
	c.await("n3", "pgsqlms status", "all is well")
	c.await("n3", `printf 'GET /replica?lag=1MB HTTP/1.0\r\n\r\n' | pgsqlms http | head -1`, "200")
	c.await("n3", `printf 'GET /sync HTTP/1.0\r\n\r\n' | pgsqlms http | head -1`, "503")

	t.Log("the upstream gets no more WAL")
	require.NoError(t, c.SignalPostgres(t.Context(), "n2", "walreceiver", unix.SIGSTOP))
	c.once("n1", write)
	require.NoError(t, c.SignalPostgres(t.Context(), "n2", "walreceiver", unix.SIGCONT))
	c.streams("n3", "n2")

	t.Log("the upstream is lost")
	require.NoError(t, c.KillNode(t.Context(), "n2"))
	c.once("n1", write)
	// or the fencing hits it after its boot
	c.await("n1", `crm_mon --output-as=xml | grep 'node name="n2".* online="false".* unclean="false"'`)
	require.NoError(t, c.Boot(t.Context(), "n2"))
	c.streams("n3", "n2")
	c.await("n1", "pgsqlms status", "all is well", "-1000")

	t.Log("the primary is lost")
	require.NoError(t, c.KillNode(t.Context(), "n1"))
	c.await("n2", write)
}

func TestCommands(t *testing.T) {
	c := up(t, true)
	assert.NotContains(t, c.await("n3", "pgsqlms check; true"), "primary_conninfo on")
	c.await("n1", "! pgsqlms switchover n3 --yes", "the primary's shutdown would not wait for it")
	c.await("n1", "pgsqlms status", "all is well")
	c.once("n1", "pgsqlms switchover n2 --yes")
	c.await("n3", "! grep primary_conninfo "+c.PGData()+"/postgresql.auto.conf") // its upstream is the primary now

	c.await("n2", upstream("n3", "-v n1"))
	c.streams("n3", "n1")
	c.once("n3", "pgsqlms rejoin --clone --yes")
	c.streams("n3", "n1")

	c.await("n2", upstream("n1", "-v n3"))
	c.await("n2", "pgsqlms status", "outside the cycle")
	c.streams("n3", "n2")
	c.await("n2", upstream("n3", "-D")) // which ends the cycle
	c.streams("n1", "n3")
	c.await("n2", upstream("n1", "-D"))
	c.streams("n1", "n2")
	c.await("n1", "! grep primary_conninfo "+c.PGData()+"/postgresql.auto.conf")
}
