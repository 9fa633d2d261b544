package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/ocf"
	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// isolatePrimary has n1 diverge and a standby promoted.
func isolatePrimary(c *cluster) (mend func()) {
	mend = c.cut(&split{side: c.nodes[:1], other: c.nodes[1:], corosync: true, data: true})
	c.world.Run(30 * time.Second)
	return mend
}

// voteAndWithdraw shows the checks a vote of n2's notification, and a monitor that deletes it.
func voteAndWithdraw(c *cluster) {
	for process, name := range [...]string{"SetPrivate", "DeletePrivate"} {
		by := &machine.Process{Node: c.nodes[1].Node, Name: [...]string{metadata.Notify, metadata.Monitor}[process]}
		c.checkCall(machine.Call{Process: by, Name: name, Detail: "n2 ballot-pgsqld"})
	}
}

// No node takes writes, and no promotion is under way: Pacemaker has not noticed the crash yet.
func TestAVoteMayBeWithdrawnWhilePacemakerIsIdle(t *testing.T) {
	t.Parallel()
	assert.Empty(t, sabotage(t, DefaultSetup(), func(c *cluster) {
		c.postgres.KillPostmaster(c.nodes[0].Node, 0)
		assert.False(t, c.anyWritable())
		voteAndWithdraw(c)
	}))
}

// One standby is off, so only the old primary's shutdown LSN proves that the candidate has every commit.
func TestAFailedPromotionAfterAHandoverIsReported(t *testing.T) {
	t.Parallel()
	setup := DefaultSetup()
	setup.Nodes, setup.List = 4, "ANY 1 (n1, n2, n3, n4)"
	assert.Equal(t, NeedlessRefusal, sabotage(t, setup, func(c *cluster) {
		old := c.primary()
		standbys := c.others(old)
		standbys[2].lose()
		c.world.Run(2 * time.Minute)
		standbyMode(&injection{cluster: c, node: old})
		c.runUntil(time.Minute, func() bool { return !old.server.running() })
		c.checkAction(pacemaker.Result{Node: standbys[0].Node, Task: scheduler.Promote, Code: ocf.ErrGeneric})
	}))
}

// timeOf returns when the timeline first has a text.
func timeOf(t *testing.T, r Result, text string) time.Duration {
	t.Helper()
	for _, e := range r.Timeline {
		if e.At > 0 && strings.Contains(e.String(), text) {
			return e.At
		}
	}
	require.Fail(t, "not in the timeline", "%q\n%s", text, r.Report(reportLines))
	return 0
}

func TestADurationCountsFromItsMoment(t *testing.T) {
	t.Parallel()
	r := Play(t, Plan{Seed: 1, Setup: DefaultSetup(), Faults: []Fault{
		{When: Trigger{Calm: true}, Kind: Lag, For: time.Second, From: NextFault},
		{When: Trigger{Delay: 5 * time.Second}, Kind: CorosyncCrash, For: time.Second, From: NextPrimary},
	}}, Brief)
	require.Nil(t, r.Violation, r.Report(reportLines))
	assert.Equal(t, time.Second, timeOf(t, r, "end of "+string(Lag))-timeOf(t, r, "FAULT "+string(CorosyncCrash)))
	assert.InDelta(t, 1.3,
		(timeOf(t, r, "end of "+string(CorosyncCrash)) - timeOf(t, r, "a primary on timeline 3")).Seconds(), 0.3)
}

func TestAnAbortedReloadHasThePrimaryPromotedAgain(t *testing.T) {
	t.Parallel()
	plan := Plan{Seed: 1, Setup: DefaultSetup()}
	for choice := range uint64(20) { // few aborts fall between the reload and the monitor
		plan.Faults = append(plan.Faults, Fault{When: Trigger{Calm: true}, Kind: ChangeParameter, Choice: choice})
	}
	r := Play(t, plan, Brief)
	require.Nil(t, r.Violation, r.Report(reportLines))
	assert.Greater(t, strings.Count(r.Report(len(r.Timeline)), "promote on n1: 0"), 1)
	assert.LessOrEqual(t, r.LongestGap, 2*plan.Setup.CommitEvery)
}
