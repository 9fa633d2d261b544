//go:build lab

package pages

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// newTopology is the quick start's cluster. Both tests give their lab the same name, so the second can go on with the
// kept hosts of the first.
func newTopology(t *testing.T, hosts lab.Hosts, spares int) (*reader, inUse) {
	r := newHostsWithSpares(t, "t", hosts, spares)
	r.rename("qnetd.example.com", "n3", "backup.example.com", lab.Client)
	return r, inUse{r, r.quickStart()}
}

// The quick start's cluster gets other addresses, a fourth node, Barman and a subscriber. Barman comes before the
// upgrade that the subscriber needs, because the backup machine has the binaries of PostgreSQL 15.
func TestTopologiesOnHosts(t *testing.T) {
	r, h := newTopology(t, lab.HostsEquipped, 1)
	r.part("read-only IP", h.readOnlyIP)
	r.part("IPv6", h.readOnlyIPv6)
	r.part("change the IP", h.changeIP)
	r.part("template", h.template)

	r.Lab = r.Cluster(r.VIP(), "n1", "n2", "n3", "n4")
	r.part("add", func() {
		r.prepareSpare("n4")
		h.apply(addNode)
		r.asked("n4", 0, "all is well", "pgsqlms status")
		r.giveRole("n4") // the older standbys follow, although nobody has edited their files
		r.giveRole("n1")
	})
	r.part("reporting", h.reporting)
	r.part("attributes", func() {
		h.apply(nodeAttributes)
		h.revert(nodeAttributes)
		assert.NotContains(r.t, r.output("n1", "pgsqlms status"), "priority")
	})
	r.part("delayed", h.delayed)
	r.part("promote the delayed", h.promoteDelayed)
	r.part("remove the fourth", func() {
		h.revert(addNode)
		r.asked("n1", 0, "3 nodes configured", "pgsqlms status; crm_mon -1")
		h.answers("n2", "select current_setting('primary_conninfo') ~ 'n4'", "f")
		r.expect(step{words: []string{"n4"}, script: "pgsqlms leave", answers: []answer{{"yes or no:", "yes"}}},
			"done in")
		assert.Empty(r.t, r.output("n4", "apt-mark showhold; sed -n /pgsqlms/p ~postgres/.pgpass"))
	})

	r.Lab = r.Cluster(r.VIP(), "n1", "n2", "n3")
	r.part("Barman's slot", func() {
		r.shareRootsKey()
		h.apply(task{"backups.md", "Prepare for Barman"})
		h.apply(task{"backups.md", "Barman with a slot"})
	})
	r.part("synchronous Barman", func() { h.applyWithDowntime(synchronousBarman) })
	r.part("Barman stands in", h.barmanStandsIn)
	r.part("Barman's way back", h.revertBarman)
	r.part("upgrade", h.upgradeForSubscriber)
	r.part("logical", func() { h.applyWithDowntime(logicalReplication) })
	r.part("logical switchover", func() {
		require.NotEqual(r.t, "n1", h.c.write())
		r.giveRole("n1")
		r.sqlOn("n1", "insert into orders values (4711)")
		h.answers("n4", "table orders", "4711")
	})
	r.part("drop the subscription", func() { r.sqlOn("n4", "drop subscription orders") })
}

// The quick start's cluster shrinks to two instances, with each kind of third vote, and with none.
func TestTwoNodesOnHosts(t *testing.T) {
	r, h := newTopology(t, lab.HostsInstalled, 0)
	r.part("quorum-only", func() {
		h.apply(quorumOnlyNode)
		h.revert(quorumOnlyNode)
	})

	r.Lab = r.Cluster(r.VIP(), "n1", "n2")
	r.part("remove the third", func() { h.c.keepsPrimary(removeNode) })
	r.part("qdevice", func() {
		for _, n := range r.Nodes() {
			r.typeFromText(fencingPage, n.Name, "cp --backup=numbered /etc/default/sbd /root/sbd.before-pcs")
		}
		h.apply(qdevice)
	})
	r.part("failover by qdevice", h.cutOffPrimary)
	r.part("remove the qdevice", func() {
		h.revert(qdevice)
		r.asked("n2", 0, "Quorate WaitForAll AutoTieBreaker", "corosync-quorumtool -s")
	})
	r.part("two nodes", h.twoNodes)
	r.part("fence race", h.fenceRace)
	r.part("boots alone", h.bootsAlone)
}

