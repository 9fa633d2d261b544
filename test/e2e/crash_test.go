//go:build lab

package e2e

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// Texts of PostgreSQL's log.
const (
	logCrashed     = "database system was interrupted" // at the start, unless it was shut down cleanly
	logNewTimeline = "selected new timeline ID"
	logRedo        = "redo starts at"
	logPromoted    = "received promote request"
)

// A crashed primary is started again where it was, without the cluster: by one crash recovery, and no promotion. If it
// crashes again soon, the cluster decides.
func TestPrimarysPostmasterCrashes(t *testing.T) {
	c := begin(t)
	if !c.mayRestartInPlace() {
		t.Skip("with this release of PostgreSQL the cluster decides at once, which the fault run F1 checks")
	}
	primary := c.before.primary
	// A restart in place by an earlier test would make this crash the second within five minutes.
	c.run(primary, "rm", "-f", "/run/resource-agents/pgsqlms-"+lab.Resource+".restarted")
	c.play(scenario.KillPostgres())
	assert.Equal(t, 1, c.count(primary, logPostgres, logCrashed), "starts after a crash")
	assert.Equal(t, 1, c.count(primary, logPostgres, logRedo), "crash recoveries")
	assert.Zero(t, c.count(primary, logPostgres, logPromoted), "promotions")
	assert.LessOrEqual(t, c.transitions(), 2, "transitions: the failure is counted")
	c.await("another node tells of the crash", func() error {
		told := c.command(c.before.standbys[0], "history").Stdout
		if !regexp.MustCompile(primary + `: .*: the postmaster was killed`).MatchString(told) {
			return fmt.Errorf("its history is %s", told)
		}
		return nil
	})

	c.play(scenario.KillPostgres())
	assert.Equal(t, 2, c.count(primary, logPostgres, logRedo), "crash recoveries")
	c.end(outcome{
		promotions: 1,
		restarted:  []string{primary},
		failures:   []string{killed(primary, "primary")},
	})
}

// With much to replay a standby takes over, and the crashed instance is started only after that. No action fails.
// Nobody writes, so that the old primary can follow.
func TestStandbyTakesOverFromACrashedPrimary(t *testing.T) {
	c := begin(t)
	old := c.before.primary
	c.sql(old, "checkpoint")
	c.sql(old,
		"select count(pg_logical_emit_message(true, 'filler', repeat('x', 1 << 20))) from generate_series(1, 220)")
	end := c.sql(old, "select pg_current_wal_lsn()")
	c.await("everything replayed", func() error {
		if n := c.sql(old, "select count(*) from pg_stat_replication where replay_lsn < '"+end+"'"); n != "0" {
			return fmt.Errorf("%s standbys are behind", n)
		}
		return nil
	})
	c.watcher(old)
	require.NoError(t, c.KillPostgres(c.ctx, old))
	require.NoError(t, c.restartedBy(old)(c.ctx, nil))
	require.NoError(t, c.WaitWhole(c.ctx))
	now := c.look().primary
	require.NotEqual(t, old, now)
	assert.True(t, c.postgresLogged(now, logPromoted).Before(c.postgresLogged(old, logCrashed)),
		"the promotion comes before the start")
	assert.Contains(t, c.command(now, "history").Stdout, "PostgreSQL of "+old+" was killed")
	assert.Contains(t, c.command(now, "status", "--output", "json").Stdout, `"restarted-after-crash"`)
	c.end(outcome{primary: now, promotions: 1, restarted: []string{old}})
	c.forgetFailures()
}

// killed is the failed action of an instance whose postmaster was killed: the agent reports it, or a monitor comes
// first.
func killed(node, role string) string {
	return `(asyncmon.* on ` + node + `: |monitor.* on ` + node + `: .*the ` + role + ` in .* crashed)`
}

// A crashed standby is recovered where it was. The primary and its clients take no notice: the other standby confirms
// their commits.
func TestStandbysPostmasterCrashes(t *testing.T) {
	c := begin(t)
	standby := c.before.standbys[0]
	c.play(scenario.Scenario{
		Name:   "kill -9 of a standby's postmaster",
		Inject: c.killPostgres(standby),
		Turned: c.restartedBy(standby),
	})
	assert.Zero(t, c.addressStops(), "stops of the virtual IP")
	assert.Equal(t, 1, c.count(standby, logPostgres, logCrashed), "starts after a crash")
	c.end(outcome{
		restarted: []string{standby},
		failures:  []string{killed(standby, "standby")},
	})
}

// Pacemaker 2.1.5 counts a reported failure twice. The second death here would then reach the threshold, and keep the
// standby down.
func TestEachDeathCountsOnce(t *testing.T) {
	c := begin(t)
	standby := c.before.standbys[0]
	threshold := []string{"crm_resource", "--meta", "--resource", lab.Resource}
	c.run(standby, append(threshold, "--set-parameter", "migration-threshold", "--parameter-value", "3")...)
	c.settled()
	for range 2 {
		c.watcher(standby)
		was := c.sql(standby, startedSQL)
		require.NoError(t, c.KillPostgres(c.ctx, standby))
		require.NoError(t, c.restartedSince(c.ctx, standby, was))
		require.NoError(t, c.WaitWhole(c.ctx))
	}
	c.await("a fail count of 2", func() error {
		xml := c.run(standby, "crm_mon", "--output-as=xml", "--node", standby)
		if !strings.Contains(xml, `migration-threshold="3" fail-count="2"`) {
			return errors.New(xml)
		}
		return nil
	})
	c.run(standby, append(threshold, "--delete-parameter", "migration-threshold")...)
	c.end(outcome{restarted: []string{standby}, failures: []string{killed(standby, "standby")}})
}
