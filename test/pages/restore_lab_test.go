//go:build lab

package pages

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
	"pgsqlms/test/writer"
)

// backups.md in the quick start's cluster. Each tool is set up, brings a dropped table back, makes a standby, and follows the primary.
func TestRestoreOnHosts(t *testing.T) {
	r := newHosts(t, "r", lab.HostsEquipped)
	c := r.quickStart()
	r.rename("backup.example.com", lab.Client)
	r.shareRootsKey()
	r.part("basebackup", c.dropAndRestoreBaseBackup)

	r.part("pgbackrest-setup", func() { c.setUpBackups(withPgBackRest) })
	r.part("pgbackrest-table", func() { c.dropAndGetBack(withPgBackRest, false) })
	r.part("pgbackrest-restore", c.restoreAndUndo)
	r.part("pgbackrest-follows", func() { c.backupsFollowPrimary(withPgBackRest) })
	r.part("pgbackrest-standby", func() { r.giveRole("n1"); r.standbyFromBackup("n3", "pgBackRest") })

	r.part("shared-setup", func() {
		r.giveRole("n1")
		require.NoError(r.t, r.onAll(`sed -i '/^\[main\]/,$d' /etc/pgbackrest.conf`))
		c.setUpBackups(withSharedRepo)
	})
	r.part("shared-table", func() {
		c.dropAndGetBack(withSharedRepo, false, "pgbackrest --stanza=main check", "ssh n1 pgbackrest --stanza=main check")
	})
	r.part("shared-standby", func() { r.standbyFromBackup("n3", "pgBackRest") })
	r.part("shared-follows", func() { c.backupsFollowPrimary(withSharedRepo) })
	r.part("stop-archiving", c.stopArchiving)

	r.part("barman-role", func() { r.giveRole("n1"); c.keepsPrimary(task{"backups.md", "Prepare for Barman"}) })
	r.part("slot-setup", func() { assert.Less(r.t, c.setUpBackups(withBarmanSlot), briefGap) })
	r.part("slot-table", func() { c.dropAndGetBack(withBarmanSlot, false) })
	r.part("slot-follows", func() { c.backupsFollowPrimary(withBarmanSlot) })
	r.part("slot-back", func() {
		r.as(lab.Client, "systemctl mask --runtime --now cron")
		r.typeFromText("backups.md", "n1", "pcs resource update pgsqld permanent_slots=")
		r.typeFromText("backups.md", lab.Client, "barman receive-wal --stop main", "barman receive-wal --drop-slot main")
		r.as(lab.Client, "rm -r /etc/barman.d/main.conf ~barman/main; systemctl unmask --runtime cron; systemctl start cron")
		assert.NotContains(r.t, r.sqlOn(c.write(), "select slot_name from pg_replication_slots"), "barman")
	})

	r.part("rsync-setup", func() { c.setUpBackups(withBarmanRsync) })
	r.part("rsync-table", func() {
		r.giveRole(c.nextTarget())
		r.archiveLatestWAL(withBarmanRsync)
		c.dropAndGetBack(withBarmanRsync, true)
	})
	r.part("rsync-standby", func() { r.standbyFromBackup("n3", "Barman") })
	r.part("rsync-restore", c.restoreAfterFailover)
	r.part("rsync-follows", func() { c.backupsFollowPrimary(withBarmanRsync) })
}

// restoreAndUndo restores across a promotion. The adopt is killed and repeated, and then undone by a kept node.
func (c *clients) restoreAndUndo() {
	r, givenUp := c.r, c.lostRows(c.History())
	if c.write() == "n3" {
		r.giveRole("n1")
	}
	r.giveRole("n3")
	beforeRestore := c.dropAndRestore(withPgBackRest, killedAdopt+"pgsqlms adopt")
	c.during("undoing the restore", func() { r.typeForBackups("Undo a restore", "barman") })
	assert.ElementsMatch(r.t, givenUp, c.lostRows(beforeRestore))
	r.sqlInShop("n3", "set role shop; create table orders as select 1 as n") // fails unless it is dropped again
}

