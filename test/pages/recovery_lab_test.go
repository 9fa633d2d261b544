//go:build lab

package pages

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// recovery.md, troubleshooting.md and data-safety.md in the quick start's cluster. After the first failover, n2 is the
// primary and n1 is repaired.
func TestRecoveryOnHosts(t *testing.T) {
	r := newHosts(t, "b", lab.HostsInstalled)
	r.part("archive", r.archiveFromStart)
	c := r.quickStart()
	r.part("commits hang", c.standbysAreBlocked)
	r.part("own list", c.blockedWithOwnList)
	r.part("sync", func() { c.unnoticed(changeSync) })
	r.part("no quorum", c.nodesReturnInTurn)
	r.part("fencing fails", c.fencingFails)
	r.part("automatic repair", c.oldPrimaryReturns)
	r.part("rows from WAL", c.lostRowsComeBack)
	r.part("evidence", func() {
		r.perform(collectEvidence)
		for _, log := range []string{"pacemaker", "postgresql", "journal"} {
			r.as("n1", "tar -xOf /root/evidence.*/pgsqlms-report-n1-* --wildcards '*/logs/"+log+".log' | grep -c .")
		}
	})
	r.part("rows from data", func() {
		r.giveRole("n2")
		c.divergeByHand()
		c.saveRows("recovery.signal")
		assert.Equal(r.t, fmt.Sprintln(afterPromotionByHand), r.output("n1", "cat /root/orders.*/lost"))
	})
	r.part("rejoin", func() { c.unnoticed(rejoinDiverged) })
	r.part("in place", func() { c.divergeByHand(); c.unnoticed(rejoinInPlace) })
	r.part("by hand", func() { c.divergeByHand(); c.unnoticed(rejoinByHand) })
	r.part("failed rewind", c.rewindFails)
	r.part("re-clone", func() { c.unnoticed(reclone) })
	r.part("ban", c.roleIsBanned)
	r.part("adopt", c.promotionIsKept)
	r.part("socket", c.socketIsRemoved)
	r.part("primary dies", c.primaryDies)
	r.part("replacement", func() { r.newMachine(); r.as("n2", linkArchive); c.unnoticed(replaceNode) })
	r.part("switch back", func() { c.losesNoMore("a switchover to the new machine", func() { r.giveRole("n2") }) })
	r.part("wrong fencing", c.primaryOutlivesPacemaker)
}

// fencingFails loses the primary while the watchdog does not count as fencing.
func (c *clients) fencingFails() {
	r := c.r
	r.giveRole("n1")
	r.asked("n1", 0, "n1 needs 1 of n2, n3", "pgsqlms status")
	r.as("n2", "crm_attribute --name stonith-watchdog-timeout --update 0")
	c.losesNoMore(failedFencing.heading, func() {
		r.loseOrders()
		r.perform(failedFencing)
	})
	assert.NotContains(r.t, r.output("n2", "crm_mon -1"), "Failed Fencing Actions")
	r.as("n2", "crm_attribute --name stonith-watchdog-timeout --update 10")
}

func (c *clients) oldPrimaryReturns() {
	r, primary := c.r, c.write()
	r.order(primary, afterFailover, "on")
	r.awaitArchived(primary, r.endSegment(primary))
	require.NoError(r.t, r.PlugCord(r.ctx, "n1"))
	r.awaitWhole()
	r.asked("n1", 0, "all is well", "pgsqlms status")
}

// promoteByHand promotes n1 beside the primary, and gives it a row of its own. It leaves maintenance mode on.
func (r *reader) promoteByHand() {
	r.as("n1", `crm_attribute --name maintenance-mode --update true; crm_resource --wait; su - postgres -c "psql -c `+
		`'select pg_promote()'"`)
	r.order("n1", afterPromotionByHand, "local")
}

