//go:build lab

package pages

import (
	"cmp"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/test/lab"
)

// PostgreSQL 15 is upgraded to 17 as upgrades.md says, and the cluster goes back. UPGRADE_MB is the size of the data
// for a measurement, which ends after the upgrade: its five copies share one disk, so status may rightly warn of the
// space.
func TestMajorUpgradeOnHosts(t *testing.T) {
	r := newHosts(t, "u", lab.HostsEquipped)
	c := r.quickStart()
	r.part("failure", c.upgradeFails)
	r.part("upgrade", c.upgradeAndUndo)
}

// upgradeFails has pg_upgrade refuse a column's type.
func (c *clients) upgradeFails() {
	r, upgrade := c.r, task{"upgrades.md", "Major upgrade of PostgreSQL"}
	steps := r.stepsOf(upgrade)
	last := slices.IndexFunc(steps, func(s step) bool { return strings.Contains(s.script, "pg_upgradecluster") })
	steps[last].code = 1
	r.sqlOn("n1", "create table if not exists obstacle (p regproc)")
	c.losesNoMore("a failed upgrade", func() {
		require.Contains(r.t, r.perform(upgrade, steps[:last+1]...), "reg* data types")
		r.perform(task{"upgrades.md", "If pg_upgrade fails"})
	})
	r.sqlOn("n1", "drop table obstacle")
	r.as("n1", "test ! -e /etc/postgresql/17/main")
	r.asked("n1", 0, "all is well", "pgsqlms status")
}

func (c *clients) upgradeAndUndo() {
	r, t := c.r, c.r.t
	r.sqlOn("n1",
		"create table ballast with (fillfactor = 10) as select repeat('x', 500) from generate_series(1, 128 * "+
			cmp.Or(os.Getenv("UPGRADE_MB"), "20")+")")
	t.Log("the data has", r.sqlOn("n1", "select pg_size_pretty(pg_database_size('postgres'))"))

	r.as("n1",
		"pgsqlms config set wal_level=logical --yes; pgsqlms restart --pending --yes; pgsqlms switchover n1 --yes")
	r.sqlOn("n1", "select pg_create_logical_replication_slot('orders', 'pgoutput')")

	var said string
	_, lost := c.during("major upgrade", func() {
		said = r.perform(task{"upgrades.md", "Major upgrade of PostgreSQL"})
	})
	assert.Empty(t, lost)
	said = strings.Join(strings.Fields(said), " ")
	assert.Contains(t, said, `logical slots of /var/lib/postgresql/15/main are lost: ["orders"]`)
	assert.Contains(t, said, "neither can a second site")
	c.assertWroteBeforeStandbys()
	if os.Getenv("UPGRADE_MB") != "" {
		r.assertVersion("17")
		return
	}
	r.assertAllRun("17")
	r.asked("n1", 0, "nothing to do", "pgsqlms adopt --pgdata /var/lib/postgresql/17/main --yes")

	_, lost = c.during("the way back", func() { r.perform(task{"upgrades.md", "Undo a major upgrade"}) })
	assert.NotEmpty(t, lost, "the commits since the upgrade")
	for _, n := range r.Nodes() {
		r.typeFromText("upgrades.md", n.Name, "pg_dropcluster 17 main")
	}
	r.assertAllRun("15")
}

// assertWroteBeforeStandbys wants a commit between the start of n1 and the connection of its first standby. All hosts
// have one clock.
func (c *clients) assertWroteBeforeStandbys() {
	history := c.History()
	at := func(instant string) time.Duration {
		micros, err := strconv.ParseInt(c.r.sqlOn("n1", "select (extract(epoch from ("+instant+")) * 1e6)::bigint"), 10,
			64)
		require.NoError(c.r.t, err)
		return history.At(time.UnixMicro(micros))
	}
	started, streamed := at("pg_postmaster_start_time()"), at("select min(backend_start) from pg_stat_replication")
	assert.True(c.r.t, slices.ContainsFunc(history.Attempts, func(a writer.Attempt) bool {
		return a.Node != "" && a.Sent > started && a.Answered < streamed
	}),
		"clients have waited for a standby")
}

func (r *reader) assertAllRun(major string) {
	r.t.Helper()
	r.asked("n1", 0, "all is well", "pgsqlms status")
	for _, n := range r.Nodes() {
		r.asked(n.Name, 0, "", "pgsqlms check")
	}
	r.assertVersion(major)
}

func (r *reader) assertVersion(major string) {
	r.t.Helper()
	for _, n := range r.Nodes() {
		assert.Equal(r.t, major,
			r.sqlOn(n.Name, "select current_setting('server_version_num')::int / 10000 from ballast limit 1"))
		assert.Equal(r.t, "postgresql-"+major+"-main.log", r.sqlOn(n.Name, "show log_filename"))
	}
}
