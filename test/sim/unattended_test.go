package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/postgres"
)

// TestAClusterMadeByInitComesBack keeps a node away until the end, so that the others must have a primary without it.
func TestAClusterMadeByInitComesBack(t *testing.T) {
	t.Parallel()
	calm := Trigger{Calm: true, Delay: 15 * time.Second}
	lostPrimary := Fault{When: calm, Kind: PowerLoss, Target: Primary, For: Forever}
	for name, faults := range map[string][]Fault{
		"two lose power, and the standby returns": {lostPrimary,
			{Kind: PowerLoss, Target: Standby, For: 10 * time.Second}},
		"all lose power, and the standbys return": {lostPrimary, {Kind: Blackout, For: 10 * time.Second}},
		"a slow resource precedes the promotion": {{Kind: SlowResource, For: Forever},
			{When: calm, Kind: PowerLoss, Target: Primary, For: time.Second, From: NextPrimary}},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range timings(6) {
				plan := Plan{Seed: seed, Setup: initSetup(3)}
				plan.Setup.Watchdog = seed%2 == 0
				for _, f := range faults {
					f.Choice = seed
					plan.Faults = append(plan.Faults, f)
				}
				r := Play(t, plan, Brief)
				require.Nil(t, r.Violation, r.Report(reportLines))
				assert.Equal(t, 1, r.Failovers, r.Report(reportLines))
			}
		})
	}
}

// No standby's monitor has seen the first record yet.
func TestTheFirstPrimaryIsLostAtOnce(t *testing.T) {
	t.Parallel()
	for seed := range timings(6) {
		plan := Plan{Seed: seed, Setup: DefaultSetup(), Early: true, Faults: []Fault{
			{When: Trigger{Delay: 500 * time.Millisecond}, Kind: PowerLoss, Target: Primary, For: Forever},
		}}
		plan.Setup.Sync, plan.Setup.StandbyMonitor = metadata.SyncPrefer, 30*time.Second
		r := Play(t, plan, Brief)
		require.Nil(t, r.Violation, r.Report(reportLines))
		assert.Equal(t, 1, r.Failovers, r.Report(reportLines))
	}
}

// The command runs on the DC. Its constraint would keep the primary on one node for good.
func TestTheAgentsRemoveTheConstraintOfALostSwitchover(t *testing.T) {
	t.Parallel()
	for seed := range timings(3) {
		plan := Plan{Seed: seed, Setup: initSetup(3), Faults: []Fault{
			{When: Trigger{Calm: true, Delay: 15 * time.Second}, Kind: Switchover, Choice: seed},
			{When: Trigger{Delay: 300 * time.Millisecond}, Kind: PowerLoss, Target: DC, For: 20 * time.Second},
		}}
		r := Play(t, plan, Brief)
		require.Nil(t, r.Violation, r.Report(reportLines))
	}
}

// The primary has the node in standby mode probed, so that half of the nodes know before it goes on alone.
func TestAPrimaryGoesOnAloneBesideANodeInStandbyMode(t *testing.T) {
	t.Parallel()
	for seed := range timings(4) {
		plan := Plan{Seed: seed, Setup: initSetup(3), Faults: []Fault{
			{When: Trigger{Calm: true, Delay: 15 * time.Second}, Kind: StandbyMode, Target: Running,
				For: 2 * time.Minute, Choice: seed},
			{When: Trigger{Delay: 20 * time.Second}, Kind: PowerLoss, Target: Running, For: time.Minute},
			{When: Trigger{Delay: 40 * time.Second}, Kind: Reconfigure},
		}}
		r := Play(t, plan, Brief)
		require.Nil(t, r.Violation, r.Report(reportLines))
		assert.Less(t, r.LongestGap, 12*time.Second, r.Report(reportLines))
	}
}

