//go:build lab && soak

package pages

import (
	"flag"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

var soakFor = flag.Duration("soak", 20*time.Minute, "how long the load lasts; at most 45m")

// The quick start's short token loses no node while pgbench writes, and each node has a busy loop for each CPU.
func TestLoadFencesNoNodeOnHosts(t *testing.T) {
	r := newHosts(t, "k", lab.HostsInstalled)
	c := r.quickStart()
	require.Contains(t, r.output("n1", "corosync-cmapctl -g totem.token"), "= 1500\n")
	state := func() []string { // a node that leaves the membership, however briefly, changes its join_count
		started, err := r.SQL(r.ctx, c.write(), "select pg_postmaster_start_time()")
		require.NoError(t, err)
		return []string{started, r.output("n1", "corosync-cmapctl runtime.members")}
	}
	before := state()

	seconds := int(soakFor.Seconds())
	pgbench := "PGDATABASE=shop PGPASSWORD=" + password + " pgbench --host " + r.VIP() + " --username shop "
	r.as("n2", pgbench+"--initialize --quiet --scale 10")
	for range runtime.NumCPU() {
		require.NoError(t, r.onAll(fmt.Sprintf("systemd-run timeout %d sh -c 'while :; do :; done'", seconds)))
	}
	_, lost := c.during("pgbench", func() {
		t.Log(r.output("n2", fmt.Sprintf("%s--client 8 --jobs 2 --time %d", pgbench, seconds)))
	})

	assert.Empty(t, lost)
	resets, err := r.Fencings()
	require.NoError(t, err)
	assert.Empty(t, resets)
	assert.Equal(t, before, state())
	for _, n := range r.Nodes() {
		t.Logf("%s:\n%s", n.Name, r.output(n.Name,
			"cat /proc/loadavg; corosync-cmapctl -m stats stats.srp.operational_token_lost stats.schedmiss"))
	}
}
