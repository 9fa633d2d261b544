//go:build lab

package e2e

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/metadata"
	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// The old primary comes back with WAL that nobody else has, while a commit on the new one waits for a standby that is blocked.
// It is not started, and so confirms nothing: PostgreSQL itself would have the commit acknowledged at once.
func TestDivergedNodeConfirmsNothing(t *testing.T) {
	c := beginWith(t, parameters{metadata.Repair: metadata.RepairOff, metadata.Sync: metadata.SyncStrict})
	old := c.before.primary
	require.NoError(t, c.SetFencing(c.ctx, lab.FencingMode{Reboot: -1}))
	defer func() { require.NoError(t, c.SetFencing(c.ctx, lab.FencingMode{Reboot: 3 * time.Second})) }()

	// What it writes reaches nobody, and then its power is gone.
	for _, standby := range c.before.standbys {
		require.NoError(t, c.BlockPort(c.ctx, old, standby, pgPort))
	}
	_, err := c.SQL(c.ctx, old, "set synchronous_commit = local; create table alone as select generate_series(1, 100000)")
	require.NoError(t, err)
	require.NoError(t, c.KillNode(c.ctx, old))
	primary := ""
	c.await("another node is the primary, and one follows it", func() error {
		for _, node := range c.before.standbys {
			if n, err := c.SQL(c.ctx, node, "select count(*) from pg_stat_replication where state = 'streaming' and not pg_is_in_recovery()"); err == nil && n == "1" {
				primary = node
				return nil
			}
		}
		return fmt.Errorf("nobody has a follower")
	})
	other := c.before.standbys[0]
	if other == primary {
		other = c.before.standbys[1]
	}

	require.NoError(t, c.BlockPort(c.ctx, primary, other, pgPort))
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	acknowledged := make(chan error, 1)
	go func() {
		_, err := c.SQL(ctx, primary, "create table only_here ()")
		acknowledged <- err
	}()
	const hanging = "select count(*) from pg_stat_activity where wait_event = 'SyncRep'"
	c.await("the commit hangs", func() error {
		if n := c.sql(primary, hanging); n != "1" {
			return fmt.Errorf("%s sessions wait", n)
		}
		return nil
	})
	require.NoError(t, c.Boot(c.ctx, old))
	require.NoError(t, c.refusedAsDiverged(c.ctx, old))
	assert.Equal(t, "1", c.sql(primary, hanging), "the commit goes on hanging")
	assert.Empty(t, c.linesWith(primary, logPostgres, "standby \""+old+"\""))
	cancel()
	<-acknowledged
	require.NoError(t, c.Unblock(c.ctx, primary))
	require.NoError(t, c.Rebuild(c.ctx, old))
	c.end(outcome{primary: primary, promotions: 1, fenced: []string{old}, restarted: []string{old}})
}

// The fence device says "done" long before it is, and only Corosync's network is cut: clients and standbys of the old primary
// are connected. Whoever voted takes nothing from it any more, and nobody is promoted as long as it is seen to live.
func TestFencingThatLies(t *testing.T) {
	c := begin(t)
	old := c.before.primary
	const early = 15 * time.Second
	honest := lab.FencingMode{Reboot: 3 * time.Second}
	require.NoError(t, c.SetFencing(c.ctx, lab.FencingMode{Early: early, Reboot: honest.Reboot}))
	defer func() { require.NoError(t, c.SetFencing(c.ctx, honest)) }()
	result := c.play(scenario.Scenario{
		Name:   "fencing that lies",
		Inject: func(ctx context.Context, p *scenario.Play) error { return c.CutCluster(ctx, p.Primary) },
		Turned: func(ctx context.Context, p *scenario.Play) error {
			return awaitErr(ctx, "another node is the primary", func() error {
				for _, node := range c.before.standbys {
					if role, err := c.SQL(ctx, node, "select pg_is_in_recovery()"); err == nil && role == "f" {
						return nil
					}
				}
				return errors.New("nobody is")
			})
		},
		Mend: func(ctx context.Context, p *scenario.Play) error {
			return errors.Join(c.SetFencing(ctx, honest), c.AwaitLateFencings(ctx, early), c.Heal(ctx, old))
		},
	})
	require.NotEqual(t, old, result.After)
	for _, node := range c.before.standbys {
		for _, line := range c.linesWith(node, logPacemaker, "not promoted: the old primary still sends WAL") {
			t.Log(line)
		}
	}
	c.forgetFailures()
}
