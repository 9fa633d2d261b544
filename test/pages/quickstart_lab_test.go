//go:build lab

package pages

import (
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// The quick start on bare hosts that boot at once, from the built package. Then the primary's cord is pulled together
// with its BMC, and put back.
func TestQuickStartOnHosts(t *testing.T) {
	r := atHosts(t, "q", lab.Config{Systemd: lab.HostsBare, Nodes: 3, FenceReboot: time.Second})
	began := time.Now()
	r.try("quickstart.md")
	t.Logf("the page took %.0f s", time.Since(began).Seconds())
	for _, n := range r.Nodes() {
		// A standby reconnects once more, when it gets its slot. The drill's repair has kept some WAL.
		r.asked(n.Name, 0, "", "pgsqlms check >/run/said; ! grep ^warning /run/said | grep -v 'free space'")
	}

	c := r.startClients()
	require.Equal(t, "n1", c.failOver("pull"))
	r.as("n2", "PGPASSWORD="+password+" psql -h "+r.VIP()+" -U shop -c 'insert into orders values (1)'")
	require.NoError(t, r.PlugCord(r.ctx, "n1"))
	r.awaitWhole()
	assert.False(t, c.waitForQuickBoot())
	r.assertHistoryInventsNoCause()
	c.assertAllKept()
}

// Each refusal of init --nodes names its cause and leaves PostgreSQL alone. A later run succeeds, also after a
// power loss.
func TestRefusalsOfANewClusterOnHosts(t *testing.T) {
	r := newHosts(t, "qr", lab.HostsInstalled)
	r.installAgent()
	const create = "pgsqlms init --yes --machines physical --hacluster-password-file /root/password --nodes n1,n2"
	const started = "select pg_postmaster_start_time()"
	before := r.sqlOn("n1", started)
	const inPlan, inStep = 1, 3 // exit codes
	refused := func(more string, code int, cause string) {
		r.expect(step{words: []string{"n1"}, script: create + more, code: code}, cause)
		require.Equal(t, before, r.sqlOn("n1", started))
	}
	r.as("n1", "echo wrong >/root/password")
	refused("", inPlan, "docs/two-nodes.md")
	r.as("n3", "systemctl stop pcsd")
	refused(",n3", inPlan, "n3 cannot be reached")
	r.as("n3", "systemctl start pcsd")
	r.as("n1", "cp /etc/hosts /root; echo 127.0.1.1 n1 >>/etc/hosts")
	refused(",n3", inPlan, "resolves to 127.0.1.1")
	r.as("n1", "cp /root/hosts /etc")
	refused(",n3", inStep, "password is incorrect")
	r.as("n1", "echo "+password+" >/root/password")
	r.as("n2", "sed -i.example s/node1/other/ /etc/corosync/corosync.conf")
	refused(",n3", inStep, "n2 is in a cluster of other")
	r.as("n2", "grep other /etc/corosync/corosync.conf; mv /etc/corosync/corosync.conf.example /etc/corosync/corosync.conf")

	// The power fails when pcs has written corosync.conf, before init learns of it. n3 has not got that file.
	r.as("n1", `setsid `+create+`,n3 >/root/out 2>&1 & for try in $(seq 30000); do
		if grep -qs n3 /etc/corosync/corosync.conf; then kill -STOP $!; exit; fi; sleep 0.01; done; cat /root/out; exit 1`)
	require.NoError(t, r.PullCord(r.ctx, "n1"))
	require.NoError(t, r.PlugCord(r.ctx, "n1"))
	require.NoError(t, r.AwaitBoot(r.ctx, "n1"))
	r.as("n3", "rm -f /etc/corosync/corosync.conf")
	before = r.sqlOn("n1", started)

	r.as("n3", "mount --bind /etc/hostname /dev/watchdog")
	refused(",n3", inStep, "on node 'n3'")
	r.as("n3", "umount /dev/watchdog")
	r.expect(step{words: []string{"n1"}, script: create + ",n3"}, "done in")
	r.expect(step{words: []string{"n1"}, script: create + ",n3"}, "nothing to do")
}

// assertHistoryInventsNoCause is for nodes that were back from a reset before their fencing had ended.
func (r *reader) assertHistoryInventsNoCause() {
	for _, n := range r.Nodes() {
		r.asked(n.Name, 0, "", "COLUMNS=200 pgsqlms history")
		assert.NotRegexp(r.t, "standby mode|shut down", r.said)
	}
}

// waitForQuickBoot boots the primary's node right after its loss. It reports whether the clients write again only when
// Pacemaker runs there.
func (c *clients) waitForQuickBoot() (waited bool) {
	r, old := c.r, c.write()
	c.during("a failover with a quick boot", func() {
		require.NoError(r.t, r.KillNode(r.ctx, old))
		require.NoError(r.t, r.Boot(r.ctx, old))
		c.write()
		waited = r.output(old, "pgrep -x pacemakerd || true") != ""
	})
	r.awaitWhole()
	return waited
}

var recapChanged = regexp.MustCompile(`(?m)^n\d +: ok=1 +changed=(\d) +unreachable=0 +failed=0`)

// runPlaybook runs the playbook of setup.md from the client, and wants it to change so many things on each node.
func (r *reader) runPlaybook(changes int) {
	r.t.Helper()
	undo := r.rename("ansible-playbook", "LC_ALL=C.UTF-8 ansible-playbook")
	defer undo()
	r.as(lab.Client, "rm -f /root/pgsqlms.yml")
	said := r.perform(task{"setup.md", "Ansible"})
	recap := recapChanged.FindAllStringSubmatch(said, -1)
	require.Len(r.t, recap, len(r.Nodes()), said)
	for _, node := range recap {
		assert.Equal(r.t, strconv.Itoa(changes), node[1], said)
	}
}
