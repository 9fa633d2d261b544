//go:build lab

package pages

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/test/lab"
)

// backups.md and restore.md in the quick start's cluster. Each tool is set up, brings a dropped table back, makes a
// standby, and follows the primary.
func TestRestoreOnHosts(t *testing.T) {
	r := newHosts(t, "r", lab.HostsEquipped)
	c := r.quickStart()
	r.rename("backup.example.com", lab.Client)
	r.shareRootsKey()
	r.part("delayed-table", c.dropAndGetFromDelayed)

	r.part("pgbackrest-setup", func() {
		r.giveRole("n1")
		c.setUpBackups(withPgBackRest) // includes a switchover
		r.answers("n1", "select slot_name from pg_stat_wal_receiver", "pgsqlms_n1")
		r.reachesArchive("pgbackrest --stanza=main info", "status: ok")
	})
	r.part("pgbackrest-follows", func() { c.backUpAfterFailover(withPgBackRest) })
	r.part("pgbackrest-table", func() { r.giveRole(c.nextTarget()); c.dropAndGetBack(withPgBackRest) })
	r.part("pgbackrest-standby", func() { r.standbyFromBackup("n3", "pgBackRest") })
	r.part("pgbackrest-restore", c.restoreAndUndo)

	r.part("stop-archiving", func() { r.giveRole("n1"); c.stopArchiving() })

	r.part("barman-role", func() { r.giveRole("n1"); c.keepsPrimary(task{"backups.md", "Prepare for Barman"}) })
	r.part("slot-setup", func() { assert.Less(r.t, c.setUpBackups(withBarmanSlot), briefGap) })
	r.part("slot-histories", func() {
		const heading = "Complete a streamed archive"
		r.asked("n1", 0, "archive_mode is off", "pgsqlms check | tr -s ' \\n' ' '")
		c.losesNoMore(heading, func() { r.perform(task{"backups.md", heading}) })
	})
	r.part("slot-receiver", r.stopBarmansReceiver)
	r.part("slot-table", func() { r.giveRole("n2"); c.dropAndGetBack(withBarmanSlot) })
	r.part("slot-switchover", func() { c.backUpAfterSwitchover(withBarmanSlot) })
	r.part("slot-follows", func() { c.backUpAfterFailover(withBarmanSlot) })
	r.part("slot-back", func() {
		c.stopArchiving()
		// Its switchover has ended Barman's receiver, which only the next "barman cron" starts again.
		r.asked(lab.Client, 0, "barman_receive_wal",
			"su - barman -c 'barman cron; barman replication-status --target=wal-streamer main'")
		r.typeFromText("backups.md", "n1", "pcs resource update pgsqld permanent_slots= && crm_resource --wait")
		r.as(lab.Client, "echo 'active = false' >>/etc/barman.d/main.conf")
		r.typeFromText("backups.md", lab.Client, "barman receive-wal --stop main",
			"barman receive-wal --drop-slot main")
		r.as(lab.Client, "rm -r /etc/barman.d/main.conf ~barman/main")
		assert.NotContains(r.t, r.sqlOn(c.write(), "select slot_name from pg_replication_slots"), "barman")
	})

	r.part("rsync-setup", func() {
		c.setUpBackups(withBarmanRsync)
		r.reachesArchive("barman-wal-archive --test backup.example.com main DUMMY", "Ready to accept WAL files")
	})
	r.part("rsync-table", func() { r.giveRole("n2"); c.dropAndGetBack(withBarmanRsync) })
	r.part("rsync-standby", func() { r.standbyFromBackup("n3", "Barman") })
	r.part("rsync-restore", func() {
		c.powerPrimaryOff()
		c.dropAndRestore(withBarmanRsync, "pgsqlms adopt --discard-data")
	})
	r.part("rsync-follows", func() {
		r.backUp(withBarmanRsync, "n2")
		c.powerOnAgain("n2") // with its data, record and CIB from before the restore
		assert.Equal(r.t, r.sqlInShop("n1", "select count(*) from orders"),
			r.sqlInShop("n2", "select count(*) from orders"))
	})
}

// stopBarmansReceiver wants status to miss the receiver for as long as it is away.
func (r *reader) stopBarmansReceiver() {
	r.asked(lab.Client, 0, "", "su - barman -c 'barman cron'")
	r.asked("n2", 0, "all is well", "pgsqlms status")
	r.as(lab.Client, "barman receive-wal --stop main")
	r.asked("n2", 0, "barman receive-wal --reset SERVER", "pgsqlms status")
	assert.NotContains(r.t, r.said, "all is well")
	r.as(lab.Client, "su - barman -c 'barman cron'")
	r.asked("n2", 0, "all is well", "pgsqlms status")
}

