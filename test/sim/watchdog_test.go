package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestWhenTheWatchdogResetsANode(t *testing.T) {
	t.Parallel()
	setup := initSetup(3)
	setup.Watchdog = true
	lostStandby := Fault{Kind: PowerLoss, Target: Running, For: Forever}
	noFencing := Fault{Kind: FencingFails, For: Forever}
	for name, want := range map[string]struct {
		faults []Fault
		resets int // of the primary's node. After its boot it waits for a quorum, so there is no second one
	}{
		"it keeps the quorum":     {[]Fault{lostStandby}, 0},
		"the other two are lost":  {[]Fault{lostStandby, lostStandby}, 1},
		"it is cut off":           {[]Fault{noFencing, {Kind: Partition, For: Forever}}, 1},
		"Corosync is killed":      {[]Fault{noFencing, {Kind: CorosyncCrash, For: Forever}}, 1},
		"it is frozen":            {[]Fault{noFencing, {Kind: Freeze, For: Forever}}, 1},
		"it is frozen for 1 s":    {[]Fault{{Kind: Freeze, For: time.Second}}, 0},
		"it is shut down cleanly": {[]Fault{{Kind: StopNode, For: Forever}}, 0},
	} {
		assert.Empty(t, sabotage(t, setup, func(c *cluster) {
			primary := c.primary()
			for _, f := range want.faults {
				c.inject(f, nil)
			}
			c.wait(100 * time.Second)
			assert.Equal(t, 1+want.resets, primary.Boots(), name)
		}), name)
	}
}
