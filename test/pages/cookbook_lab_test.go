//go:build lab && cookbook

package pages

import (
	"context"
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// These take longer than the other tests; "make cookbook" runs them.

// The tasks of the list cookbook, in the cluster that the manual setup for Debian makes. TASKS is for whoever writes a task: only
// those are tried whose heading it matches.
func TestCookbook(t *testing.T) {
	about := regexp.MustCompile(os.Getenv("TASKS"))
	tasks := slices.DeleteFunc(slices.Clone(cookbook), func(k task) bool { return !about.MatchString(k.heading) })
	require.NotEmpty(t, tasks, "TASKS matches no heading")
	r := newDebian(t, "c")
	r.faults = map[string]func(context.Context, string) error{"checkpoint": r.checkpointFor}
	for _, k := range tasks {
		r.startPcsd()
		r.perform(k)
		r.verify(k)
	}
}

// startPcsd starts pcsd on the nodes that were rebooted. The stand-in for systemd starts nothing at a boot.
func (r *reader) startPcsd() {
	r.t.Helper()
	for _, n := range r.Nodes() {
		r.as(n.Name, "systemctl start pcsd")
	}
}

// verify checks those results of a task that its page has no command for.
func (r *reader) verify(k task) {
	r.t.Helper()
	switch k {
	case readOnlyIP:
		r.asked("n1", 0, "on a standby", "crm_resource --locate -r pgsql-ro | grep 'is running on: n[23]' && echo on a standby")
	case reportingStandby:
		r.asked("n1", 1, "", "pgsqlms explain n3")
		r.asked("n1", 0, "", "pgsqlms explain n2")
	}
}

// checkpointFor has the primary make the checkpoint that pg_rewind needs on a diverged node.
func (r *reader) checkpointFor(ctx context.Context, _ string) error {
	primary, err := r.Primary(ctx)
	if err != nil {
		return err
	}
	return r.write(primary, "checkpoint")
}

// The tasks for two nodes, of which the third has been removed; that is the machine for a third vote then.
func TestCookbookOfTwo(t *testing.T) {
	r := newDebian(t, "two", "corosync-qdevice", "corosync-qnetd")
	for _, node := range []string{"n1", "n2"} {
		r.as(node, `echo "synchronous_standby_names = 'ANY 1 (n1, n2)'" >> /etc/postgresql/15/main/postgresql.conf`)
		require.NoError(t, r.write(node, "select pg_reload_conf()"))
	}
	r.startPcsd()
	r.as("n1", "pcs cluster node remove n3; pcs stonith delete fence-n3; crm_node --force -R n3")
	r.as("n2", "crm_node --force -R n3")
	require.NoError(t, r.await([]string{"primary n1", "streams n2", "idle"}))
	r.asked("n1", 0, "2 nodes configured", "crm_mon -1")
	r.asked("n2", 0, "2Node Quorate WaitForAll", "corosync-quorumtool -s")

	r.perform(twoNodes)
	t.Log("the primary's node wins the race to fence")
	r.suffers("cut", "n1", "fenced n2")
	r.suffers("heal", "n1", "primary n1", "streams n2", "idle")
	r.commitsWithoutStandby()
	r.suffers("lose", "n1", "fenced n1", "primary n2")
	require.NoError(t, r.await([]string{"primary n2", "streams n1", "idle"}))

	r.as("n3", "systemctl start corosync-qnetd") // as Debian's package does
	r.startPcsd()
	r.perform(qdevice)
	r.as("n1", "if grep two_node /etc/corosync/corosync.conf; then exit 1; fi")
	require.NoError(t, r.await([]string{"primary n2", "streams n1", "candidate n1", "idle"}))
	r.suffers("cut", "n2", "fenced n2", "primary n1")
}

// suffers lets a fault befall a node, and waits for states.
func (r *reader) suffers(fault, node string, states ...string) {
	r.t.Helper()
	require.NoError(r.t, r.fault(fault, node))
	require.NoError(r.t, r.await(states))
}

// commitsWithoutStandby types what troubleshooting.md says of commits that hang, while the only standby is away.
func (r *reader) commitsWithoutStandby() {
	r.t.Helper()
	page := read(r.t, "docs/troubleshooting.md")
	r.as("n1", "pcs node standby n2")
	require.NoError(r.t, r.await([]string{"stopped n2", "primary n1", "idle"}))
	r.as("n1", blockUnder(page, "Commits hang")+"timeout 60 runuser -u postgres -- psql -c 'create table alone ()'")
	r.as("n1", "pcs node unstandby n2")
	require.NoError(r.t, r.await([]string{"primary n1", "streams n2", "idle"}))
	r.as("n1", blockUnder(page, "Put the setting back"))
	r.asked("n1", 0, "quorum", `runuser -u postgres -- psql -Atc "select sync_state from pg_stat_replication"`)
	require.NoError(r.t, r.await([]string{"primary n1", "streams n2", "candidate n2", "idle"}))
}

// The primary's node is lost for good while n2 is stopped. n2's node is in maintenance, so that its files give no vote either.
// Commits then hang, and the command says how to end that.
func TestForcedPromotion(t *testing.T) {
	r := newReader(t, "g", lab.Config{Sync: true})
	r.firstIsPrimary()
	require.NoError(t, r.await([]string{"ready", "primary n1", "idle"}))
	require.NoError(t, r.SetFencing(r.ctx, lab.FencingMode{Reboot: -1}))
	r.as("n3", "pcs node standby n2")
	require.NoError(t, r.await([]string{"stopped n2", "candidate n3", "idle"}))
	r.as("n3", "crm_attribute --node n2 --name maintenance --update on")
	r.suffers("lose", "n1", "fenced n1", "standby n3")
	r.asked("n3", 1, "May be lost", "pgsqlms failover")
	r.expect(step{words: []string{"n3"}, script: "pgsqlms failover --allow-data-loss --yes", code: 1}, "let the primary wait for fewer")
	r.as("n3", "crm_attribute --node n2 --name maintenance --delete; pcs node unstandby n2")
	require.NoError(t, r.await([]string{"primary n3", "streams n2"}))
	require.NoError(t, r.write("n3", "create table forced ()"))
}

// The manual setup for Enterprise Linux from its second step on: its paths, with Debian's programs.
func TestManualSetupEL(t *testing.T) {
	r := newReader(t, "e", lab.Config{NoResources: true})
	r.enterpriseLinux()
	r.tryManualSetupEL()
	r.as("n1", "su postgres -c '/usr/pgsql-15/bin/pg_controldata /var/lib/pgsql/15/data' | grep -x 'Data page checksum version: *1'")
}

// From ocf:heartbeat:pgsql, set up as its documentation says.
func TestMigrationFromPgsql(t *testing.T) {
	r := newReader(t, "m", lab.Config{Agent: lab.AgentShell, Sync: true})
	r.firstIsPrimary()
	r.try("migration.md")
}
