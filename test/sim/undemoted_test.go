package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
)

// A standby is lost, so an election needs the vote of the primary n1. Parameters change until Pacemaker takes n1 for a
// standby after a reload, and announces its promotion. Just then n1 goes into standby mode.
func TestAPrimaryThatIsStoppedWithoutADemotionHandsOver(t *testing.T) {
	t.Parallel()
	setup := DefaultSetup()
	setup.Nodes, setup.List = 5, "ANY 1 (n1, n2, n3, n4, n5)"
	assert.Empty(t, sabotage(t, setup, func(c *cluster) {
		old := c.primary()
		c.inject(Fault{Kind: PowerLoss, Target: Standby, For: Forever}, nil)
		c.world.Run(30 * time.Second)
		announced, ended := false, map[string]int{}
		c.world.OnCall = func(call machine.Call) time.Duration {
			announced = announced || call.Process.Name == metadata.Notify
			if call.Name == "exit" {
				ended[call.Process.Name]++
			}
			return 0
		}
		for pause := time.Millisecond; !announced && pause < time.Second; pause += time.Millisecond {
			c.pacemaker.ChangeParameter(c.console())
			c.runUntil(pause, func() bool { return announced })
		}
		c.inject(Fault{Kind: StandbyMode, Target: Primary, For: Forever}, nil)
		assert.True(t, c.runUntil(time.Minute, func() bool { return !old.server.running() }))
		assert.Zero(t, ended[metadata.Demote], "the test has missed its window")
		assert.True(t, c.runUntil(time.Minute, func() bool { return ended[metadata.Promote] > 0 }))
		assert.True(t, c.anyWritable(), "the first promotion has failed: %s", c.describe())
	}))
}
