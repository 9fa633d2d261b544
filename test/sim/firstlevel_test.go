package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
)

func firstLevelSetup(nodes int) Setup {
	s := initSetup(nodes)
	s.Sync, s.Watchdog, s.FirstLevel = metadata.SyncAuto, true, true
	return s
}

func TestAnOldPrimaryThatOutlivesTheConfirmationLosesNoCommit(t *testing.T) {
	t.Parallel()
	for _, kind := range []Kind{Partition, CorosyncCut, OneWay, CorosyncCrash} {
		for _, heals := range []Moment{NextPromotion, NextPrimary} {
			for seed := range timings(4) {
				r := Play(t, Plan{Seed: seed, Setup: firstLevelSetup(3), Faults: []Fault{
					{When: Trigger{Calm: true}, Kind: SlowDemotion, For: time.Minute},
					{Kind: kind, Target: Primary, With: Nobody, For: time.Millisecond, From: heals, Choice: seed},
				}}, Brief)
				require.Nil(t, r.Violation, r.Report(reportLines))
				assert.Positive(t, r.Confirmed, r.Report(reportLines))
				assert.Zero(t, r.Excused, r.Report(reportLines))
			}
		}
	}
}

func TestTheFirstLevelDeclinesWhileAStandbyIsDown(t *testing.T) {
	t.Parallel()
	r := Play(t, Plan{Setup: firstLevelSetup(3), Faults: []Fault{
		{When: Trigger{Calm: true}, Kind: StandbyMode, Target: Standby, For: time.Minute},
		{When: Trigger{Delay: 10 * time.Second}, Kind: CorosyncCrash, Target: Primary, For: time.Minute},
	}}, Brief)
	require.Nil(t, r.Violation, r.Report(reportLines))
	assert.Zero(t, r.Confirmed)
}

func TestFixedSeedsWithTheFirstLevel(t *testing.T) {
	t.Parallel()
	var all Counts
	for seed := uint64(1); seed <= timings(8); seed++ {
		r := Play(t, planWithFirstLevel(seed, stateLossShare), Brief)
		require.Nil(t, r.Violation, r.Report(reportLines))
		all.Add(r.Counts)
	}
	assert.Positive(t, all.Outlived)
}

// The network heals, and the successor crashes, just when the voter turns to that one. A device that lies
// keeps the old primary running for longer than a watchdog would.
func TestAVoterDoesNotReturnToTheOldPrimary(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(*cluster, *node){
		"healthy":         func(*cluster, *node) {},
		"lost-state-file": (*cluster).loseStateOf,
		"full-run":        func(_ *cluster, n *node) { n.host.RunFull = true },
	} {
		t.Run(name, func(t *testing.T) {
			setup := initSetup(3)
			setup.Sync, setup.Init = metadata.SyncAuto, false // without a slot, which its old connection would hold
			assert.Empty(t, sabotage(t, setup, func(c *cluster) {
				old := c.primary()
				candidate, voter := c.others(old)[0], c.others(old)[1]
				if c.score(old.Node, voter) > c.score(old.Node, candidate) {
					candidate, voter = voter, candidate
				}
				c.fencingEarly = time.Minute
				c.inject(Fault{Kind: CorosyncCrash, Target: Primary, For: Forever}, nil)
				mend := c.cut(&split{side: []*node{old}, other: c.others(old), data: true})
				c.world.OnCall = func(call machine.Call) time.Duration {
					if call.Process.Node == voter.Node && call.Process.Name == metadata.Notify {
						spoil(c, voter)
					}
					if call.Process.Node == voter.Node && call.Name == "ResumeReceiver" && candidate.harms == 0 {
						mend()
						candidate.harms++
						c.postgres.KillPostmaster(candidate.Node, 0)
					}
					return c.onCall(call)
				}
				require.True(t, c.world.RunUntil(time.Minute, candidate.server.writable))
				if voter.host.RunFull { // its WAL receiver was never halted
					assert.NotContains(t, c.postgres.Setting(voter.Node, "primary_conninfo"), old.Name)
					mend()
				}
				c.world.RunUntil(10*time.Second, func() bool { return voter.server.streamsFrom() == old.Node })
				assert.True(t, old.server.writable())
				assert.False(t, voter.server.streamsFrom() == old.Node, c.describe())
			}))
		})
	}
}
