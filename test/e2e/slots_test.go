//go:build lab

package e2e

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/metadata"
	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// removedSegment is what PostgreSQL says to a standby whose WAL it has not kept.
const removedSegment = "has already been removed"

// A standby is away while the primary and the other standby remove old WAL. Then the primary's node dies, and the other
// standby is promoted. With slots=true the one that was away finds its WAL there. Without, it has to be copied anew.
func TestAStandbyThatWasAwayFollowsTheNextPrimary(t *testing.T) {
	for _, slots := range []bool{false, true} {
		t.Run(fmt.Sprintf("slots=%t", slots), func(t *testing.T) {
			c := beginWith(t, parameters{metadata.Repair: metadata.RepairOff, metadata.Slots: fmt.Sprint(slots)})
			next, away := c.before.standbys[0], c.before.standbys[1]
			require.NoError(t, c.ConfigurePostgres(c.ctx, map[string]string{
				"wal_keep_size": "0", "max_slot_wal_keep_size": "2GB",
			}))
			c.setParameter(metadata.SyncGuard, "false") // the vote of the node that is away is not waited for
			if slots {
				c.await("each node has a slot for each other one", c.slotsEverywhere)
			}
			result := c.play(scenario.Scenario{
				Name: "the primary's node lost while a standby is away",
				Inject: func(ctx context.Context, p *scenario.Play) error {
					return errors.Join(
						c.standbyMode(away)(ctx, p), c.stoppedOn(away)(ctx, p), c.removeWAL(ctx, p.Primary, next),
						c.quiesce(ctx, p.Primary, next), c.KillNode(ctx, p.Primary))
				},
				Mend: func(ctx context.Context, p *scenario.Play) error {
					if err := c.activeMode(away)(ctx, p); err != nil || slots {
						return err
					}
					err := awaitErr(ctx, away+" lacks WAL", func() error {
						if c.count(away, logPostgres, removedSegment) == 0 {
							return errors.New("PostgreSQL does not say so")
						}
						return nil
					})
					return errors.Join(err, c.Rebuild(ctx, away))
				},
			})
			require.Equal(t, next, result.After)
			if slots {
				assert.Zero(t, c.count(away, logPostgres, removedSegment), "refusals for want of WAL")
				c.withoutSlots()
			}
			c.mendParameter(metadata.SyncGuard)
			require.NoError(t, c.ConfigurePostgres(c.ctx, nil))
			c.end(outcome{
				primary: next, promotions: 1, fenced: []string{result.Before}, restarted: []string{result.Before, away},
			})
		})
	}
}

// removeWAL has a primary write some files of WAL, and both nodes remove what they need not keep.
func (c *cluster) removeWAL(ctx context.Context, nodes ...string) error {
	for range 4 {
		for _, sql := range []string{
			"create table written as select 1", "drop table written", "select pg_switch_wal()",
		} {
			if _, err := c.SQL(ctx, nodes[0], sql); err != nil {
				return err
			}
		}
	}
	end, err := c.SQL(ctx, nodes[0], "select pg_current_wal_lsn()")
	for _, node := range nodes {
		_, failed := c.SQL(ctx, node, "checkpoint")
		err = errors.Join(err, failed, awaitErr(ctx, "replayed", func() error {
			if done, err := c.SQL(ctx, nodes[1], "select pg_last_wal_replay_lsn() >= '"+end+"'"); err != nil ||
				done != "t" {
				return fmt.Errorf("%s has not replayed %s: %w", nodes[1], end, err)
			}
			return nil
		}))
	}
	return err
}

// slotsEverywhere says which node lacks a slot, or does not stream by its own.
func (c *cluster) slotsEverywhere() error {
	for _, n := range c.Nodes() {
		found, err := c.SQL(c.ctx, n.Name, "select string_agg(slot_name, ' ') || ' ' || "+
			"current_setting('primary_slot_name') from pg_replication_slots")
		if err != nil {
			return err
		}
		for _, other := range c.Nodes() {
			if slot := "pgsqlms_" + other.Name; !strings.Contains(found, slot) && n.Name != c.before.primary {
				return fmt.Errorf("%s has %q, and not %s", n.Name, found, slot)
			}
		}
	}
	return nil
}

// withoutSlots ends the use of slots as docs/operations.md says.
func (c *cluster) withoutSlots() {
	c.t.Helper()
	c.run(c.any(), "crm_resource", "--resource", lab.Resource, "--set-parameter", metadata.Slots,
		"--parameter-value", "false")
	c.settled()
	for _, n := range c.Nodes() {
		c.sql(n.Name, "alter system reset primary_slot_name")
		c.sql(n.Name, "select pg_reload_conf()")
	}
	for _, n := range c.Nodes() {
		c.await("no slots on "+n.Name, func() error {
			_, err := c.SQL(c.ctx, n.Name, "select pg_drop_replication_slot(slot_name) from pg_replication_slots")
			return err
		})
	}
}
