//go:build lab

package e2e

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// Texts of PostgreSQL's log.
const (
	logCrashed  = "database system was interrupted" // at the start, unless it was shut down cleanly
	logRedo     = "redo starts at"
	logPromoted = "received promote request"
)

// A crashed primary is started again where it was, without the cluster: by one crash recovery, and no promotion. If it
// crashes again soon, the cluster decides.
func TestPrimarysPostmasterCrashes(t *testing.T) {
	c := begin(t)
	primary := c.before.primary
	c.play(scenario.KillPostgres())
	assert.Equal(t, 1, c.count(primary, logPostgres, logCrashed), "starts after a crash")
	assert.Equal(t, 1, c.count(primary, logPostgres, logRedo), "crash recoveries")
	assert.Zero(t, c.count(primary, logPostgres, logPromoted), "promotions")
	assert.LessOrEqual(t, c.transitions(), 2, "transitions: the failure is counted")

	c.play(scenario.KillPostgres())
	assert.Equal(t, 2, c.count(primary, logPostgres, logRedo), "crash recoveries")
	c.end(outcome{
		promotions: 1,
		restarted:  []string{primary},
		failures:   []string{killed(primary, "primary")},
	})
}

// killed is the failed action of an instance whose postmaster was killed: the agent reports it, or a monitor comes first.
func killed(node, role string) string {
	return `(asyncmon.* on ` + node + `: |monitor.* on ` + node + `: .*the ` + role + ` in .* crashed)`
}

// A crashed standby is recovered where it was. The primary and its clients take no notice: the other standby confirms
// their commits.
func TestStandbysPostmasterCrashes(t *testing.T) {
	c := begin(t)
	standby := c.before.standbys[0]
	result := c.play(scenario.Scenario{
		Name:   "kill -9 of a standby's postmaster",
		Inject: c.killPostgres(standby),
		Turned: c.restartedBy(standby, 3*unpromotedInterval),
	})
	assert.Less(t, result.Gap.Length(), lab.Patience(time.Second), "the write gap: nothing happened to the primary")
	assert.Equal(t, 1, c.count(standby, logPostgres, logCrashed), "starts after a crash")
	c.end(outcome{
		restarted: []string{standby},
		failures:  []string{killed(standby, "standby")},
	})
}