// A standby is away for longer than its slot keeps WAL. Then the other one is lost.
func TestCommitsDoNotWaitForAStandbyWhoseWALIsRemoved(t *testing.T) {
	t.Parallel()
	plan := Plan{Seed: 1, Setup: initSetup(3), Faults: []Fault{
		{When: Trigger{Calm: true, Delay: 15 * time.Second}, Kind: PowerLoss, Target: Standby, For: 8 * time.Minute},
	}}
	plan.Setup.CommitEvery = 2 * time.Second
	for choice := range uint64(50) {
		plan.Faults = append(plan.Faults, Fault{When: Trigger{Delay: 8 * time.Second}, Kind: BulkWrite, Choice: choice})
	}
	plan.Faults = append(plan.Faults,
		Fault{When: Trigger{Delay: 2 * time.Minute}, Kind: PowerLoss, Target: Furthest, For: 3 * time.Minute},
		Fault{When: Trigger{Delay: 2 * time.Minute}, Kind: Reconfigure})
	r := Play(t, plan, Brief)
	require.Nil(t, r.Violation, r.Report(reportLines))
}

// Both nodes lose power while the only synchronous standby is cloned. It may have been promoted unnoticed, and gives no
// vote.
func TestAPossiblePrimaryWithHalfReplacedDataIsAwaited(t *testing.T) {
	t.Parallel()
	setup := initSetup(2)
	assert.Empty(t, sabotage(t, setup, func(c *cluster) {
		c.world.Run(15 * time.Second)
		beginClone(t, c, c.nodes[1])
		assert.False(t, c.awaitsReplacedData(), "beside a primary")
		for _, n := range c.nodes {
			n.PowerOff()
			c.world.After(time.Second, n.boot)
		}
		c.expectPrimary()
		c.expectRecovery()
		assert.Nil(t, c.primary(), c.describe())
	}))
}

// beginClone half replaces a standby's data in maintenance mode, so that it stays on the synchronous list.
func beginClone(t *testing.T, c *cluster, n *node) {
	c.pacemaker.SetMaintenance(c.console(), true)
	c.world.Run(5 * time.Second)
	c.postgres.KillPostmaster(n.Node, 0)
	c.world.Run(time.Second)
	n.Start("by hand", func(p *machine.Process) int {
		source, err := c.postgres.Open(p)(pg.Config{}).ConfiguredConninfo(p.Context())
		assert.NoError(t, err)
		work := c.postgres.Rejoin(p)
		work.BeforeChange = func(*machine.Node) {}
		assert.NoError(t, work.Begin(p.Context(), newdata.WALSelection{}, newdata.Tablespaces{}))
		assert.Error(t, work.Clone(p.Context(), newdata.Clone{From: source}, newdata.Tablespaces{}))
		return 0
	})
	assert.True(t, c.runUntil(time.Second, func() bool { return c.postgres.IsHalfReplaced(n.Node) }))
}

// stopOnlyPacemaker is "systemctl stop pacemaker", after which Corosync goes on, and the node is shown as pending.
func (c *cluster) stopOnlyPacemaker(n *node) {
	n.heldStopped++
	c.pacemaker.StopPacemaker(n.Node)
	c.wait(30 * time.Second)
}

// Corosync keeps the quorum on the old primary's node, which could be promoted again by its older CIB.
func TestOneOfTwoGoesOnAloneOnlyWhenCorosyncIsStoppedToo(t *testing.T) {
	t.Parallel()
	assert.Empty(t, sabotage(t, initSetup(2), func(c *cluster) {
		c.stopOnlyPacemaker(c.nodes[0])
		isAlone := func() bool { return !c.ledger.last.Synchronous }
		assert.False(t, c.runUntil(2*time.Minute, isAlone))
		c.pacemaker.KillCorosync(c.nodes[0].Node)
		assert.True(t, c.runUntil(time.Minute, isAlone))
	}))
}

// The primary cannot go on alone, so it must not write that into the record of the standby that is stopped last.
func TestAFailoverAfterPacemakerWasStoppedOnAllStandbys(t *testing.T) {
	t.Parallel()
	assert.Empty(t, sabotage(t, initSetup(3), func(c *cluster) {
		standbys := c.nodes[1:]
		for _, n := range standbys {
			c.stopOnlyPacemaker(n)
		}
		assert.NotContains(t, c.pacemaker.Record(c.nodes[0].Node), "alone=")
		c.nodes[0].lose()
		for _, n := range standbys {
			c.startAgain(n)
		}
		assert.True(t, c.runUntil(2*time.Minute, c.anyWritable), c.describe())
	}))
}

