//go:build lab

// Package kinds tests delayed, nosync and voting nodes in the lab.
package kinds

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

// cluster is a lab with sync=prefer, whose first primary is n1.
type cluster struct {
	*lab.Lab
	t *testing.T
}

func up(t *testing.T) cluster {
	t.Helper()
	agent, err := filepath.Abs("../../../bin/pgsqlms")
	require.NoError(t, err)
	l, err := lab.Up(t.Context(), lab.Config{
		Name: fmt.Sprintf("k%d", os.Getpid()%1_000_000), Agent: agent, Params: map[string]string{"sync": "prefer"},
		FenceReboot: -1, Tied: true, RestToken: true,
	}, nil)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, l.Down(context.Background())) })
	return cluster{l, t}
}

// shell runs a command line on a node, and returns all its output and its exit code.
func (c cluster) shell(node, line string) (string, int) {
	r, err := c.Exec(c.t.Context(), node, lab.ExecOptions{}, "bash", "-c", line)
	if err != nil {
		return err.Error(), -1
	}
	return r.Stdout + r.Stderr, r.Code
}

// run wants a command line to end with an exit code, and returns its output.
func (c cluster) run(node, line string, want int) string {
	c.t.Helper()
	out, code := c.shell(node, line)
	c.t.Logf("%s# %s\n%s", node, line, out)
	require.Equal(c.t, want, code)
	return out
}

// await waits until a command line succeeds with an output that has all of texts.
func (c cluster) await(node, line string, texts ...string) (out string) {
	c.t.Helper()
	require.EventuallyWithT(c.t, func(t *assert.CollectT) {
		var code int
		out, code = c.shell(node, line)
		assert.Zero(t, code, out)
		for _, text := range texts {
			assert.Contains(t, out, text)
		}
	}, 2*time.Minute, time.Second, "%s# %s", node, line)
	c.t.Logf("%s# %s\n%s", node, line, out)
	return out
}

func psql(statement string) string {
	return `timeout 5 su postgres -c "cd /; psql -Atc \"` + statement + `\""`
}

var list = psql("show synchronous_standby_names")

// http returns the command line that asks this node's health check.
func http(path string) string {
	return `printf 'GET ` + path + ` HTTP/1.0\r\n\r\n' | pgsqlms http | head -1`
}

func (c cluster) setDelay(value string) {
	c.run("n3", psql("alter system set recovery_min_apply_delay = '"+value+"'")+" && "+psql("select pg_reload_conf()"),
		0)
}

func TestDelayedStandby(t *testing.T) {
	const attribute = "crm_attribute -t nodes -N n3 -n pgsqld-apply-delay -G -q -d none"
	c := up(t)
	c.setDelay("1h")
	c.await("n1", attribute, "1h0m0s")
	c.await("n1", list, `ANY 1 ("n2")`)
	c.run("n1", psql("create table t as select generate_series(1, 500000)"), 0)
	c.await("n2", psql("select count(*) from t"), "500000") // until then, n2 has a notice of its own
	assert.NotContains(t, c.await("n2", "pgsqlms status", "n3: never the primary (delayed by"), "Notices")
	assert.Contains(t, c.run("n1", "pgsqlms switchover n3 --yes", 1), "it is never the primary")
	c.await("n3", http("/replica"), "503")

	// The restart leaves n3 without a WAL receiver for an hour, and makes n2 the primary.
	c.run("n1", "pgsqlms restart --yes", 0)
	c.await("n2", list, `ANY 1 ("n1")`)
	c.await("n3", "pgsqlms status", "the delayed standby streams when")
	assert.NotContains(t, c.await("n3", "pgsqlms check"), "delay")

	require.NoError(t, c.KillNode(t.Context(), "n2"))
	c.await("n1", psql("insert into t values (0)"))
	assert.Empty(t, strings.TrimSpace(c.run("n1", list, 0)))

	c.setDelay("0")
	c.await("n1", attribute, "none")
	c.await("n1", list, `ANY 1 ("n3")`)
}

