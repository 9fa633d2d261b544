package sim

import (
	"flag"
	"fmt"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/forecast"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/test/sim/machine"
)

var forecastSeeds = flag.Uint64("forecast-seeds", 0, "how many seeds TestForecastsComeTrue plays, if not the usual")

// Each seed gives a cluster, something that has happened to it before, and the nodes that it loses. What explain
// --if-lost says a moment before the loss is compared with what the agents then do.
func TestForecastsComeTrue(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for seed := uint64(1); seed <= max(*forecastSeeds, timings(160)); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(Plan{Seed: seed, Setup: NewPlan(seed).Setup}, Brief)
				defer c.world.Close()
				f := playForecast(t, c, machine.NewRand(seed, "forecast"))
				seen[string(f.Outcome)], seen[string(f.Commits)], seen[string(f.Acknowledged)] = true, true, true
			})
		})
	}
	for _, answer := range []string{"primary stays", "failover", "election waits", "no quorum", "synchronous",
		"asynchronous", "one copy", "wait", "safe", "on lost nodes", "at risk"} {
		assert.True(t, seen[answer], "no seed has the forecast %q", answer)
	}
}

func playForecast(t *testing.T, c *cluster, r *machine.Rand) forecast.Forecast {
	c.start()
	settle := c.atLeastMonitors(time.Minute, 8)
	standby := machine.Pick(r, c.others(c.lastPrimary())...)
	past := r.IntN(8)
	if c.plan.Setup.List != "" && r.Chance(0.7) { // only a fixed list keeps needing the vote of a stopped standby
		past = 0
	}
	switch past {
	case 0:
		c.inject(Fault{Kind: StandbyMode, Target: Standby, For: Forever, Choice: r.Uint64()}, nil)
	case 1:
		c.inject(Fault{Kind: PowerLoss, Target: Standby, For: Forever, Choice: r.Uint64()}, nil)
	case 2:
		c.postgres.SetLag(standby.Node, time.Second)
	case 3:
		c.inject(Fault{Kind: Switchover, Target: Primary, Choice: r.Uint64()}, nil)
	}
	c.wait(settle)
	old := c.primary()
	require.NotNil(t, old, c.describe())
	var lost []string
	for len(lost) == 0 || len(lost) < len(c.nodes)-1 && r.Chance(0.4) {
		if n := machine.Pick(r, append(c.others(old), old, old)...); !slices.Contains(lost, n.Name) {
			lost = append(lost, n.Name)
		}
	}
	f := forecast.IfLost(diagnosis.Of(c.surveyForForecast(t, old)), lost...)
	c.world.Notef("FORECAST %+v", f)
	for _, name := range lost {
		c.of(c.world.Node(name)).lose()
	}
	// The other checks expect faults that they know of, so they do not end this wait.
	c.world.Run(2 * settle)
	acknowledged := c.ledger.last.acknowledged > c.world.Elapsed()-settle/2
	c.result.Timeline = c.world.Entries
	story := c.describe() + "\n" + c.result.Report(math.MaxInt)

	assert.Empty(t, f.Unknown, story)
	assert.Equal(t, f.Writes(), acknowledged, "whether commits are acknowledged; %s", story)
	if f.Acknowledged != forecast.AtRisk && c.result.Violation != nil {
		assert.NotEqual(t, CommitLost, c.result.Violation.Check, story)
	}
	checkPrimary(t, c, f, story)
	return f
}

// checkPrimary compares a forecast with the primary that there is, and with the standbys that its commits wait for.
func checkPrimary(t *testing.T, c *cluster, f forecast.Forecast, story string) {
	writable := slices.IndexFunc(c.nodes, func(n *node) bool { return n.On() && n.server.writable() })
	quorate := slices.ContainsFunc(c.nodes, func(n *node) bool { return n.On() && c.pacemaker.Quorate(n.Node) })
	assert.Equal(t, f.Quorum, quorate, "the quorum; %s", story)
	if f.Primary == "" {
		assert.Negative(t, writable, "there is a primary; %s", story)
		if f.Outcome == forecast.ElectionWaits {
			assert.True(t, c.awaits(func(n *node) bool { return slices.Contains(f.Awaited, n.Name) }), story)
		}
		return
	}
	require.GreaterOrEqual(t, writable, 0, "there is no primary; %s", story)
	primary := c.nodes[writable]
	assert.Contains(t, append(f.Candidates, f.Primary), primary.Name, story)
	unconfirmed := f.Commits == forecast.OneCopy || f.Commits == forecast.Asynchronous
	assert.Equal(t, unconfirmed, c.postgres.SynchronousStandbys(primary.Node).Need == 0, story)
}

// surveyForForecast surveys the cluster as the command does on a node.
func (c *cluster) surveyForForecast(t *testing.T, on *node) (s survey.Survey) {
	done := false
	on.Start("pgsqlms explain", func(p *machine.Process) int {
		r := &repairNode{cluster: c, System: c.system(p), process: p, node: on}
		r.db = r.Open(pg.Config{})
		var err error
		s, err = r.Look(p.Context(), c.world.Now())
		assert.NoError(t, err)
		s.Corosync, done = maybe.Of(r.Cluster.Quorum(p.Context())), true
		return 0
	})
	c.world.RunUntil(time.Minute, func() bool { return done })
	require.True(t, done)
	texts := map[string]string{}
	for _, n := range c.nodes {
		texts[n.Name] = c.pacemaker.Private(on.Node, n.Node, crm.StoredAttribute(c.resource))
	}
	s.Stored = maybe.Answered(election.ParsePublishedSummaries(texts))
	// The model's CIB has no fencing.
	s.CIB.FenceDevices = []crm.FenceDevice{{Name: "fencing"}}
	s.State.Instances = append(s.State.Instances, crm.Instance{Agent: "stonith:model", Role: crm.RoleStarted})
	s.CIB.Properties["have-watchdog"] = fmt.Sprint(c.plan.Setup.Watchdog)
	return s
}
