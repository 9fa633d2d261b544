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

// The quick start on bare hosts, from the built package. Then the primary's cord is pulled together with its BMC, and
// put back.
func TestQuickStartOnHosts(t *testing.T) {
	r := newHosts(t, "q", lab.HostsBare)
	began := time.Now()
	r.try("quickstart.md")
	t.Logf("the page took %.0f s", time.Since(began).Seconds())
	for _, n := range r.Nodes() {
		r.asked(n.Name, 0, "", "pgsqlms check") // a standby reconnects once more, when it gets its slot
	}

	c := r.startClients()
	require.Equal(t, "n1", c.failOver("pull"))
	r.as("n2", "PGPASSWORD="+password+" psql -h "+r.VIP()+" -U shop -c 'insert into orders values (1)'")
	require.NoError(t, r.PlugCord(r.ctx, "n1"))
	r.awaitWhole()
	assert.True(t, c.waitForQuickBoot(), "fencing.md says that they do")
	r.perform(task{"fencing.md", "Machines that boot quickly"})
	assert.False(t, c.waitForQuickBoot())
	c.assertAllKept()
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
