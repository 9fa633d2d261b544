//go:build lab

package pages

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
	"pgsqlms/test/writer"
)

// A table is dropped, and comes back with pg_basebackup, pgBackRest and Barman. With the last two, a promotion follows the backup. The
// second one is a failover, whose old primary returns only after the restore, with its data, record and CIB.
// The adopt after pgBackRest is killed, and that restore is undone by a kept node.
func TestRestoreOnHosts(t *testing.T) {
	r := newHosts(t, "r", lab.HostsEquipped)
	c := r.quickStart()
	c.dropAndRestoreBaseBackup()
	givenUp := c.lostRows(c.History())

	r.shareRootsKey()
	for _, n := range r.Nodes() {
		r.as(n.Name, "echo \"archive_command = 'true'\" >>"+r.PGConf()+"/postgresql.conf")
	}
	r.as("n1", "pgsqlms config set archive_mode=on --yes; pgsqlms restart --pending --yes")
	r.giveRole("n1")

	r.typeForBackups("pgBackRest", "barman")
	r.giveRole("n3")
	beforeRestore := c.dropAndRestore("pgBackRest", "barman", killedAdopt+"pgsqlms adopt")
	c.during("undoing the restore", func() { r.typeForBackups("Undo a restore", "barman") })
	assert.ElementsMatch(t, givenUp, c.lostRows(beforeRestore))
	r.as("n3", `su - postgres -c 'psql shop -c "create table orders as select 1 as n"'`) // fails unless it is dropped again
	r.giveRole("n1")

	r.typeForBackups("Barman with rsync", "pgbackrest")
	r.giveRole("n3")
	require.NoError(t, r.PullCord(r.ctx, "n3"))
	require.NotEqual(t, "n3", c.write())
	c.dropAndRestore("Barman", "pgbackrest", "pgsqlms adopt")
	before := c.lostRows(c.History())
	_, lost := c.during("the return of n3", func() {
		require.NoError(t, r.PlugCord(r.ctx, "n3"))
		r.awaitWhole()
	})
	assert.Equal(t, before, lost)
	r.asked("n3", 0, "all is well", "pgsqlms status")
	r.asked("n3", 0, "2", `su - postgres -c 'psql shop -Atc "select count(*) from orders"'`)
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
func (c *clients) dropAndRestore(tool, otherTool, adopt string) writer.History {
	r, primary := c.r, c.write()
	inShop := func(node, sql string) string { return r.output(node, `su - postgres -c 'psql shop -Atc "`+sql+`"'`) }
	inShop(primary, "insert into orders values (1)")
	rows, history := inShop(primary, "select count(*) from orders"), c.History()
	earlier := c.lostRows(history)
	target := r.sqlOn(primary, "select now()")
	timeline := r.sqlOn(primary, "select ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int")
	inShop(primary, "drop table orders")
	c.write()
	beforeRestore := c.History()
	c.during("restore with "+tool, func() {
		r.typeForBackups("Restore the cluster", otherTool, "2027-01-15 09:30:00+00", target, "timeline=7", "timeline="+timeline, "tli 7", "tli "+timeline,
			"pgsqlms adopt", adopt, "pgsqlms status", "pgsqlms status || true") // a node may be off
	})
	r.t.Logf("%d of these rows were lost before", len(earlier))
	assert.Equal(r.t, rows, inShop("n1", "select count(*) from orders"))
	assert.Equal(r.t, earlier, c.lostRows(history))
	return beforeRestore
}

// typeForBackups types a task of backups.md without the blocks for the other tool. The client is the backup machine.
func (r *reader) typeForBackups(heading, otherTool string, replaced ...string) {
	r.t.Helper()
	r.here = strings.NewReplacer(append(replaced, "backup.example.com", lab.Client)...)
	steps, err := parse(read(r.t, "docs/backups.md"))
	require.NoError(r.t, err)
	for _, s := range steps {
		if s.task != heading || strings.Contains(s.script, otherTool) {
			continue
		}
		if slices.Equal(s.words, []string{"n4"}) {
			s.words = []string{lab.Client}
		}
		require.NoError(r.t, r.do(s), "docs/backups.md:%d\n%s", s.line, s.script)
		if s.kind == "on" {
			r.t.Logf("backups.md:%d\n%s", s.line, r.said)
		}
	}
}

// shareRootsKey lets postgres and barman log in on all hosts, and gives barman its password.
func (r *reader) shareRootsKey() {
	for _, host := range []string{"n1", "n2", "n3", lab.Client} {
		r.as(host, "cp -r /root/.ssh ~postgres/; chown -R postgres: ~postgres/.ssh")
	}
	r.as(lab.Client, "cd ~barman; cp -r /root/.ssh .; umask 077; echo '*:*:*:barman:"+password+"' >.pgpass; chown -R barman: .ssh .pgpass")
}

// giveRole switches over as soon as the cluster allows that.
func (r *reader) giveRole(node string) {
	r.t.Helper()
	require.NoError(r.t, r.await([]string{"ready", "idle"}))
	if primary, _ := r.Primary(r.ctx); primary != node {
		r.asked(node, 0, "", "pgsqlms switchover --dry-run "+node)
		r.as(node, "pgsqlms switchover --yes "+node)
	}
	r.asked(node, 0, "all is well", "pgsqlms status")
}

func (r *reader) sqlOn(node, sql string) string {
	r.t.Helper()
	out, err := r.Run(r.ctx, node, "runuser", "-u", "postgres", "--", "psql", "-p", "5432", "-Atc", sql)
	require.NoError(r.t, err)
	return strings.TrimSpace(out)
}
