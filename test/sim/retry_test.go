package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/sys/background"
	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
)

// n1 loses power, and the promotion of n2 fails. Pacemaker restarts n2 without promoting it, and waits for a change.
// Unless the start makes one, the monitors take the score of n2 for a sign of a primary for at least 30 s.
func TestTheOnlyCandidateIsPromotedAgainAtOnce(t *testing.T) {
	t.Parallel()
	setup := DefaultSetup()
	setup.Nodes, setup.List, setup.Sync = 2, "", metadata.SyncPrefer
	for name, fail := range map[string]func(*cluster, *machine.Process){
		"killed agent": func(_ *cluster, p *machine.Process) { p.Kill() },
		"killed postmaster": func(c *cluster, p *machine.Process) {
			for _, other := range p.Node.Processes() {
				if other.Name == string(background.WatchPostmaster) { // an early report of the crash is a change
					other.Kill()
				}
			}
			c.postgres.KillPostmaster(p.Node, 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			assert.Empty(t, sabotage(t, setup, func(c *cluster) {
				c.world.Run(15 * time.Second)
				failed := false
				c.world.OnCall = func(call machine.Call) time.Duration {
					if call.Process.Name == metadata.Promote && !failed {
						failed = true
						fail(c, call.Process)
					}
					return 0
				}
				c.inject(Fault{Kind: PowerLoss, Target: Primary, For: Forever}, nil)
				assert.True(t, c.runUntil(time.Minute, func() bool { return failed }))
				began := c.world.Elapsed()
				c.runUntil(time.Minute, c.anyWritable)
				assert.Less(t, c.world.Elapsed()-began, 10*time.Second, c.describe())
			}))
		})
	}
}