// prepareSpare does to hosts what the pages ask of a new machine.
func (r *reader) prepareSpare(nodes ...string) {
	require.NoError(r.t, r.run(step{words: nodes, together: true, script: installPackage + "; pcs cluster destroy"}))
}

func (h inUse) readOnlyIP() {
	h.apply(readOnlyIP)
	h.asked("n1", 0, "", "crm_resource --locate -r pgsqld-ro | grep 'is running on: n[23]'")
	h.revert(readOnlyIP)
}

// readOnlyIPv6 also moves the address. The client must learn of that from the announcement, before it sends anything.
func (h inUse) readOnlyIPv6() {
	const address = "2001:db8::11"
	for n, host := range []string{"n1", "n2", "n3", lab.Client} {
		h.as(host, fmt.Sprintf("ip address replace 2001:db8::%d/64 dev eth0 nodad", n+1))
	}
	h.as("n1", "pgsqlms config hba add 'host shop shop 2001:db8::/64 scram-sha-256' --yes")
	h.rename("192.0.2.11", address)
	h.apply(readOnlyIP)

	from := strings.TrimSpace(h.output("n1", "crm_resource --locate --quiet -r pgsqld-ro"))
	to := map[string]string{"n2": "n3", "n3": "n2"}[from]
	require.NotEmpty(h.t, to, from)
	h.as("n1", "crm_resource --ban -r pgsqld-ro -N "+from+"; crm_resource --wait")
	assert.NotContains(h.t, h.output(from, "ip address"), address)
	assert.Contains(h.t, h.output(lab.Client, "ip neighbor show "+address),
		strings.Fields(h.output(to, "ip -brief link show eth0"))[2])
	assert.Contains(h.t,
		h.output(lab.Client, "PGPASSWORD="+password+" psql -h "+address+" -U shop -Atc 'show primary_slot_name'"), to)
	h.revert(readOnlyIP)
	assert.NotContains(h.t, h.output(to, "ip address"), address)
}

// changeIP takes the way back before step 4. Then it types the whole procedure, and again with the addresses exchanged.
func (h inUse) changeIP() {
	const first, second = "192.0.2.10", "192.0.2.20"
	steps, back := h.stepsAround(changeVirtualIP)
	move := slices.IndexFunc(steps, func(s step) bool { return strings.HasPrefix(s.script, "pcs resource update") })
	h.unnoticedSteps(changeVirtualIP, steps[:move])
	h.awaitWhole()
	h.unnoticedSteps(changeVirtualIP, back)
	assert.NotContains(h.t, h.output("n1", "ip -brief address"), second)

	for _, address := range []string{second, first} {
		assert.Less(h.t, h.c.keepsRows(changeVirtualIP, steps[:move]), briefGap)
		h.Lab = h.Cluster(address, "n1", "n2", "n3")
		h.c = h.clientsOf(clientLogin())
		assert.Less(h.t, h.c.keepsRows(changeVirtualIP, steps[move:]), briefGap)
		assert.NotContains(h.t, h.output("n1", "ip -brief address"), h.here.Replace(first))
		assert.NotContains(h.t, h.output("n1", "crm_mon -1 --inactive --failcounts"), "new-ip")
		assert.Equal(h.t, "n1", h.sqlOn("n2", "select sender_host from pg_stat_wal_receiver"))
		h.asked("n2", 0, "all is well", "pgsqlms status")
		h.rename(first, second, second, first)
	}
}

