//go:build lab

package pages

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/forecast"
	"pgsqlms/test/lab"
)

// aftermath is what becomes of the nodes that are not lost.
type aftermath struct {
	primary string // empty without one
	resets  bool   // their watchdogs reset them
}

// The forecast has its own copy of the rules of Corosync's auto_tie_breaker and of sbd. This compares it with those
// programs.
func TestForecastOnHosts(t *testing.T) {
	r := newHostsWithSpares(t, "fc", lab.HostsInstalled, 1)
	h := inUse{r, r.quickStart()}
	detach, err := r.AttachSharedDisk(r.ctx)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, detach()) })
	r.part("a disk", func() { r.as("n1", "sbd -d "+lab.SharedDisk+" create"); r.restartSBD(lab.SharedDisk) })
	r.part("a disk, and freeze", func() { h.lose("freeze", aftermath{primary: "n1"}, "n2", "n3") })
	r.part("a disk, and stop", func() { h.lose("stop", aftermath{}, "n2", "n3") })
	r.part("no disk", func() { r.restartSBD("") })
	r.part("no disk, and ignore", func() { h.lose("ignore", aftermath{resets: true}, "n2", "n3") })

	r.Lab = r.Cluster(r.VIP(), "n1", "n2", "n3", "n4")
	r.part("four nodes", func() {
		r.setQuorumPolicy("stop")
		r.prepareSpare("n4")
		h.apply(addNode)
		r.asked("n1", 0, "AutoTieBreaker", "corosync-quorumtool -s")
	})
	r.part("the tie breaker remains", func() { h.lose("stop", aftermath{primary: "n1"}, "n3", "n4") })
	r.part("the tie breaker is lost", func() { h.lose("stop", aftermath{resets: true}, "n1", "n2") })
}

func (r *reader) setQuorumPolicy(policy string) {
	r.as("n1", "crm_attribute --name no-quorum-policy --update "+policy+"; crm_resource --wait")
}

// lose asks for the forecast under a no-quorum-policy, pulls the cords of some nodes, and brings those back.
func (h inUse) lose(policy string, want aftermath, lost ...string) {
	h.giveRole("n1")
	h.setQuorumPolicy(policy)
	var shown struct{ Forecasts []forecast.Forecast }
	said := h.output("n1", "pgsqlms explain --if-lost "+strings.Join(lost, " ")+" --output json || [ $? = 1 ]")
	require.NoError(h.t, json.Unmarshal([]byte(said), &shown))
	require.Len(h.t, shown.Forecasts, 1)
	f := shown.Forecasts[0]
	h.t.Log(f.Headline())
	assert.Empty(h.t, f.Unknown)
	assert.Equal(h.t, want, aftermath{f.Primary, strings.Contains(f.Reason, "watchdogs reset")})

	began := time.Now()
	for _, node := range lost {
		require.NoError(h.t, h.PullCord(h.ctx, node))
	}
	// Corosync's timeouts, sbd's margin and the watchdog's timeout add up to 20 s.
	require.NoError(h.t, lab.Pause(h.ctx, 40*time.Second))
	require.NoError(h.t, lab.Await(h.ctx, stateBound, time.Second, func(ctx context.Context) error {
		if found := h.aftermathOf(ctx, began, lost); found != want {
			return fmt.Errorf("found %+v, expected %+v", found, want)
		}
		return nil
	}))
	if f.Writes() {
		assert.Equal(h.t, f.Primary, h.c.write())
	}

	// Without a quorum, nothing has fenced them. These hosts boot in seconds, so a fencing would hit one that is back.
	nodes := h.Nodes()
	survivor := nodes[slices.IndexFunc(nodes, func(n lab.Node) bool { return !slices.Contains(lost, n.Name) })].Name
	for _, node := range lost {
		h.asked(survivor, 0, "", "crmadmin --dc_lookup --timeout 10s && stonith_admin --confirm "+node)
	}
	for _, node := range lost {
		require.NoError(h.t, h.PlugCord(h.ctx, node))
	}
	h.awaitWhole()
	h.c.assertAllKept()
}

func (r *reader) aftermathOf(ctx context.Context, since time.Time, lost []string) (found aftermath) {
	resets, err := r.Fencings()
	require.NoError(r.t, err)
	for _, n := range r.Nodes() {
		if slices.Contains(lost, n.Name) {
			continue
		}
		if standby, err := r.SQL(ctx, n.Name, "select pg_is_in_recovery()"); err == nil && standby == "f" {
			found.primary = n.Name
		}
		isReset := func(f lab.Fencing) bool { return f.Victim == n.Name && f.Answered.After(since) }
		found.resets = found.resets || slices.ContainsFunc(resets, isReset)
	}
	return found
}

// restartSBD restarts the cluster with a disk for sbd, or with none.
func (r *reader) restartSBD(disk string) {
	r.as("n1", "pcs resource disable pgsqld-clone --wait; pcs cluster stop --all")
	require.NoError(r.t, r.onAll("sed -i /^SBD_DEVICE=/d /etc/default/sbd; "+
		"echo SBD_DEVICE="+disk+" >>/etc/default/sbd; sync"))
	r.as("n1", "pcs cluster start --all --wait; pcs resource enable pgsqld-clone")
	r.awaitWhole()
}
