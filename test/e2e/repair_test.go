//go:build lab

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/metadata"
	"pgsqlms/test/scenario"
)

// A hook that writes down what it is told of a repair.
const repairHookText = "#!/bin/sh\necho $(id -un) $PGSQLMS_EVENT $PGSQLMS_NODE $PGSQLMS_LOST_BYTES $PGSQLMS_OLD_DATA " +
	">>" + hookTold + "\n"

// shownRepair is of `pgsqlms history --output json` what the test looks at.
type shownRepair struct {
	Node    string
	Way     string
	Streams bool
	Lost    uint64 `json:"wal_lost_bytes"`
	Kept    string `json:"old_data_kept"`
}

// With repair=rewind, but not in place, an old primary that was cut off, and comes back diverged, streams again without
// a person. What only it had is kept, and named in the history and to the hook. TestRejoinRewindsAnOldPrimary shows
// that with repair=off it stays as it is.
func TestRepairWithoutAPerson(t *testing.T) {
	c := beginWith(t, parameters{metadata.RepairInPlace: "false"})
	on := c.any()
	for _, n := range c.Nodes() {
		require.NoError(t, c.WriteFile(n.Name, hookPath, []byte(repairHookText), 0o755, ""))
	}
	c.run(on, "pcs", "alert", "create", "path="+c.Agent(), "id=told")
	c.run(on, "pcs", "alert", "recipient", "add", "told", "value="+hookPath)
	t.Cleanup(func() {
		ctx := context.WithoutCancel(c.ctx)
		_, _ = c.Run(ctx, on, "pcs", "alert", "remove", "told")
		for _, n := range c.Nodes() {
			_, _ = c.Run(ctx, n.Name, "rm", "-f", hookTold)
		}
	})
	c.fencingTakes(fencingDelay)
	cut := scenario.CutNetwork()
	cut.Inject = c.cutWriting
	cut.Mend = func(ctx context.Context, p *scenario.Play) error {
		if err := c.Heal(ctx, p.Primary); err != nil {
			return err
		}
		return awaitErr(ctx, p.Primary+" streams again, and nobody did anything", func() error {
			repairs, err := c.repairsOf(ctx, p.Primary)
			if err == nil && (len(repairs) == 0 || !repairs[len(repairs)-1].Streams) {
				err = fmt.Errorf("repairs: %+v", repairs)
			}
			return err
		})
	}
	result := c.play(cut)
	c.assertPromotedAfterFencing(result)
	repairs, err := c.repairsOf(c.ctx, result.Before)
	require.NoError(t, err)
	last := repairs[len(repairs)-1]
	assert.Equal(t, "rewind", last.Way)
	assert.NotZero(t, last.Lost)
	require.NotEmpty(t, last.Kept)
	assert.Contains(t, c.told(result.Before),
		fmt.Sprintf("hacluster repaired %s %d %s", result.Before, last.Lost, last.Kept))
	c.await("another node's history has the repair", func() error {
		elsewhere, err := c.repairsShown(c.ctx, result.After, result.Before)
		if err == nil && !slices.Contains(elsewhere, last) {
			err = fmt.Errorf("repairs: %+v, expected %+v", elsewhere, last)
		}
		return err
	})
	c.keptDataOf(result.Before, last.Kept, "(in production|shut down)")
	c.streamsWith(result.Before)
	c.end(outcome{
		primary: result.After, promotions: 1, fenced: []string{result.Before}, restarted: []string{result.Before},
	})
}

// With repair=copy a standby that lacks WAL which the primary has removed gets a new copy without a person.
func TestRepairOfALostStandby(t *testing.T) {
	c := beginWith(t, parameters{
		metadata.Repair: metadata.RepairCopy, metadata.RepairInPlace: "false", metadata.Slots: "false",
	})
	node, other := c.before.standbys[0], c.before.standbys[1]
	c.takenOutAndLost(node, other)
	// a backup begins with a checkpoint, which could lose the other one
	c.sql(c.before.primary, "alter system reset wal_keep_size")
	c.sql(c.before.primary, "select pg_reload_conf()")
	c.run(other, "crm_standby", "-N", node, "-D")
	var last shownRepair
	c.await("it streams again, and nobody did anything", func() error {
		repairs, err := c.repairsOf(c.ctx, node)
		if err == nil && (len(repairs) == 0 || !repairs[len(repairs)-1].Streams) {
			return fmt.Errorf("repairs: %+v", repairs)
		}
		if err == nil {
			last = repairs[len(repairs)-1]
		}
		return err
	})
	assert.Equal(t, "clone", last.Way)
	assert.Zero(t, last.Lost)
	c.keptDataOf(node, last.Kept, "shut down in recovery")
	c.streamsWith(node)
	c.end(outcome{restarted: []string{node}})
}

// repairsOf are those that a node's agent has made without a person.
func (c *cluster) repairsOf(ctx context.Context, node string) ([]shownRepair, error) {
	return c.repairsShown(ctx, node, node)
}

// repairsShown are those of a node that the history on a node has.
func (c *cluster) repairsShown(ctx context.Context, on, node string) ([]shownRepair, error) {
	text, err := c.Run(ctx, on, c.Agent(), "history", "--output", "json")
	if err != nil {
		return nil, err
	}
	var history struct{ Repairs []shownRepair }
	err = json.NewDecoder(strings.NewReader(text)).Decode(&history)
	return slices.DeleteFunc(history.Repairs, func(r shownRepair) bool { return r.Node != node }), err
}
