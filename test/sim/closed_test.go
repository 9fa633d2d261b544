package sim

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
)

// The primary crashes with damaged WAL, and only n3 has the last commits. It is closed, and may not be the primary. The
// election waits for two minutes without further attempts, until the administrator follows the advice.
func TestACalmWaitForAClosedStandby(t *testing.T) {
	t.Parallel()
	for remedy, change := range map[string]func(*Setup){
		"removes the delay": func(*Setup) {},
		"removes the ban":   func(s *Setup) { s.Unequal, s.Ranks.Banned = Unequal{}, []string{"n3"} },
	} {
		t.Run(remedy, func(t *testing.T) {
			plan := Plan{Seed: 9, Setup: Setup{
				Nodes: 3, Sync: metadata.SyncStrict, Repair: metadata.RepairCopy, HostList: true,
				LongTransactions: true, Unequal: Unequal{Delayed: "n3", Delay: 500 * time.Millisecond},
				PrimaryMonitor: 3 * time.Second, StandbyMonitor: 4 * time.Second, CommitEvery: 400 * time.Millisecond,
			}, Faults: []Fault{
				{When: Trigger{Calm: true, Delay: 25 * time.Second}, Kind: Crash, Target: Standby},
				{When: Trigger{Calm: true}, Kind: StandbyMode, Target: Standby, For: 30 * time.Second, Choice: 1},
				{When: Trigger{Delay: time.Second}, Kind: DamagedWAL, Target: Primary},
				{When: Trigger{Delay: 2 * time.Minute}, Kind: AbortTransition, Target: DC},
			}}
			change(&plan.Setup)
			for range 50 { // n3 is closed only with some timings
				r := Play(t, plan, Brief)
				require.Nil(t, r.Violation, r.Report(reportLines))
				if report := r.Report(math.MaxInt); strings.Contains(report, "the administrator "+remedy) {
					assert.Less(t, strings.Count(report, "schedules promote"), 6, report)
					assert.Zero(t, r.Excused)
					return
				}
				plan.Seed++
			}
			t.Error("no timing has led to that wait")
		})
	}
}

// n2 is closed, and lacks WAL that only the banned n3 has. After the fetch it is restarted, and its replay outlasts the
// notification. A failed promotion would have that replay begin once more.
func TestACandidateStepsBackWhileItsRestartReplays(t *testing.T) {
	t.Parallel()
	setup := DefaultSetup()
	setup.LongTransactions, setup.Ranks.Banned = true, []string{"n3"}
	assert.Empty(t, sabotage(t, setup, func(c *cluster) {
		n1, n2 := c.nodes[0], c.nodes[1]
		c.postgres.Load(n1.Node, 200<<20)
		c.wait(10 * time.Second)
		n2.harms++
		c.cut(&split{side: []*node{n1}, other: []*node{n2}, data: true})
		c.postgres.KillPostmaster(n2.Node, 0)
		c.wait(20 * time.Second)
		c.postgres.SetReplayRate(n2.Node, 4<<20)
		n1.lose()
		assert.True(t, c.runUntil(5*time.Minute, c.anyWritable), c.describe())
		c.result.Timeline = c.world.Entries
		assert.NotContains(t, c.result.Report(math.MaxInt), "promote on n2: 1")
	}))
}

// pg_rewind takes the source's insert LSN for the minimum recovery point. If the source never flushes that WAL, the
// rewound data cannot become consistent on any later timeline.
func TestANodeComesBackWhoseRewindNeedsLostWAL(t *testing.T) {
	t.Parallel()
	for name, setup := range map[string]Setup{
		"by an automatic repair": DefaultSetup().asInitMakesIt(machine.NewRand(1, "init")),
		"by the administrator":   DefaultSetup(),
	} {
		setup.Nodes, setup.BusyRewinds = 3, true
		assert.Empty(t, sabotage(t, setup, func(c *cluster) {
			c.world.Run(30 * time.Second)
			old := c.divergePrimary()
			source := c.primary()
			isReplaced := func() bool {
				return c.postgres.IsHalfReplaced(old.Node) || setup.Repair == "" && c.postgres.IsRejoining(old.Node)
			}
			assert.True(t, c.attendUntil(3*time.Minute, isReplaced), name)
			source.DataDisk.SetHung(true)
			c.postgres.Load(source.Node, 1<<10)
			assert.True(t, c.world.RunUntil(time.Minute, func() bool { return !isReplaced() }), name)
			source.PowerOff()
			source.DataDisk.SetHung(false)
			c.world.After(time.Second, source.boot)
			assert.True(t, c.world.RunUntil(3*time.Minute, func() bool { return c.primary() != nil }), name)
			assert.True(t, c.postgres.NeedsLostWAL(old.Node, c.primary().Node), name)
			c.expectRecovery()
		}), name)
	}
}
