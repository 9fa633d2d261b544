//go:build lab

package pages

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// fencing.md on hosts that boot systemd, and the table at its beginning. Each part goes on with the cluster of the one
// before.
func TestFencingOnHosts(t *testing.T) {
	r := newHosts(t, "f", lab.HostsInstalled)
	r.part("setup", func() {
		r.setUpCorosync()
		require.NoError(r.t, r.followForth(watchdogSetup.page, watchdogSetup.heading))
		require.NoError(r.t, r.fault("busy", "n1"))
		r.runPlaybook(1)
		r.awaitWhole()
		_, err := r.AdmitClient()
		require.NoError(r.t, err)
	})
	h := inUse{r, r.clientsOf(clientLogin())}
	h.part("clean stop", func() {
		h.as("n3", "sed -i /SBD_SYNC_RESOURCE_STARTUP/d /etc/default/sbd")
		assert.Contains(h.t, h.output("n3", "pgsqlms check --output json || true"), "lacks SBD_SYNC")
		h.as("n3", "pgsqlms join --yes; systemctl stop corosync && pcs cluster start --wait")
		h.awaitWhole()
		assert.NotContains(h.t, h.output("n3", "pgsqlms check --output json"), "/etc/default/sbd")
	})
	h.part("watchdog alone", h.fenceByWatchdog)
	h.part("both levels", h.fenceByLevels)
	h.part("ways back", func() {
		h.revert(task{fencingPage, "The watchdog as the second level"})
		h.revert(task{fencingPage, "IPMI"})
		h.apply(task{fencingPage, "IPMI"})
		_, back := h.stepsAround(watchdogSetup)
		h.c.keepsRows(watchdogSetup, back)
		h.as("n2", "! pgrep -x sbd")
	})
	h.part("IPMI alone", h.c.waitForConfirmation)
}

var watchdogSetup = task{"fencing.md", "Set up the watchdog"}

func (h inUse) fenceByWatchdog() {
	h.apply(leaseOptOut)
	frozen := h.c.failOver("freeze")
	h.assertResetBeforePromotion(frozen, lab.ByWatchdog)
	h.awaitWhole()
	why := step{script: blockUnder(read(h.t, "docs/troubleshooting.md"), "A node was fenced")}
	assert.True(h.t, slices.ContainsFunc(h.Nodes(), func(n lab.Node) bool {
		said, err := h.block(n.Name, why)
		return err == nil && strings.Contains(said, frozen+" will be fenced")
	}), "no node's log says why %s was fenced", frozen)
	h.runPlaybook(0)
	cutOff := h.c.failOver("cut")
	h.assertResetBeforePromotion(cutOff, lab.ByWatchdog, cutOff) // sbd calls reboot(2) when the watchdog is due
	require.NoError(h.t, h.Heal(h.ctx, cutOff))
	h.awaitWhole()
}

func (h inUse) fenceByLevels() {
	require.NoError(h.t, h.AddIPMI())
	assert.NotContains(h.t, h.output("n1", "cibadmin --query"), lab.BMCPassword)
	h.perform(task{fencingPage, "Test fencing"})
	assert.Equal(h.t, lab.BMC("n3"), h.lastReset("n3").By)
	h.awaitWhole()
	unplugged := h.c.failOver("pull")
	h.typeFromText(fencingPage, h.c.write(), "pcs stonith history")
	assert.Contains(h.t, h.said, "reboot of "+unplugged)
	require.NoError(h.t, h.PlugCord(h.ctx, unplugged))
	require.NoError(h.t, h.AfterPowerLoss())
	h.awaitWhole()
}

// setUpCorosync leaves a cluster that was never started, and has the agent.
func (r *reader) setUpCorosync() {
	r.installAgent()
	require.NoError(r.t, r.run(step{words: []string{"n1", "n2", "n3"}, together: true, script: "pcs cluster destroy"}))
	r.as("n1", "pcs host auth n1 n2 n3 -u hacluster -p "+password+"; pcs cluster setup pg n1 n2 n3 --enable")
}

