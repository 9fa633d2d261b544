//go:build lab

package pages

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// backupMethod is a section of backups.md that sets up a tool.
type backupMethod struct {
	heading   string
	otherTool string // whose blocks a restore leaves out
}

var (
	withPgBackRest  = backupMethod{"pgBackRest", "barman"}
	withBarmanRsync = backupMethod{"Barman with rsync", "pgbackrest"}
	withBarmanSlot  = backupMethod{"Barman with a slot", "pgbackrest"}
)

const (
	targetOnPage = "2027-01-15 09:30:00+00"
)

// typeFromText types commands that a page has in its running text.
func (r *reader) typeFromText(page, host string, commands ...string) {
	r.t.Helper()
	for _, command := range commands {
		require.Contains(r.t, read(r.t, "docs/"+page), "`"+command+"`")
		r.expect(step{words: []string{host}, script: command}, "")
	}
}

func (c *clients) setUpBackups(m backupMethod) time.Duration {
	return c.losesNoMore(m.heading, func() { c.r.typeForBackups(m.task(), m.otherTool) })
}

func (c *clients) stopArchiving() {
	r := c.r
	c.losesNoMore("Stop archiving", func() { r.perform(task{"backups.md", "Stop archiving"}) })
	r.typeFromText("backups.md", "n1", "pgsqlms config show archive_mode")
	for _, n := range r.Nodes() {
		assert.Equal(r.t, "off", r.sqlOn(n.Name, "show archive_mode"))
	}
}

// dropAndGetBack gets a table back from a spare instance. At the target, the DROP TABLE holds its lock and has not
// committed.
func (c *clients) dropAndGetBack(m backupMethod) {
	r, primary := c.r, c.write()
	r.archiveLatestWAL(m) // and its history file, which state lists
	r.sqlInShop(primary, "insert into orders values (1)")
	state := func() []string {
		return []string{r.sqlInShop(primary, "select count(*) from orders"),
			r.sqlInShop(primary, "select tableowner from pg_tables where tablename = 'orders'"),
			r.sqlOn(primary, "select pg_postmaster_start_time()"), r.sqlOn("n3", "select pg_postmaster_start_time()"),
			r.output(lab.Client,
				"find /var/lib/pgbackrest /srv/shared /var/lib/barman -name '*.history' -printf '%f\\n' | sort -u")}
	}
	before := state()
	target := r.sqlInShop(primary, "begin; drop table orders; select clock_timestamp(); commit") + `"`
	gap := c.losesNoMore(droppedTable.heading, func() {
		r.typeForBackups(droppedTable, m.otherTool, targetOnPage+`"`, target)
	})
	assert.Less(r.t, gap, briefGap)
	assert.Equal(r.t, before, state())
	r.asked("n3", 0, "all is well", "pgsqlms status")
}

func (r *reader) sqlInShop(node, sql string) string {
	r.t.Helper()
	out, err := r.Run(r.ctx, node, "runuser", "-u", "postgres", "--", "psql", "shop", "-qAtc", sql)
	require.NoError(r.t, err)
	return strings.TrimSpace(out)
}

// dropAndGetFromDelayed gets a table back as a delayed standby has it. n3 stands for n4.
func (c *clients) dropAndGetFromDelayed() {
	r, primary, k := c.r, c.write(), task{"restore.md", "Get a table from a delayed standby"}
	onN3 := func(steps []step) []step {
		for i, s := range steps {
			if slices.Contains(s.words, "n4") {
				steps[i].words = []string{"n3"}
			}
		}
		return steps
	}
	forth, back := r.stepsAround(delayedStandby)
	r.sqlInShop(primary, "insert into orders values (4711)")
	r.asked("n3", 0, "4711", `su - postgres -c 'psql shop -c "table orders"'`)
	rows := r.sqlInShop(primary, "table orders")
	r.perform(delayedStandby, onN3(forth)...)
	r.sqlInShop(primary, "insert into orders values (4712)")
	r.sqlInShop(primary, "drop table orders")
	assert.Less(r.t, c.keepsPrimary(k, onN3(r.stepsOf(k))...), briefGap)
	assert.Equal(r.t, rows, r.sqlInShop(primary, "table orders"))
	assert.Equal(r.t, "1h", r.sqlOn("n3", "show recovery_min_apply_delay"))
	r.perform(delayedStandby, onN3(back)...)
	r.asked("n1", 0, "", "pgsqlms explain n3")
}