func (h inUse) template() {
	const block = "'/^# BEGIN pgsqlms/,/^# END pgsqlms/"
	file := h.PGConf() + "/postgresql.conf"
	before := h.output("n2", "sed -n "+block+"p' "+file+"; sed -i "+block+"d' "+file)
	h.sqlOn("n2", "select pg_reload_conf()")
	h.answers("n2", "select sourcefile like '%.auto.conf' from pg_settings where name = 'primary_conninfo'", "t")
	h.answers("n2", "select status from pg_stat_wal_receiver", "streaming")
	h.as("n2", "pgsqlms join --yes")
	assert.Equal(h.t, before, h.output("n2", "sed -n "+block+"p' "+file))
}

func (h inUse) reporting() {
	h.apply(reportingStandby)
	h.asked("n1", 1, "", "pgsqlms explain n4")
	h.asked("n1", 0, "", "pgsqlms explain n2")
	h.answers("n1", "select sync_state from pg_stat_replication where application_name = 'n4'", "async")
	h.revert(reportingStandby)
	h.asked("n1", 0, "", "pgsqlms explain n4")
}

func (h inUse) delayed() {
	const tables = "select count(*) from pg_tables where tablename = 'late'"
	h.apply(delayedStandby)
	h.sqlOn("n1", "create table late ()")
	h.answers("n2", tables, "1")
	assert.Equal(h.t, "0", h.sqlOn("n4", tables))
	h.revert(delayedStandby)
	h.answers("n4", tables, "1")
	h.asked("n1", 0, "", "pgsqlms explain n4")
}

// promoteDelayed loses the primary while the other standbys may not take over.
func (h inUse) promoteDelayed() {
	forth, back := h.stepsAround(promoteDelayed)
	h.apply(delayedStandby)
	h.as("n1",
		"for node in n2 n3; do crm_resource --ban --promoted -r pgsqld-clone -N $node; done; crm_resource --wait")
	h.c.losesNoMore(promoteDelayed.heading, func() {
		require.NoError(h.t, h.PullCord(h.ctx, "n1"))
		h.asked("n4", 0, "OFFLINE: [ n1 ]", "crm_mon -1")
		require.NoError(h.t, h.await([]string{"idle", "standby n2 n3 n4"}))
		h.asked("n4", 1, "delayed", "pgsqlms explain n4")
		h.perform(promoteDelayed, forth...)
	})
	require.NoError(h.t, h.PlugCord(h.ctx, "n1"))
	h.as("n4", "crm_resource --clear -r pgsqld-clone")
	h.awaitWhole()
	h.asked("n1", 0, "", "pgsqlms switchover --dry-run n1")
	h.c.keepsRows(promoteDelayed, back)
}

// awaitSuccessor waits until both nodes are up, and the standby can take over. It returns the primary and the standby.
func (h inUse) awaitSuccessor() (primary, standby string) {
	h.awaitWhole()
	primary = h.c.write()
	standby = map[string]string{"n1": "n2", "n2": "n1"}[primary]
	h.asked(primary, 0, "needs 1 of "+standby, "pgsqlms explain "+standby+"; pgsqlms status")
	return primary, standby
}

func (h inUse) cutOffPrimary() {
	h.awaitSuccessor()
	h.asked("n1", 0, ": no error, ", "pgsqlms check")
	old := h.c.failOver("cut")
	assert.False(h.t, h.lastReset(old).Answered.IsZero())
	require.NoError(h.t, h.Heal(h.ctx, old))
	h.awaitWhole()
}

func (h inUse) twoNodes() {
	h.rename("pcs stonith create fence-n3", ":", "n1 n2 n3", "n1 n2")
	require.NoError(h.t, h.fencingTask("IPMI"))
	h.apply(twoNodes)
}

