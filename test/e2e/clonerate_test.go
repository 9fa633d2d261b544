//go:build lab

package e2e

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A clone takes at least as long as its limit demands. A busy machine only makes it longer.
func TestACloneKeepsItsRate(t *testing.T) {
	const seconds = 30 // several times what a clone of this size takes without a limit
	c := begin(t)
	node := c.before.standbys[0]
	size, err := strconv.Atoi(c.sql(c.before.primary, "select sum(pg_database_size(oid)) from pg_database"))
	require.NoError(t, err)
	rate := strconv.Itoa(size/seconds>>10) + "kB"
	t.Logf("%d bytes at %s per second", size, rate)

	c.run(node, "crm_resource", "--resource", "pgsqld", "--set-parameter", "clone_max_rate", "--parameter-value", rate)
	c.settled()
	byParameter := c.rejoin(node, 0, "--yes", "--clone", "--discard-old", "--checkpoint")
	c.run(node, "crm_resource", "--resource", "pgsqld", "--delete-parameter", "clone_max_rate")
	require.NoError(t, c.WaitWhole(c.ctx))
	byFlag := c.rejoin(node, 0, "--yes", "--clone", "--discard-old", "--checkpoint", "--max-rate", rate)

	assert.Greater(t, byParameter.Seconds, 0.9*seconds)
	assert.Greater(t, byFlag.Seconds, 0.9*seconds)
	c.end(outcome{restarted: []string{node}})
}
