//go:build lab

package pages

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

const (
	outageLength = 30 * time.Second // twice what a watchdog needs to reset a node without quorum
	briefGap     = 5 * time.Second  // a loaded machine may hold up a commit for so long
)

// nodes.md in the quick start's cluster. Each part goes on with the cluster of the one before.
func TestNodesOnHosts(t *testing.T) {
	r := newHosts(t, "n", lab.HostsInstalled)
	r.faults = map[string]func(context.Context, string) error{"outage": r.outage}
	c := r.quickStart()
	c.keepsPrimary(networkWork)

	r.loseForGood("n2")
	r.newMachine()
	assert.Less(t, c.keepsPrimary(replaceNode), briefGap)
	r.as("n2", "pgrep -f 'sb[d]: inquisitor'; grep -e '-n n2' /etc/default/sbd; grep STARTUP=yes /etc/default/sbd")
	r.asked("n2", 0, "all is well", "pgsqlms status")
	// n2 becomes synchronous a few monitors after its join
	r.asked("n1", 0, "in place of n3: n2", "pgsqlms remove n3 --dry-run --verbose")

	_, lost := c.during("a removal that is interrupted, and the way back", func() {
		r.killAt("n1", "pgsqlms remove n3 --yes", "waits until PostgreSQL is stopped", 1)
		r.expect(step{words: []string{"n1"}, script: "pgsqlms remove n3 --yes"}, "n3 is removed")
		r.as("n3", "pgsqlms join --yes")
		r.asked("n1", 0, "needs 1 of n2, n3", "pgsqlms status")
	})
	assert.Empty(t, lost)

	assert.Less(t, c.keepsPrimary(removeNode), briefGap)
	r.assertRemoved("n3")

	assert.Less(t, c.keepsPrimary(returnToThree), briefGap)

	r.loseForGood("n3")
	assert.Less(t, c.keepsPrimary(removeDeadNode), briefGap)
	r.assertRemoved("n3")
	require.NoError(t, errors.Join(r.PlugCord(r.ctx, "n3"), r.AwaitBoot(r.ctx, "n3")))
	r.asked("n3", 0, "partition WITHOUT quorum", "crm_mon -1 && ! pgrep -x postgres")
	r.as("n3", "pcs cluster destroy; pgsqlms leave --yes")
	assert.Empty(t, r.output("n3", "apt-mark showhold; sed -n /pgsqlms/p ~postgres/.pgpass; pgrep -x postgres || true"))

	_, lost = c.during("the loss of the last standby", func() { r.loseForGood("n2") })
	assert.Empty(t, lost)
}

// newMachine puts a prepared machine in the place of n2, whose cord is pulled.
func (r *reader) newMachine() {
	require.NoError(r.t, r.Reinstall(r.ctx, "n2"))
	r.perform(task{"nodes.md", "Prepare a machine"})
}

// outage takes the switch away for a while.
func (r *reader) outage(ctx context.Context, _ string) (err error) {
	for _, n := range r.Nodes() {
		err = errors.Join(err, r.SilentCut(ctx, n.Name))
	}
	err = errors.Join(err, lab.Pause(ctx, outageLength))
	for _, n := range r.Nodes() {
		err = errors.Join(err, r.Heal(ctx, n.Name))
	}
	return err
}

// loseForGood pulls the cord of a standby's node, and waits until it is fenced.
func (r *reader) loseForGood(node string) {
	require.NoError(r.t, r.PullCord(r.ctx, node))
	require.NoError(r.t, lab.Await(r.ctx, stateBound, time.Second, func(ctx context.Context) error {
		_, err := r.Run(ctx, "n1", "sh", "-c", `crm_mon --output-as=xml | grep 'node name="`+node+
			`".* online="false".* unclean="false"'`)
		return err
	}))
}

// assertRemoved wants n1 and n2 to keep nothing for a node.
func (r *reader) assertRemoved(node string) {
	assert.Contains(r.t, r.output("n1", "pcs status"), "2 nodes configured")
	assert.NotContains(r.t, r.output("n1", "cibadmin --query --scope constraints"), node)
	for _, on := range []string{"n1", "n2"} {
		require.NoError(r.t, lab.Await(r.ctx, stateBound, time.Second, func(ctx context.Context) error {
			slots, err := r.SQL(ctx, on, "select slot_name from pg_replication_slots")
			if strings.Contains(slots, node) {
				return errors.New(on + " has the slots " + slots)
			}
			return err
		}))
	}
}
