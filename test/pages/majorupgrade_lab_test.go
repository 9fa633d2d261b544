//go:build lab

package pages

import (
	"cmp"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/test/lab"
)

// PostgreSQL 15 is upgraded to 17 as upgrades.md says, and the cluster goes back. UPGRADE_MB is the size of the data.
func TestMajorUpgradeOnHosts(t *testing.T) {
	r := newHosts(t, "u", lab.HostsEquipped)
	c := r.quickStart()
	r.sqlOn("n1", "create table ballast with (fillfactor = 10) as select repeat('x', 500) from generate_series(1, 128 * "+cmp.Or(os.Getenv("UPGRADE_MB"), "20")+")")
	t.Log("the data has", r.sqlOn("n1", "select pg_size_pretty(pg_database_size('postgres'))"))

	_, lost := c.during("major upgrade", func() { r.tryTask("upgrades.md", "Upgrade") })
	assert.Empty(t, lost)
	r.assertAllRun("17")
	r.asked("n1", 0, "nothing to do", "pgsqlms adopt --pgdata /var/lib/postgresql/17/main --yes")

	_, lost = c.during("the way back", func() { r.tryTask("upgrades.md", "The way back") })
	assert.NotEmpty(t, lost, "the commits since the upgrade")
	r.assertAllRun("15")
}

func (r *reader) assertAllRun(major string) {
	r.t.Helper()
	r.asked("n1", 0, "all is well", "pgsqlms status")
	for _, n := range r.Nodes() {
		r.asked(n.Name, 0, "", "pgsqlms check")
		assert.Equal(r.t, major, r.sqlOn(n.Name, "select current_setting('server_version_num')::int / 10000 from ballast limit 1"))
		assert.Equal(r.t, "postgresql-"+major+"-main.log", r.sqlOn(n.Name, "show log_filename"))
	}
}