// divergeByHand makes n1 a diverged node that the automatic repair declines.
func (c *clients) divergeByHand() {
	r := c.r
	c.losesNoMore("a promotion by hand", func() {
		r.promoteByHand()
		r.as("n1", "crm_attribute --name maintenance-mode --update false")
		require.NoError(r.t, r.await([]string{"primary n2", "diverged n1", "stopped n1", "idle"}))
	})
	r.asked("n1", 1, "may hold acknowledged commits", "pgsqlms status")
}

// rewindFails has pg_rewind find unusable data. The clone must keep the node's own settings.
func (c *clients) rewindFails() {
	r := c.r
	r.giveRole("n2")
	rewind := r.stepsOf(rejoinByHand)[1]
	rewind.code = 1
	r.as("n1", "crm_standby --update on; crm_resource --wait; rm ~postgres/15/main/global/pg_control")
	r.as("n1", `echo "own.setting = n1" >>~postgres/15/main/postgresql.auto.conf`)
	r.expect(rewind, "pg_rewind: error")
	c.unnoticed(task{"recovery.md", "Re-clone by hand"})
	assert.Equal(r.t, "n1", r.sqlOn("n1", "show own.setting"))
	r.sqlOn("n1", "alter system reset own.setting")
}

// blockStandbys has a firewall end the replication from n1.
func (r *reader) blockStandbys() {
	for _, standby := range []string{"n2", "n3"} {
		require.NoError(r.t, r.BlockPort(r.ctx, "n1", standby, 5432))
	}
	// as wal_sender_timeout would
	_, err := r.SQL(r.ctx, "n1", "select pg_terminate_backend(pid) from pg_stat_replication")
	require.NoError(r.t, err)
}

// standbysAreBlocked wants clients to write again before the firewall admits the standbys.
func (c *clients) standbysAreBlocked() {
	r := c.r
	r.faults = map[string]func(context.Context, string) error{"unblock": func(ctx context.Context, node string) error {
		c.write()
		return r.Unblock(ctx, node)
	}}
	c.losesNoMore(hangingCommits.heading, func() {
		r.blockStandbys()
		r.perform(hangingCommits)
	})
	r.asked("n1", 0, "n1 needs 1 of n2, n3", "pgsqlms status")
}

// blockedWithOwnList wants the agent to give way to the user's list, and to manage the setting again without it.
func (c *clients) blockedWithOwnList() {
	const reload = `; su - postgres -c "psql -c 'select pg_reload_conf()'"`
	r, file := c.r, c.r.PGConf()+"/postgresql.conf"
	forth, back := r.stepsAround(hangWithOwnList)
	require.NoError(r.t, r.onAll(`echo "synchronous_standby_names = 'ANY 1 (*)'" >>`+file+reload))
	r.answers("n1", "show synchronous_standby_names", "ANY 1 (*)")
	c.losesNoMore(hangWithOwnList.heading, func() {
		r.blockStandbys()
		r.asked("n1", 1, "commits hang", "pgsqlms status")
		r.perform(hangWithOwnList, forth...)
	})
	require.NoError(r.t, r.Unblock(r.ctx, "n1"))
	r.awaitWhole()
	r.perform(hangWithOwnList, back...)
	r.answers("n1", "show synchronous_standby_names", "ANY 1 (*)")
	require.NoError(r.t, r.onAll("sed -i /^synchronous_standby_names/d "+file+reload))
	r.answers("n1", "show synchronous_standby_names", "n2")
	r.asked("n1", 0, "n1 needs 1 of n2, n3", "pgsqlms status")
}

// nodesReturnInTurn stops the cluster, and starts only n3. n2 has lost the agent's files, so it restores the quorum,
// but not the proof. The first step of adoptData and its way back keep the stop from causing a switchover.
func (c *clients) nodesReturnInTurn() {
	r := c.r
	forth, back := r.stepsAround(adoptData)
	c.losesNoMore(lostQuorum.heading, func() {
		r.perform(adoptData, forth[0])
		require.NoError(r.t, r.onAll("systemctl stop pacemaker"))
		require.NoError(r.t, r.onAll("systemctl stop corosync"))
		r.as("n2", "rm /var/lib/pgsqlms/*.record /run/resource-agents/pgsqlms-pgsqld.record")
		r.as("n3", "systemctl start pacemaker")
		r.awaitSuccess("n3", "crm_mon -1 | grep 'WITHOUT quorum'")
		r.perform(adoptData, back...)
		r.asked("n3", 1, "no quorum", "pgsqlms explain")
		r.perform(lostQuorum)
		r.awaitSuccess("n3", "crm_mon -1A | grep 'the vote of n2'")
		r.perform(uncountedVote)
	})
}

