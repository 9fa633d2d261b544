//go:build lab

package setup

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// A node without data and configuration joins a cluster that was set up by hand, and whose other nodes stay as they
// are.
func TestJoinOfAClusterMadeByHand(t *testing.T) {
	c := newCluster(t, lab.Config{Sync: true})
	c.refused("n1", "pgsqlms init --yes", "has the resource pgsqld already")
	c.requireIdempotent("n2", "pgsqlms join --yes")

	c.run("n3", "crm_standby --update on")
	c.await("n3", "! pgrep -x postgres")
	c.refused("n3", "pgsqlms join --yes", "standby mode")
	c.run("n3", "rm -rf /etc/postgresql/$V /var/lib/postgresql/$V; crm_standby --update off")
	c.await("n1", "crm_mon -1 --output-as=xml | grep -q '<failure .*n3'; crm_resource --wait")
	assert.Contains(t, c.run("n3", "pgsqlms join --yes"), "keep Pacemaker from starting")
	require.NoError(t, c.WaitWhole(c.ctx))
	assert.NotContains(t, c.run("n3", "cibadmin --query --scope constraints"), "join")

	c.await("n3", "pgsqlms switchover --dry-run n3")
	c.run("n3", "pgsqlms switchover --yes n3")
	require.NoError(t, c.WaitWhole(c.ctx))
}
