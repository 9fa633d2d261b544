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

// recovery.md, troubleshooting.md and data-safety.md in the quick start's cluster. After the first failover, n2 is the primary and n1 is repaired.
func TestRecoveryOnHosts(t *testing.T) {
	r := newHosts(t, "b", lab.HostsInstalled)
	r.part("archive", r.archiveFromStart)
	c := r.quickStart()
	r.part("commits hang", c.standbysAreBlocked)
	r.part("without sync", c.blockedWithoutSync)
	r.part("sync", func() { c.unnoticed(changeSync) })
	r.part("fencing fails", c.fencingFails)
	r.part("automatic repair", c.oldPrimaryReturns)
	r.part("rows from WAL", c.lostRowsComeBack)
	r.part("evidence", func() {
		r.perform(collectEvidence)
		r.as("n1", "tar tf /root/evidence.*/failover.tar* | grep postgresql-15-main.log")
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
	r.part("re-clone", func() { c.unnoticed(reclone) })
	r.part("another database", c.anotherDatabase)
	r.part("ban", c.roleIsBanned)
	r.part("adopt", c.promotionIsKept)
	r.part("socket", c.socketIsRemoved)
	r.part("primary dies", c.primaryDies)
	r.part("replacement", func() { r.newMachine("n2"); r.as("n2", linkArchive); c.unnoticed(replaceNode) })
	r.part("switch back", func() { c.losesNoMore("a switchover to the new machine", func() { r.giveRole("n2") }) })
}

// fencingFails loses the primary while the watchdog does not count as fencing.
func (c *clients) fencingFails() {
	r := c.r
	r.as("n2", "crm_attribute --name stonith-watchdog-timeout --update 0")
	c.losesNoMore(failedFencing.heading, func() {
		r.loseOrders()
		r.perform(failedFencing)
	})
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
	r.as("n1", `crm_attribute --name maintenance-mode --update true; crm_resource --wait; su - postgres -c "psql -c 'select pg_promote()'"`)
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

func (c *clients) anotherDatabase() {
	r := c.r
	r.as("n1", `crm_standby --update on; crm_resource --wait
		su - postgres -c 'rm -r 15/main && /usr/lib/postgresql/15/bin/initdb --no-sync 15/main && rm 15/main/pg_*.conf 15/main/postgresql.conf'
		crm_standby --delete; crm_resource --wait`)
	r.asked("n1", 1, "system identifier", "pgsqlms rejoin --dry-run")
	c.unnoticed(replaceDatabase)
	r.as("n1", "test -f ~postgres/15/other/global/pg_control")
}

// blockStandbys has a firewall end the replication from n1.
func (r *reader) blockStandbys() {
	for _, standby := range []string{"n2", "n3"} {
		require.NoError(r.t, r.BlockPort(r.ctx, "n1", standby, 5432))
	}
	_, err := r.SQL(r.ctx, "n1", "select pg_terminate_backend(pid) from pg_stat_replication") // as wal_sender_timeout would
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

func (c *clients) blockedWithoutSync() {
	r, page := c.r, read(c.r.t, "docs/troubleshooting.md")
	r.as("n1", "pcs resource update pgsqld sync=; crm_resource --wait")
	c.losesNoMore("Commits hang without sync", func() {
		r.blockStandbys()
		r.asked("n1", 1, "commits hang", "pgsqlms status")
		assert.Contains(r.t, r.output("n1", blockUnder(page, "Commits hang without sync")), "ALTER SYSTEM")
	})
	require.NoError(r.t, r.Unblock(r.ctx, "n1"))
	r.awaitWhole()
	r.as("n1", blockUnder(page, "Put the setting back")+"pcs resource update pgsqld sync=prefer")
	r.asked("n1", 0, "n1 needs 1 of n2, n3", "pgsqlms status")
}

func (c *clients) roleIsBanned() {
	r := c.r
	c.losesNoMore(bannedRole.heading, func() {
		r.as("n1", "for node in n1 n3 n2; do pcs resource ban pgsqld-clone $node --promoted; done; crm_resource --wait")
		r.asked("n1", 1, "cli-ban", "pgsqlms explain")
		r.perform(bannedRole)
	})
	r.giveRole("n2")
}

// promotionIsKept loses what the old primary has acknowledged since the promotion, and nothing from before.
func (c *clients) promotionIsKept() {
	r, earlier := c.r, c.History()
	_, lost := c.during(adoptData.heading, func() {
		r.promoteByHand()
		c.write()
		r.perform(keepPromotion)
		r.perform(adoptData)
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
		require.NoError(r.t, r.await([]string{"elsewhere n1", "streams n1", "idle"}))
	})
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
	r.asked("n1", 0, "no commit", "pgsqlms history | grep 'n2 was fenced'") // once the new primary has completed the record
}