func (c *clients) roleIsBanned() {
	r := c.r
	c.losesNoMore(bannedRole.heading, func() {
		r.as("n1", "for node in n1 n3 n2; do crm_resource --ban -r pgsqld-clone --node $node --promoted; done; "+
			"crm_resource --wait")
		r.asked("n1", 1, "cli-ban", "pgsqlms explain")
		r.perform(bannedRole)
	})
	assert.Contains(r.t, r.output("n1", "crm_resource --clear -r pgsqld-clone"), "cli-ban-pgsqld-clone-on-n3")
	r.giveRole("n2")
}

// promotionIsKept loses what the old primary has acknowledged since the promotion, and nothing from before.
func (c *clients) promotionIsKept() {
	r, earlier := c.r, c.History()
	forth, _ := r.stepsAround(adoptData)
	_, lost := c.during(adoptData.heading, func() {
		r.promoteByHand()
		c.write()
		r.perform(keepPromotion)
		r.perform(adoptData, forth...)
	})
	assert.NotEmpty(r.t, lost)
	assert.Empty(r.t, c.lostRows(earlier))
	r.asked("n2", 0, fmt.Sprint(afterPromotionByHand), `su - postgres -c "psql shop -Atc 'select max(n) from orders'"`)
}

func (c *clients) socketIsRemoved() {
	r := c.r
	require.Equal(r.t, "n1", c.write())
	r.as("n1", "rm /run/postgresql/.s.PGSQL.5432")
	r.asked("n1", 0, "the agent cannot ask PostgreSQL", "crm_mon -1")
	c.losesNoMore(lostSocket.heading, func() {
		r.perform(lostSocket)
		// n1 is promoted again if pcs lifts its ban before another node is
		require.NoError(r.t, r.await([]string{"ready", "idle"}))
	})
	r.as("n1", "test -S /run/postgresql/.s.PGSQL.5432")
	r.asked("n1", 0, "Failed Resource Actions", "crm_mon -1")
	c.unnoticed(clearFailures)
	assert.NotContains(r.t, r.output("n1", "crm_mon -1"), "Failed Resource Actions")
}

func (c *clients) primaryDies() {
	r := c.r
	r.giveRole("n2")
	r.asked("n1", 0, "n2 needs 1 of n1, n3", "pgsqlms status")
	r.asked("n1", 0, "Promoted: [ n2 ]", "pcs status")
	c.losesNoMore(checkFailover.heading, func() {
		require.NoError(r.t, r.PullCord(r.ctx, "n2"))
		assert.NotEqual(r.t, "n2", c.write())
		r.perform(checkFailover)
	})
	// once the new primary has completed the record
	r.asked("n1", 0, "no commit", "pgsqlms history | grep 'n2 was fenced'")
}

// primaryOutlivesPacemaker takes n2 out of the cluster with its PostgreSQL running. That leaves what a wrong report of
// fencing does, which a working watchdog would make true.
func (c *clients) primaryOutlivesPacemaker() {
	r := c.r
	r.asked("n1", 0, "n2 needs 1 of n1, n3", "pgsqlms status")
	c.losesNoMore(wrongFencing.heading, func() {
		r.as("n2", "crm_attribute --name maintenance-mode --update true; crm_resource --wait; systemctl stop "+
			"pacemaker corosync")
		r.as("n1", "crm_attribute --name maintenance-mode --update false")
		r.awaitSuccess("n1", "crm_mon -1A | grep -E 'still sends|since: a primary|Promoted: . n[13]'")
		r.perform(wrongFencing)
	})
}