// restoreAfterFailover has the old primary return only after the restore, with its data, record and CIB.
func (c *clients) restoreAfterFailover() {
	r := c.r
	r.giveRole("n3")
	require.NoError(r.t, r.PullCord(r.ctx, "n3"))
	require.NotEqual(r.t, "n3", c.write())
	c.dropAndRestore(withBarmanRsync, "pgsqlms adopt")
	c.losesNoMore("the return of n3", func() {
		require.NoError(r.t, r.PlugCord(r.ctx, "n3"))
		r.awaitWhole()
	})
	r.asked("n3", 0, "all is well", "pgsqlms status")
	r.asked("n3", 0, r.sqlInShop("n1", "select count(*) from orders"), `su - postgres -c 'psql shop -Atc "select count(*) from orders"'`)
}

// dropAndRestoreBaseBackup gets a table back from a backup of n3. As a standby, n1 must then use its own slot instead of the backup's.
func (c *clients) dropAndRestoreBaseBackup() {
	r := c.r
	r.giveRole("n1")
	r.typeForBackups("pg_basebackup", "barman", "$(date +%F)", "2027-01-15")
	r.as("n1", `su - postgres -c 'psql shop -c "drop table orders"'`)
	c.during("restore with pg_basebackup", func() { r.typeForBackups("Restore without an archive", "barman") })
	r.giveRole("n3")
	r.as("n3", `su - postgres -c 'psql shop -c "table orders"'`)
	r.asked("n1", 0, "pgsqlms_n1", `su - postgres -c 'psql -Atc "select slot_name from pg_stat_wal_receiver"'`)
}

// killedAdopt kills an adopt once it has banned n3. The next one must keep that node without being told.
const killedAdopt = `pgsqlms adopt --keep n3 --yes &
until cibadmin --query --scope constraints | grep -q pgsqlms-kept-; do kill -0 $!; done
kill -KILL $!; wait $! || true
`

// dropAndRestore drops a table with a new row, and types the restore, with adopt as its last step. It wants all commits from before the
// target back. It returns the commits from before the restore.
func (c *clients) dropAndRestore(m backupMethod, adopt string) writer.History {
	r, primary := c.r, c.write()
	const archiving = "select current_setting('archive_command'), current_setting('restore_command')"
	commands := r.sqlOn(primary, archiving)
	r.sqlInShop(primary, "insert into orders values (1)")
	rows, history := r.sqlInShop(primary, "select count(*) from orders"), c.History()
	earlier := c.lostRows(history)
	target := r.sqlOn(primary, "select now()")
	timeline := r.currentTimeline(primary)
	c.write() // so the recovery pauses before the table is locked
	r.sqlInShop(primary, "drop table orders")
	c.write()
	beforeRestore := c.History()
	c.during("restore with "+m.heading, func() {
		r.archiveLatestWAL(m)
		r.typeForBackups("Restore the cluster", m.otherTool, targetOnPage, target, "timeline=7", "timeline="+timeline, "tli 7", "tli "+timeline,
			"pgsqlms adopt --keep n3", adopt, "pgsqlms status", "pgsqlms status || true") // a node may be off
	})
	r.t.Logf("%d of these rows were lost before", len(earlier))
	assert.Equal(r.t, rows, r.sqlInShop("n1", "select count(*) from orders"))
	assert.Equal(r.t, earlier, c.lostRows(history))
	assert.Equal(r.t, commands, r.sqlOn("n1", archiving))
	return beforeRestore
}

// archiveLatestWAL types the step that both kinds of restore begin with.
func (r *reader) archiveLatestWAL(m backupMethod) {
	require.NoError(r.t, r.do(r.backupSteps(droppedTable, m.otherTool)[0]))
}

// backupSteps returns a task of backups.md without the blocks for the other tool.
func (r *reader) backupSteps(heading, otherTool string) []step {
	return r.stepsOf(task{"backups.md", heading}, otherTool)
}

// typeForBackups types those steps, with texts replaced.
func (r *reader) typeForBackups(heading, otherTool string, replaced ...string) {
	r.t.Helper()
	undo := r.rename(replaced...)
	defer undo()
	r.perform(task{"backups.md", heading}, r.backupSteps(heading, otherTool)...)
}

// shareRootsKey lets postgres and barman log in on all hosts, and gives barman its password.
func (r *reader) shareRootsKey() {
	for _, host := range []string{"n1", "n2", "n3", lab.Client} {
		r.as(host, "cp -r /root/.ssh ~postgres/; chown -R postgres: ~postgres/.ssh")
	}
	r.as(lab.Client, "cd ~barman; cp -r /root/.ssh .; umask 077; echo '*:*:*:barman:"+password+"' >.pgpass; chown -R barman: .ssh .pgpass")
}