// reachesArchive types the test of the archive that nodes.md has for a new machine.
func (r *reader) reachesArchive(command, shows string) {
	require.Contains(r.t, read(r.t, "docs/nodes.md"), "`"+command+"` shows `"+shows+"`")
	r.typed("n3", 0, shows, "su - postgres -c '"+command+"'")
}

// restoreAndUndo restores across the last promotion. The adopt is killed and repeated, and then undone by a kept
// standby.
func (c *clients) restoreAndUndo() {
	r, givenUp := c.r, c.lostRows(c.History())
	beforeRestore := c.dropAndRestore(withPgBackRest, killedAdopt+"pgsqlms adopt")
	c.during("undoing the restore", func() { r.typeForBackups(undoRestore, "barman") })
	assert.ElementsMatch(r.t, givenUp, c.lostRows(beforeRestore))
	r.sqlInShop("n3", "set role shop; create table orders as select 1 as n") // fails unless it is dropped again
}

// killedAdopt kills an adopt once it has banned n3. The next one must keep that node without being told.
const killedAdopt = `pgsqlms adopt --keep n3 --yes &
until cibadmin --query --scope constraints | grep -q pgsqlms-kept-; do kill -0 $!; done
kill -KILL $!; wait $! || true
`

// dropAndRestore drops a table with a new row, and types the restore, with adopt as its last step. It wants all commits
// from before the target back. It returns the commits from before the restore.
func (c *clients) dropAndRestore(m backupMethod, adopt string) writer.History {
	r, primary := c.r, c.write()
	// This reads the files: the agent starts an instance without restore_command if the archive is slow.
	const archiving = "select distinct on (name) setting from pg_file_settings where name in ('archive_command', " +
		"'restore_command') order by name, seqno desc"
	commands := r.sqlOn(primary, archiving)
	require.Contains(r.t, commands, "%f")
	r.sqlInShop(primary, "insert into orders values (1)")
	rows, history := r.sqlInShop(primary, "select count(*) from orders"), c.History()
	earlier := c.lostRows(history)
	target := r.sqlOn(primary, "select now()")
	c.write() // so the recovery pauses before the table is locked
	r.sqlInShop(primary, "drop table orders")
	c.write()
	beforeRestore := c.History()
	c.during("restore with "+m.heading, func() {
		r.archiveLatestWAL(m)
		r.typeForBackups(restoreInTime, m.otherTool, targetOnPage, target, "pgsqlms adopt --keep n3", adopt)
	})
	r.t.Logf("%d of these rows were lost before", len(earlier))
	assert.Equal(r.t, rows, r.sqlInShop("n1", "select count(*) from orders"))
	assert.Equal(r.t, earlier, c.lostRows(history))
	assert.Equal(r.t, commands, r.sqlOn("n1", archiving))
	assert.Contains(r.t, []string{"", "pgsqlms_n1"}, r.sqlOn("n1", "show primary_slot_name"))
	return beforeRestore
}

// archiveLatestWAL types the step that both kinds of restore begin with.
func (r *reader) archiveLatestWAL(m backupMethod) {
	require.NoError(r.t, r.do(r.backupSteps(droppedTable, m.otherTool)[0]))
}

// backupSteps returns a task without the blocks for the other tool. For a dropped table, n1 stands for
// the primary.
func (r *reader) backupSteps(k task, otherTool string) []step {
	steps := r.stepsOf(k, otherTool)
	if k == droppedTable && steps[0].words[0] == "n1" {
		primary, err := r.Primary(r.ctx)
		require.NoError(r.t, err)
		steps[0].words = []string{primary}
	}
	return steps
}

// typeForBackups types those steps, with texts replaced.
func (r *reader) typeForBackups(k task, otherTool string, replaced ...string) {
	r.t.Helper()
	undo := r.rename(replaced...)
	defer undo()
	r.perform(k, r.backupSteps(k, otherTool)...)
}

// shareRootsKey lets postgres and barman log in on all hosts, and gives barman its password.
func (r *reader) shareRootsKey() {
	for _, host := range []string{"n1", "n2", "n3", lab.Client} {
		r.as(host, "cp -r /root/.ssh ~postgres/; chown -R postgres: ~postgres/.ssh")
	}
	r.as(lab.Client, "cd ~barman; cp -r /root/.ssh .; umask 077; echo '*:*:*:barman:"+password+
		"' >.pgpass; chown -R barman: .ssh .pgpass")
}