// Commits wait for n3 alone when its Pacemaker is stopped, and n2 returns.
func TestAStandbyReplacesOneWhosePacemakerIsStopped(t *testing.T) {
	t.Parallel()
	assert.Empty(t, sabotage(t, initSetup(3), func(c *cluster) {
		c.nodes[1].lose()
		c.wait(30 * time.Second)
		c.stopOnlyPacemaker(c.nodes[2])
		c.nodes[1].givePower()
		c.wait(30 * time.Second)
		assert.Greater(t, c.ledger.last.acknowledged, c.world.Elapsed()-time.Second, c.describe())
		assert.True(t, c.ledger.last.Synchronous)
	}))
}

// Corosync has kept the quorum meanwhile, so n2 may have returned, and have been promoted by force.
func TestOneOfTwoWaitsAfterARestartOfItsPacemaker(t *testing.T) {
	t.Parallel()
	assert.Empty(t, sabotage(t, initSetup(2), func(c *cluster) {
		c.nodes[1].lose()
		c.wait(30 * time.Second)
		c.stopOnlyPacemaker(c.nodes[0])
		c.startAgain(c.nodes[0])
		assert.False(t, c.runUntil(2*time.Minute, c.anyWritable))
		assert.True(t, c.awaits(func(n *node) bool { return n == c.nodes[1] }), c.describe())
	}))
}

// The target cannot have gone on alone, because the old primary's instance was only demoted, and would have been told.
func TestOneOfTwoTakesTheRoleBackFromALostTarget(t *testing.T) {
	t.Parallel()
	for name, action := range map[string]string{
		"before its promotion": metadata.Promote, "after it": metadata.Monitor,
	} {
		assert.Empty(t, sabotage(t, initSetup(2), func(c *cluster) {
			old, target := c.nodes[0], c.nodes[1]
			c.wait(15 * time.Second)
			c.inject(Fault{Kind: Switchover}, nil)
			c.world.OnCall = func(call machine.Call) time.Duration {
				isDue := call.Process.Name == action && (action == metadata.Promote || target.server.writable())
				if isDue && call.Process.Node == target.Node && target.heldOff == 0 {
					c.world.After(0, target.lose)
				}
				return 0
			}
			require.True(t, c.runUntil(time.Minute, func() bool { return !target.Running() }), name)
			assert.True(t, c.runUntil(time.Minute, old.server.writable), c.describe())
		}), name)
	}
}

// n1 is lost, and then all nodes lose power during the promotion of its successor, which does not return. Only with the
// vote of n4 do more than half of the nodes know that the successor has not gone on alone.
func TestANodeInStandbyModeIsAskedAfterAPowerLoss(t *testing.T) {
	t.Parallel()
	assert.Empty(t, sabotage(t, initSetup(4), func(c *cluster) {
		var successor *node
		c.wait(15 * time.Second)
		c.nodes[3].heldStandby++
		c.pacemaker.SetStandby(c.console(), c.nodes[3].Node, true)
		c.wait(30 * time.Second)
		c.world.OnCall = func(call machine.Call) time.Duration {
			if successor != nil || call.Process.Name != metadata.Promote {
				return 0
			}
			successor = c.of(call.Process.Node)
			return time.Minute
		}
		c.nodes[0].lose()
		require.True(t, c.runUntil(time.Minute, func() bool { return successor != nil }))
		c.wait(time.Second)
		for _, n := range c.nodes[1:] {
			n.lose()
		}
		for _, n := range c.others(successor) {
			n.givePower()
		}
		assert.True(t, c.runUntil(2*time.Minute, c.anyWritable), c.describe())
	}))
}

