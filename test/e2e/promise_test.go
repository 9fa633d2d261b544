//go:build lab

package e2e

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// The fence device says "done" long before it is, and only Corosync's network is cut: clients and standbys of the old
// primary are connected. Whoever voted takes nothing from it any more, and nobody is promoted as long as it is seen to
// live.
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
