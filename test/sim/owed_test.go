package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/election"
)

// The standbys have streamed all along, so they are owed a failover whatever the record says.
func TestAWrongRecordExcusesNoWait(t *testing.T) {
	t.Parallel()
	three, two := initSetup(3), initSetup(2)
	three.Init, two.Init = false, false
	for _, want := range []struct {
		setup Setup
		check Check
	}{{initSetup(3), NoWrites}, {initSetup(2), NoWrites}, {three, NeedlessWait}, {two, NeedlessWait}} {
		assert.Equal(t, want.check, sabotage(t, want.setup, func(c *cluster) {
			if want.check == NoWrites {
				c.silenceProgressChecks()
			}
			c.wait(15 * time.Second)
			r, err := c.recordOn(c.console())
			require.NoError(t, err)
			r.Sync, r.Revision = []election.Rule{election.AloneRule(r.Node)}, r.Revision+1
			c.losePrimaryWithRecord(r.String())
		}), want.setup)
	}
}

func TestAnUnreadableRecordExcusesNoWait(t *testing.T) {
	t.Parallel()
	assert.Equal(t, NeedlessWait, sabotage(t, initSetup(3), func(c *cluster) {
		c.banPromotions()
		c.wait(time.Second)
		c.losePrimaryWithRecord("serial=?")
	}))
}

// silenceProgressChecks keeps those checks from ending the run before the minute is over.
func (c *cluster) silenceProgressChecks() { c.progress.lastSeen[KillAgent] = Forever }

func (c *cluster) losePrimaryWithRecord(text string) {
	c.inject(Fault{Kind: PowerLoss, Target: Primary, For: Forever}, nil)
	c.pacemaker.SetRecord(c.nodes[1].Node, text)
	c.wait(5 * time.Minute)
}

// The primary has run without a standby for a while. The standbys are owed a failover once they have streamed again.
func TestAFailoverIsOwedAgainAfterTheStandbysReturn(t *testing.T) {
	t.Parallel()
	for streamed, owed := range map[time.Duration]bool{0: false, 20 * time.Second: true} {
		assert.Empty(t, sabotage(t, initSetup(3), func(c *cluster) {
			for range 2 {
				c.inject(Fault{Kind: StandbyMode, Target: Running, For: 30 * time.Second}, nil)
			}
			c.wait(30 * time.Second)
			require.False(t, c.ledger.last.Synchronous)
			c.wait(streamed)
			c.inject(Fault{Kind: PowerLoss, Target: Primary, For: Forever}, nil)
			c.wait(3 * time.Minute)
			assert.Equal(t, owed, c.owedWinner(c.expectedVoters()) != nil, streamed)
			assert.Equal(t, owed, c.primary() != nil, streamed)
		}))
	}
}

// No node can be promoted. Each disturbance may put off the violation by its pause, and no longer.
func TestThePausesOfTheMinuteAreBounded(t *testing.T) {
	t.Parallel()
	repeat := func(c *cluster, every time.Duration, disturb func()) {
		for i := range time.Duration(100) {
			c.world.After((i+1)*every, disturb)
		}
	}
	const replay = 20 * time.Second
	for name, want := range map[string]struct {
		disturb func(*cluster)
		pause   time.Duration
	}{
		"none":     {func(*cluster) {}, 0},
		"late WAL": {func(c *cluster) { c.inject(Fault{Kind: Lag, Target: Standby, For: Forever}, nil) }, 0},
		"two delays at once": {func(c *cluster) {
			c.world.After(10*time.Second, func() { c.world.Delay(20 * time.Second) })
			c.world.After(20*time.Second, func() { c.world.Delay(20 * time.Second) })
		}, 30 * time.Second},
		"endless delays": {func(c *cluster) { c.world.Delay(Forever) }, maxDelayPause},
		"a loop without a DC": {func(c *cluster) {
			repeat(c, 25*time.Second, func() {
				for _, n := range c.nodes {
					c.fence(n, time.Second)
				}
			})
		}, maxPacemakerPause},
		"a loop of replays": {func(c *cluster) {
			standby := c.nodes[1].Node
			c.nodes[1].harms++
			c.postgres.SetReplayRate(standby, 2<<20)
			c.postgres.Load(c.nodes[0].Node, uint64(replay.Seconds())*2<<20)
			c.wait(time.Second)
			repeat(c, replay, func() { c.postgres.KillBackend(standby) })
		}, replay},
	} {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, NoWrites, sabotage(t, initSetup(3), func(c *cluster) {
				c.silenceProgressChecks()
				want.disturb(c)
				c.banPromotions()
				began := c.world.Elapsed()
				c.wait(10 * time.Minute)
				assert.InDelta(t, (writesWithin + want.pause).Seconds(), (c.world.Elapsed() - began).Seconds(), 4)
			}))
		})
	}
}

func TestAnOmittedFencingNeedsAPersonOnlyUntilAllNodesStream(t *testing.T) {
	t.Parallel()
	sabotage(t, initSetup(3), func(c *cluster) {
		n := c.nodes[2]
		n.liedAt = c.world.Elapsed()
		c.wait(2 * progressEvery)
		c.fence(n, 10*time.Second)
		c.wait(2 * progressEvery)
		assert.False(t, c.unattended())
		assert.True(t, c.pollUntil(2*time.Minute, c.unattended))
	})
}

// The plan for the guard alone-rule-ends: the primary runs alone, the standbys return, and later the primary is lost.
func TestAFailoverAfterThePrimaryWasAlone(t *testing.T) {
	t.Parallel()
	away := Fault{Kind: StandbyMode, Target: Running, For: 30 * time.Second}
	r := Play(t, Plan{Seed: 1, Setup: initSetup(3), Faults: []Fault{
		away, away, {When: Trigger{Delay: time.Minute}, Kind: PowerLoss, Target: Primary, For: Forever},
	}}, Brief)
	require.Nil(t, r.Violation, r.Report(reportLines))
}