// Commits wait for n2 alone, so it is elected by its own vote, and is cut off during that promotion. If it began a
// timeline, n1 and n3 would go on without it, and its data would have to be rewound.
func TestAnOnlyVoterThatIsCutOffDoesNotDiverge(t *testing.T) {
	t.Parallel()
	assert.Empty(t, sabotage(t, initSetup(3), func(c *cluster) {
		n1, n2, n3 := c.nodes[0], c.nodes[1], c.nodes[2]
		n3.heldStandby++
		c.pacemaker.SetStandby(c.console(), n3.Node, true)
		c.wait(10 * time.Second)
		isCutOff := false
		c.world.OnCall = func(call machine.Call) time.Duration {
			if call.Name == "PreferThisCIB" && !isCutOff {
				isCutOff = true
				c.cut(&split{side: []*node{n2}, other: []*node{n1, n3}, corosync: true})
			}
			return 0
		}
		before := c.postgres.End(n2.Node).Timeline
		n1.lose()
		c.wait(30 * time.Second)
		require.True(t, isCutOff)
		assert.Equal(t, before, c.postgres.End(n2.Node).Timeline)
	}))
}

// The primary would need half an hour for its replay.
func TestAStandbyTakesOverFromAVerySlowCrashRecovery(t *testing.T) {
	t.Parallel()
	assert.Empty(t, sabotage(t, initSetup(3), func(c *cluster) {
		n := c.nodes[0]
		c.wait(15 * time.Second)
		c.postgres.Load(n.Node, 40<<20)
		c.wait(10 * time.Second)
		c.postgres.SetReplayRate(n.Node, 20<<10)
		n.harmEnded = c.world.Elapsed()
		c.postgres.KillPostmaster(n.Node, 0)
		c.wait(2 * time.Second)
		assert.True(t, c.pollUntil(4*time.Minute, c.anyWritable), c.describe())
	}))
}

// The stop after the killed probe publishes the attribute by which a later probe tells a cleanup from a restart.
func TestOneOfTwoWaitsAfterAKilledFirstProbe(t *testing.T) {
	t.Parallel()
	assert.Empty(t, sabotage(t, initSetup(2), func(c *cluster) {
		killed := false
		c.nodes[1].lose()
		c.wait(30 * time.Second)
		c.stopOnlyPacemaker(c.nodes[0])
		c.world.OnCall = func(call machine.Call) time.Duration {
			if call.Process.Name == metadata.Monitor && !killed {
				killed = true
				call.Process.Kill()
			}
			return 0
		}
		c.startAgain(c.nodes[0])
		assert.False(t, c.runUntil(2*time.Minute, c.anyWritable))
		assert.True(t, killed)
	}))
}

// One WAL file takes longer than the start's timeout, and than the monitors wait for the next file.
func TestAVerySlowReplayIsNotBegunAgain(t *testing.T) {
	t.Parallel()
	assert.Empty(t, sabotage(t, initSetup(3), func(c *cluster) {
		n := c.nodes[1]
		c.postgres.Load(c.nodes[0].Node, 40<<20)
		c.wait(10 * time.Second)
		c.postgres.SetReplayRate(n.Node, 100<<10)
		n.harmEnded = c.world.Elapsed()
		c.postgres.KillPostmaster(n.Node, 0)
		c.wait(5 * time.Second)
		started := c.postgres.Started(n.Node)
		assert.True(t, c.pollUntil(15*time.Minute, n.server.answers), c.describe())
		assert.Equal(t, started, c.postgres.Started(n.Node))
	}))
}

// A start that is killed bans its node, and cannot leave the repair process.
func TestAKilledStartOfTheOnlyNodeIsRepeated(t *testing.T) {
	t.Parallel()
	assert.Empty(t, sabotage(t, initSetup(2), func(c *cluster) {
		n1, killed := c.nodes[0], false
		c.nodes[1].lose()
		c.wait(30 * time.Second)
		c.world.OnCall = func(call machine.Call) time.Duration {
			if call.Process.Name == metadata.Start && !killed {
				killed = true
				call.Process.Kill()
			}
			return 0
		}
		for range 2 { // the first crash ends with a restart in place
			n1.harmEnded = c.world.Elapsed()
			c.postgres.KillPostmaster(n1.Node, 0)
			c.wait(10 * time.Second)
		}
		require.True(t, killed)
		assert.True(t, c.runUntil(time.Minute, c.anyWritable), c.describe())
	}))
}