// fenceRace wants the primary's node to win when the link fails, and the standby to take over when that node is lost.
func (h inUse) fenceRace() {
	primary, standby := h.awaitSuccessor()
	require.NoError(h.t, h.Separate(h.ctx, standby, []string{primary}))
	require.NoError(h.t, h.await([]string{"fenced " + standby}))
	assert.Equal(h.t, primary, h.c.write())
	h.awaitSuccessor()
	assert.Equal(h.t, primary, h.c.failOver("lose"))
	h.awaitWhole()
}

// bootsAlone reboots the primary's node while the other one has no power.
func (h inUse) bootsAlone() {
	k := task{"troubleshooting.md", "One of two nodes boots alone"}
	h.giveRole("n1")
	h.as("n2", "systemctl stop pacemaker corosync")
	require.NoError(h.t, h.PullCord(h.ctx, "n2"))
	h.c.write()
	h.c.losesNoMore(k.heading, func() {
		require.NoError(h.t, h.PullCord(h.ctx, "n1"))
		require.NoError(h.t, h.PlugCord(h.ctx, "n1"))
		h.awaitSuccess("n1", "crm_mon -1 | grep 'WITHOUT quorum'")
		h.perform(k)
		h.asked("n1", 1, "May be lost", "pgsqlms failover")
		assert.Contains(h.t, h.said, "waits for n2")
		assert.Contains(h.t, h.output("n1", "pgsqlms failover --allow-data-loss --yes"), "n1 is the primary")
	})
	h.c.losesNoMore("the return of n2", func() {
		require.NoError(h.t, h.PlugCord(h.ctx, "n2"))
		h.awaitWhole()
		require.NoError(h.t, h.await([]string{"idle"}))
		h.typeFromText(k.page, "n1", "crm_resource --cleanup -r fence-n2")
	})
	h.asked("n2", 0, "all is well", "pgsqlms status")
}

// barmanStandsIn wants Barman to acknowledge commits while both standbys are stopped.
func (h inUse) barmanStandsIn() {
	primary := h.c.write()
	h.c.losesNoMore("both standbys stop", func() {
		h.as(primary, "pcs node standby "+strings.Replace("n1 n2 n3", primary, "", 1)+"; crm_resource --wait")
		h.answers(primary, "select application_name from pg_stat_replication where sync_state = 'sync'",
			"barman_receive_wal")
	})
	h.as(primary, "pcs node unstandby --all")
	h.awaitWhole()
}

func (h inUse) revertBarman() {
	_, back := h.stepsAround(synchronousBarman)
	assert.Less(h.t, h.c.keepsRows(synchronousBarman, back[:1]), briefGap)
	h.asked("n1", 0, "", "status=$(pgsqlms status); ! echo \"$status\" | grep -A1 ^Record | grep barman")
	assert.Less(h.t, h.c.keepsRows(synchronousBarman, back[1:]), briefGap)
	h.asked("n1", 0, "all is well", "pgsqlms status")
}

// upgradeForSubscriber retires Barman, and leaves PostgreSQL 17 with a publication in the cluster, and with its table
// on n4.
func (h inUse) upgradeForSubscriber() {
	h.as("n1", "pgsqlms config unset restore_command --yes; crm_resource -r pgsqld --delete-parameter "+
		"permanent_slots; crm_resource --wait")
	h.as(lab.Client, "systemctl stop cron; barman receive-wal --stop main")
	h.answers(h.c.write(), "select pg_drop_replication_slot('barman')", "")
	h.giveRole("n1")
	h.applyWithDowntime(task{"upgrades.md", "Major upgrade of PostgreSQL"})
	for _, n := range h.Nodes() {
		h.typeFromText("upgrades.md", n.Name, "pg_dropcluster 15 main", "apt-mark unhold postgresql-15")
	}
	h.as("n4", `pg_dropcluster --stop 15 main; apt-get install -y postgresql-17
		test -d /etc/postgresql/17/main || pg_createcluster --start 17 main
		echo '*:*:*:app:`+password+`' >>~postgres/.pgpass`)
	h.sqlOn("n1", "create table orders (n int); create publication orders for table orders")
	h.sqlOn("n4", "create table orders (n int)")
}
