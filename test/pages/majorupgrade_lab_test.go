//go:build lab && matrix

package pages

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// PostgreSQL 15 is upgraded to 17 as the cookbook says, on Debian 12 that was upgraded to 13 and has both.
func TestMajorUpgradeOfPostgreSQL(t *testing.T) {
	r := newReader(t, "u", lab.Config{NoResources: true, Suite: "bookworm", UpgradedTo: "trixie"})
	r.debian()
	r.try("manual-setup.md")
	r.as("n1", "su postgres -c 'psql -c \"create table kept as select generate_series(1, 1000) as n\"'")
	// The page has a new cluster of the same version in its commands, and says what to write in its place.
	r.here = strings.NewReplacer(slices.Concat([]string{
		"/usr/lib/postgresql/15/bin/pg_upgrade -B /usr/lib/postgresql/15/bin", "/usr/lib/postgresql/17/bin/pg_upgrade -B /usr/lib/postgresql/17/bin",
		"bindir=/usr/lib/postgresql/15/bin", "bindir=/usr/lib/postgresql/17/bin",
		"postgresql/15/new", "postgresql/17/main", "postgresql@15-new", "postgresql@17-main", "postgresql-15-new", "postgresql-17-main",
		"15/new", "17/main", "15 new", "17 main", "15-new", "17-main",
	}, r.pair)...)
	r.tryTask("cookbook.md", "Major upgrade of PostgreSQL")
	for _, n := range r.Nodes() {
		found, err := r.SQL(r.ctx, n.Name, "select current_setting('server_version_num')::int / 10000 || ' ' || (select count(*) from kept)")
		require.NoError(t, err)
		require.Equal(t, "17 1000", found, n.Name)
	}
}