// Commits wait for n2 alone when the agent can no longer query it, and n3 returns.
func TestTheListGrowsBesideAStandbyThatCannotBeQueried(t *testing.T) {
	t.Parallel()
	for name, silence := range map[string]func(*cluster, *machine.Node){
		"replays": func(c *cluster, n *machine.Node) {
			c.postgres.Load(c.nodes[0].Node, 500<<20)
			c.wait(10 * time.Second)
			c.postgres.SetReplayRate(n, 2<<20)
			c.of(n).harmEnded = c.world.Elapsed()
			c.postgres.KillPostmaster(n, 0)
		},
		"refuses": func(c *cluster, n *machine.Node) { c.postgres.Deny(n, postgres.TooManyConnections) },
	} {
		t.Run(name, func(t *testing.T) {
			assert.Empty(t, sabotage(t, initSetup(3), func(c *cluster) {
				c.nodes[2].lose()
				c.wait(30 * time.Second)
				silence(c, c.nodes[1].Node)
				c.nodes[2].givePower()
				isListed := func() bool { return c.postgres.SynchronousStandbys(c.nodes[0].Node).Has("n3") }
				assert.True(t, c.pollUntil(time.Minute, isListed), c.describe())
			}))
		})
	}
}

// The agent cannot ask which walsender serves the lost standby. PostgreSQL alone would wait for wal_sender_timeout.
func TestAPrimaryWithoutAFreeConnectionHandsOverBesideALostStandby(t *testing.T) {
	t.Parallel()
	r := Play(t, Plan{Seed: 1, Setup: initSetup(3), Faults: []Fault{
		{When: Trigger{Delay: 10 * time.Second}, Kind: NoConnections, Target: Primary, For: Forever},
		{Kind: PowerLoss, Target: Standby, For: Forever},
		{When: Trigger{Delay: 10 * time.Second}, Kind: StandbyMode, Target: Primary, For: Forever},
	}}, Brief)
	require.Nil(t, r.Violation, r.Report(reportLines))
	assert.Less(t, r.LongestGap, 20*time.Second, r.Report(reportLines))
}

// All nodes lose their power. n3 is nominated by the exact votes of n1 and n2, which replay for minutes. If both voted
// for the end of their last file before the promotion, n3 would step back, again and again.
func TestReplayingNodesKeepTheirExactVotes(t *testing.T) {
	t.Parallel()
	assert.Empty(t, sabotage(t, initSetup(3), func(c *cluster) {
		c.postgres.Load(c.nodes[0].Node, 200<<20)
		c.wait(10 * time.Second)
		for _, n := range c.nodes {
			n.PowerOff()
			c.world.After(time.Second, n.boot)
		}
		n1, n2 := c.nodes[0], c.nodes[1]
		c.postgres.SetReplayRate(n1.Node, 1<<20)
		c.postgres.SetReplayRate(n2.Node, 1<<20)
		assert.True(t, c.runUntil(5*time.Minute, func() bool { return c.primary() != nil }), c.describe())
		assert.False(t, n1.server.answers() || n2.server.answers(), "the promotion has waited for a replay")
	}))
}

// The file has the count of monitors for which a standby has trusted a score.
func TestALostStateFileBeginsTheMinuteAgainOnlyInAnElection(t *testing.T) {
	t.Parallel()
	playDefaults(t, "on a standby", 3, nil, func(w *waiting) {
		countedAfterLoss := func(n *node) time.Duration {
			w.comeback.withoutWrites.counted = time.Second
			w.loseStateOf(n)
			return w.comeback.withoutWrites.counted
		}
		assert.Equal(w.t, time.Second, countedAfterLoss(w.target))
		w.lose(w.old)
		assert.Zero(w.t, countedAfterLoss(w.third))
	})
}
