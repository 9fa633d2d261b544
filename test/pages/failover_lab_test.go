//go:build lab

package pages

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// The primary and a standby are lost, with commits that n3 lacks. n3 serves alone, also after a restart, until n2 is
// replaced and n1 returns.
func TestFailoverOnHosts(t *testing.T) {
	const force = "pgsqlms failover --allow-data-loss --yes"
	r := newHosts(t, "v", lab.HostsInstalled)
	c := r.quickStart()
	r.asked("n3", 0, "nothing to do: n1 is the primary", "pgsqlms failover")
	sender, err := r.SQL(r.ctx, "n1", "select pid from pg_stat_replication where application_name = 'n3'")
	require.NoError(t, err)
	r.as("n1", "kill -STOP "+sender) // a stopped receiver could still read its socket later
	c.write()

	_, lost := c.during(twoLost.heading, func() {
		r.loseAllButN3()
		r.asked("n3", 1, "no quorum", force)
		r.perform(twoLost)
		r.perform(forcedPromotion)
		t.Log(r.said)
	})
	assert.NotEmpty(t, lost)

	_, lostSince := c.during("a restart of the last node's PostgreSQL", func() {
		r.as("n3", "pcs resource disable pgsqld-clone --wait; pcs resource enable pgsqld-clone")
	})
	assert.Equal(t, lost, lostSince)

	r.newMachine()
	c.replaceAtSecondAttempt()

	_, lostSince = c.during("the return of the old primary", func() {
		require.NoError(t, r.PlugCord(r.ctx, "n1"))
		require.NoError(t, r.await([]string{"online n1", "diverged n1", "idle"}))
		r.asked("n1", 1, "it may hold acknowledged commits", "pgsqlms status")
		r.expect(step{words: []string{"n1"}, script: "pgsqlms rejoin --yes --checkpoint"}, "Would be lost")
		r.awaitWhole()
	})
	assert.Equal(t, lost, lostSince)
	r.asked("n3", 0, "all is well", "pgsqlms status")
	assert.Regexp(t, `Expected votes: +3`, r.output("n3", "corosync-quorumtool -s"))

	require.NoError(t, r.await([]string{"ready", "candidate n1", "idle"}))
	r.as("n3", "pgsqlms switchover n1 --yes")
	r.asked("n1", 0, "needs 1 of n2, n3", "pgsqlms status")
	c.during("a failover that is interrupted", func() {
		r.loseAllButN3()
		r.perform(twoLost)
		r.asked("n3", 1, "May be lost", "pgsqlms failover")
		r.killAt("n3", force, "n3 may be promoted", 1)
		r.expect(step{words: []string{"n3"}, script: force}, "n3 is the primary")
	})
}

// replaceAtSecondAttempt takes the way back once Corosync has stopped on the last node, and then replaces n2.
func (c *clients) replaceAtSecondAttempt() {
	r := c.r
	forth, back := r.stepsAround(replaceBesideOne)
	stop := forth[2]
	stop.script, _, _ = strings.Cut(stop.script, " &&\npcs cluster node add")
	// n3 stays the primary
	quorum := slices.DeleteFunc(r.stepsOf(twoLost), func(s step) bool { return s.kind == "until" })
	assert.Less(r.t, c.keepsPrimary(replaceBesideOne,
		slices.Concat(forth[:2], []step{stop}, back[:1], quorum, back[1:])...), briefGap)
	assert.Contains(r.t, r.output("n3", "cat /etc/corosync/corosync.conf"), "name: n2")

	r.asked("n3", 0, `"nothing"`, "pgsqlms remove n2 --dry-run --output json")
	assert.Less(r.t, c.keepsPrimary(replaceBesideOne, forth...), briefGap)
}

// loseAllButN3 pulls the other nodes' cords. It waits until the watchdog has reset n3, and Pacemaker runs there again.
func (r *reader) loseAllButN3() {
	r.t.Helper()
	const node = "n3"
	earlier, err := r.Fencings()
	require.NoError(r.t, errors.Join(err, r.PullCord(r.ctx, "n1"), r.PullCord(r.ctx, "n2")))
	require.NoError(r.t, lab.Await(r.ctx, stateBound, lookEvery, func(ctx context.Context) error {
		all, err := r.Fencings()
		if err != nil ||
			!slices.ContainsFunc(all[len(earlier):], func(f lab.Fencing) bool { return f.Victim == node }) {
			return errors.Join(err, errors.New(node+" was not reset"))
		}
		_, err = r.Run(ctx, node, "systemctl", "is-active", "pacemaker")
		return err
	}))
}