func (c *clients) backUpAfterSwitchover(m backupMethod) {
	c.losesNoMore("a switchover", func() { c.r.giveRole(c.nextTarget()) })
	c.r.backUp(m, "")
}

// backUpAfterFailover wants a backup while the old primary is off.
func (c *clients) backUpAfterFailover(m backupMethod) {
	old := c.powerPrimaryOff()
	c.r.backUp(m, old)
	c.powerOnAgain(old)
}

func (c *clients) powerPrimaryOff() (old string) {
	c.r.awaitWhole()
	old = c.write()
	c.losesNoMore("a failover", func() { require.NoError(c.r.t, c.r.PullCord(c.r.ctx, old)) })
	return old
}

func (c *clients) powerOnAgain(node string) {
	c.losesNoMore("the return of "+node, func() {
		require.NoError(c.r.t, c.r.PlugCord(c.r.ctx, node))
		c.r.awaitWhole()
	})
	c.r.asked(node, 0, "all is well", "pgsqlms status")
}

// backUp runs the nightly job, which is the section's last block. A new primary may take a while to have an archive
// again.
func (r *reader) backUp(m backupMethod, deadNode string) {
	r.t.Helper()
	steps := slices.DeleteFunc(r.backupSteps(m.task(), m.otherTool), func(s step) bool { return s.kind != "on" })
	job := steps[len(steps)-1]
	job.words = slices.DeleteFunc(job.words, func(node string) bool { return node == deadNode })
	const list = "echo /var/lib/pgbackrest/backup/main/*F /var/lib/barman/main/base/*"
	before := r.output(job.words[0], list)
	require.NoError(r.t, lab.Await(r.ctx, stateBound, time.Second, func(context.Context) error {
		err := r.run(job)
		r.t.Log(r.said, err)
		return err
	}))
	assert.NotEqual(r.t, before, r.output(job.words[0], list))
	assert.Equal(r.t, 1, strings.Count(r.said, "status: ok")+strings.Count(r.said, "Backup completed"), r.said)
}

// standbyFromBackup re-clones a node without the primary: in a new directory, and in the old one, which has the
// postmaster.pid of a server that was killed. Then it joins with an empty directory.
func (r *reader) standbyFromBackup(node, tool string) {
	r.cloneFromBackup(node, tool, "")
	r.leaveAsFenced(node)
	r.cloneFromBackup(node, tool, "--discard-old")
	r.leaveAsFenced(node)
	r.as(node, "find "+r.PGData()+"/ -mindepth 1 -delete")
	r.expect(step{words: []string{node}, script: "pgsqlms join --from-backup --yes"}, "last backup of "+tool)
	require.NoError(r.t, r.await([]string{"ready", "idle"}))
	r.answers(node, "select count(*) from pg_file_settings where setting = 'false' and name = 'archive_command'", "0")
	r.as(node, "test ! -e "+r.PGData()+"/postgresql.conf")
}

func (r *reader) cloneFromBackup(node, tool, option string) {
	r.t.Helper()
	r.expect(step{words: []string{node}, script: "pgsqlms rejoin --clone --from-backup --yes " + option}, "("+tool+")")
	require.NoError(r.t, r.await([]string{"ready", "idle"}))
}

// leaveAsFenced leaves the data directory as a node that was fenced does. Pacemaker starts nothing there until a
// cleanup.
func (r *reader) leaveAsFenced(node string) {
	r.t.Helper()
	pid := r.PGData() + "/postmaster.pid"
	r.as(node, "cp -p "+pid+" /tmp/postmaster.pid && crm_attribute --node "+node+
		" --lifetime reboot --name 'fail-count-"+lab.Resource+"#start_0' --update INFINITY")
	require.NoError(r.t, r.await([]string{"stopped " + node, "idle"}))
	r.as(node, "cp -p /tmp/postmaster.pid "+pid)
}

func (m backupMethod) task() task { return task{"backups.md", m.heading} }