// awaitWhole waits until all nodes have power, and the cluster is ready.
func (r *reader) awaitWhole() {
	r.t.Helper()
	began := time.Now()
	var states []string
	for _, n := range r.Nodes() {
		states = append(states, "powered "+n.Name)
	}
	require.NoError(r.t, r.await(append(states, "ready")))
	r.t.Logf("whole after %.1f s", time.Since(began).Seconds())
}

// output is that of a script that has to succeed.
func (r *reader) output(node, script string) string {
	r.t.Helper()
	out, err := r.Run(r.ctx, node, "sh", "-ec", script)
	require.NoError(r.t, err)
	return out
}

// lastReset is the last time that any node's power was cut, which must be this node's.
func (r *reader) lastReset(node string) lab.Fencing {
	r.t.Helper()
	all, err := r.Fencings()
	require.NoError(r.t, err)
	require.NotEmpty(r.t, all, "%s was not reset", node)
	last := all[len(all)-1]
	require.Equal(r.t, node, last.Victim, "the resets: %+v", all)
	require.Empty(r.t, last.Error)
	return last
}

// assertResetBeforePromotion wants the old primary's node to have been off when its successor began a timeline.
func (r *reader) assertResetBeforePromotion(old string, by ...string) {
	r.t.Helper()
	reset := r.lastReset(old)
	assert.Contains(r.t, by, reset.By)
	primary, err := r.Primary(r.ctx)
	require.NoError(r.t, err)
	margin := r.promotionTime(primary).Sub(reset.Answered)
	r.t.Logf("%s was reset by %s %.1f s before %s was promoted", old, reset.By, margin.Seconds(), primary)
	assert.Positive(r.t, margin)
}

// promotionTime returns when a primary began its timeline.
func (r *reader) promotionTime(primary string) time.Time {
	written, err := strconv.ParseFloat(strings.TrimSpace(r.output(primary,
		`stat --format %.3Y "$(ls `+r.PGData()+`/pg_wal/*.history | tail -n 1)"`)), 64)
	require.NoError(r.t, err)
	return time.UnixMilli(int64(written * 1000))
}

// waitForConfirmation pulls the primary's cord in a cluster that has only IPMI. No node is promoted until a person
// confirms that it is off.
func (c *clients) waitForConfirmation() {
	r := c.r
	old := c.write()
	other := map[string]string{"n1": "n2", "n2": "n3", "n3": "n1"}[old]
	require.NoError(r.t, r.PullCord(r.ctx, old))
	pulled := time.Now()
	require.NoError(r.t, lab.Await(r.ctx, stateBound, time.Second, func(ctx context.Context) error {
		history, err := r.Run(ctx, other, "stonith_admin", "--history", old, "--verbose", "--output-as=xml")
		if err == nil && !strings.Contains(history, `status="failed"`) {
			err = fmt.Errorf("no fencing of %s has failed: %s", old, history)
		}
		return err
	}))
	r.t.Logf("pull %s: its fencing has failed after %.1f s", old, time.Since(pulled).Seconds())
	require.NoError(r.t, lab.Pause(r.ctx, 15*time.Second)) // longer than the wait for a watchdog, and a promotion
	_, err := r.Primary(r.ctx)
	require.ErrorContains(r.t, err, "found: none")
	require.NoError(r.t, r.run(step{words: []string{other}, script: "pgsqlms status", code: 1}))
	assert.Contains(r.t, r.said, "pcs stonith confirm "+old)
	r.expect(step{words: []string{other}, script: "pgsqlms failover --allow-data-loss --yes", code: 1},
		"refused, nothing was done")
	assert.Contains(r.t, r.said, "pcs stonith confirm "+old)

	r.as(other, "pcs stonith confirm --force "+old)
	assert.NotEqual(r.t, old, c.write())
	c.assertAllKept()
}
