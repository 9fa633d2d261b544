//go:build lab && cookbook

package pages

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// The procedures for clusters that were set up by hand; "make cookbook" runs them.

// suffers lets a fault befall a node, and waits for states.
func (r *reader) suffers(fault, node string, states ...string) {
	r.t.Helper()
	require.NoError(r.t, r.fault(fault, node))
	require.NoError(r.t, r.await(states))
}

// The primary's node is lost for good while n2 is stopped. n2's node is in maintenance, so that its files give no vote
// either. Commits then hang, and the command says how to end that. The way back restores the value of postgresql.conf.
func TestForcedPromotion(t *testing.T) {
	r := newReader(t, "fp", lab.Config{Sync: true})
	r.firstIsPrimary()
	require.NoError(t, r.await([]string{"ready", "primary n1", "idle"}))
	require.NoError(t, r.SetFencing(r.ctx, lab.FencingMode{Reboot: -1}))
	r.as("n3", "pcs node standby n2")
	require.NoError(t, r.await([]string{"stopped n2", "candidate n3", "idle"}))
	r.as("n3", "crm_attribute --node n2 --name maintenance --update on")
	r.suffers("lose", "n1", "fenced n1", "standby n3")
	r.asked("n3", 1, "May be lost", "pgsqlms failover")
	r.expect(step{words: []string{"n3"}, script: "pgsqlms failover --allow-data-loss --yes", code: 1},
		"let the primary wait for fewer")
	steps := r.stepsOf(hangWithOwnList)
	for i := range steps {
		if steps[i].kind == "on" {
			steps[i].words = []string{"n3"}
		}
	}
	forth, back := aroundSafetyCopy(steps)
	r.perform(hangWithOwnList, forth...)
	require.NoError(t, r.write("n3", "create table alone ()"))
	r.as("n3", "crm_attribute --node n2 --name maintenance --delete; pcs node unstandby n2")
	require.NoError(t, r.await([]string{"primary n3", "streams n2"}))
	r.perform(hangWithOwnList, back...)
	r.answers("n3", "select sync_state from pg_stat_replication", "quorum")
	require.NoError(t, r.await([]string{"primary n3", "streams n2", "candidate n2", "idle"}))
	require.NoError(t, r.write("n3", "create table forced ()"))
}