func TestNoSyncAndAVotingNode(t *testing.T) {
	const constraint = `cibadmin --create --scope constraints --xml-text '<rsc_location rsc="pgsqld-clone" ` +
		`score="-INFINITY" %s/>'`
	c := up(t)
	c.await("n1", list, "n2", "n3")
	c.run("n1", "for a in nosync noloadbalance; do crm_attribute -t nodes -N n2 -n pgsqld-$a -v true; done", 0)
	c.await("n1", list, `ANY 1 ("n3")`)
	c.await("n2", http("/replica"), "503")
	c.await("n3", http("/replica"), "200")
	c.run("n1", "crm_attribute -t nodes -N n2 -n pgsqld-nosync -D", 0)

	c.run("n1", fmt.Sprintf(constraint, `id="votes" node="n3" resource-discovery="never"`)+" && crm_resource --wait", 0)
	c.run("n3", "sed -i /^postgres:/d /etc/passwd && rm -r /var/lib/postgresql/*", 0)
	c.await("n1", list, `ANY 1 ("n2")`)
	for node, verdict := range map[string]string{"n1": "all is well", "n3": "1 notice"} {
		c.await(node, "pgsqlms status", verdict, "quorum only")
		c.await(node, "pgsqlms status --output nagios", "OK - n1 is the primary")
		assert.NotContains(t, c.await(node, "pgsqlms check"), "votes")
	}
	c.run("n3", "pgsqlms switchover --yes", 1)

	c.run("n1", fmt.Sprintf(constraint, `id="never" node="n2" role="Promoted"`), 0)
	c.await("n1", "pgsqlms status", ": no other node could be promoted\n", "no other node can be promoted")
	assert.Contains(t, c.run("n2", "pgsqlms restart --yes", 0), "n1 is a primary again")
}

// n3 has neither the agent nor PostgreSQL. Its vote keeps the quorum, and no election waits for it.
func TestAVoterWithoutAnySoftware(t *testing.T) {
	const voter = `<rsc_location id="no-pgsql-n3" rsc="pgsqld-clone" node="n3" score="-INFINITY" ` +
		`resource-discovery="never"/>`
	for name, optIn := range map[string]bool{"opt-out": false, "opt-in": true} {
		t.Run(name, func(t *testing.T) {
			c := up(t)
			c.run("n1", create(voter)+" && crm_resource --wait", 0)
			if optIn {
				c.optIn()
			}
			c.run("n3", "rm -r "+c.Agent()+" /usr/sbin/pgsqlms /usr/lib/postgresql /etc/postgresql "+
				"/var/lib/postgresql/* /var/lib/pgsqlms /run/resource-agents/pgsqlms-* && "+
				"sed -i /^postgres:/d /etc/passwd && sync", 0)
			c.rejoinsCluster("n3")
			c.await("n1", list, `ANY 1 ("n2")`)
			c.await("n1", psql("create table t as select 1 x"))
			c.await("n1", "pgsqlms status", "all is well", "quorum only")
			c.await("n1", "pgsqlms status --output nagios", "OK - n1 is the primary")
			c.await("n1", "pgsqlms check")
			c.run("n1", "pgsqlms switchover --yes", 0)
			c.await("n2", "pgsqlms status --output nagios", "OK - n2 is the primary")

			c.installCommand("n3")
			c.await("n3", "pgsqlms status", "1 notice", "quorum only", "this node has no PostgreSQL")
			c.await("n3", "pgsqlms status --output nagios",
				"OK - n2 is the primary, as far as Pacemaker and the agents know")
			c.await("n3", "pgsqlms check", "no instance is checked")

			require.NoError(t, c.KillNode(t.Context(), "n2"))
			c.await("n1", psql("insert into t select x + 1 from t"), "INSERT 0 1")
			c.await("n3", "pgsqlms status --output nagios; test $? = 2",
				"CRITICAL - n1 is the primary, and no other node could take its place")
			assert.NotContains(t, c.run("n3", "pgsqlms status", 1), "Failed actions")
		})
	}
}

// create returns the command line that adds a constraint.
func create(constraint string) string {
	return "cibadmin --create --scope constraints --xml-text '" + constraint + "'"
}

// optIn lets the resources run on n1 and n2, and then nowhere else.
func (c cluster) optIn() {
	for _, resource := range []string{lab.CloneResource, lab.VIPResource, lab.FenceResource} {
		for _, node := range []string{"n1", "n2"} {
			c.run("n1", create(fmt.Sprintf(`<rsc_location id="%[1]s-on-%[2]s" rsc="%[1]s" node="%[2]s" score="0"/>`,
				resource, node)), 0)
		}
	}
	c.run("n1", "crm_attribute -n symmetric-cluster -v false && crm_resource --wait", 0)
}

// rejoinsCluster restarts Corosync and Pacemaker on a node, so that the cluster has to probe it anew.
func (c cluster) rejoinsCluster(node string) {
	require.NoError(c.t, c.StopCluster(c.t.Context(), node))
	require.NoError(c.t, c.StartCluster(c.t.Context(), node))
}

// installCommand gives a node the program, and no resource agent.
func (c cluster) installCommand(node string) {
	program, err := os.ReadFile(c.Config().Agent)
	require.NoError(c.t, err)
	require.NoError(c.t, c.WriteFile(node, "/usr/sbin/pgsqlms", program, 0o755, ""))
}
