package agent

import (
	"cmp"
	"context"
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/crash"
	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

// followedByTwo is what the monitors of b remember while its commits wait for a or c.
func followedByTwo() actionState {
	return actionState{
		recordState: record.State{Record: "serial=2 timeline=2 node=b from=1@0/1000 sync=b:1:a,c"},
		scoreState:  score.State{Scores: map[string]int{"a": election.ScoreBest, "b": election.ScorePrimary, "c": election.ScoreBest}},
	}
}

// withoutPAF are the attributes of standbys that run this agent.
func withoutPAF() map[string]string {
	return map[string]string{"a version-pgsqld": "1", "c version-pgsqld": "1"}
}

// promotedOn is Pacemaker's word of a healthy cluster of a, b and c.
func promotedOn(primary string) crm.State {
	s := crm.State{Quorum: true}
	for _, node := range []string{"a", "b", "c"} {
		i := crm.Instance{Resource: "pgsqld", Clone: "pgsqld-clone", Node: node, Role: crm.RoleUnpromoted, Managed: true}
		if node == primary {
			i.Role = crm.RolePromoted
		}
		s.Instances = append(s.Instances, i)
	}
	return s
}

// takingOver is a cluster whose primary is b until that is kept down.
type takingOver struct {
	*fakeCluster
	then  crm.State
	was   string // what was kept down
	hangs bool
}

func (c *takingOver) KeepCrashedDown(ctx context.Context, clone, node string, until time.Time) error {
	c.was = clone + " " + node
	err := c.fakeCluster.KeepCrashedDown(ctx, clone, node, until)
	if c.hangs {
		<-ctx.Done()
		return ctx.Err()
	}
	return err
}

func (c *takingOver) State(context.Context) (crm.State, error) {
	if c.was == "" {
		return promotedOn("b"), nil
	}
	return c.then, nil
}

func TestACrashedPrimaryIsKeptDownOnlyWhereTheStandbysSuffice(t *testing.T) {
	banned := func(nodes ...string) func(*actionState, *crm.State) {
		return func(_ *actionState, s *crm.State) {
			for _, node := range nodes {
				s.Bans = append(s.Bans, crm.Ban{Resource: "pgsqld-clone", Node: node, Score: -crm.Infinity, Promoted: true})
			}
		}
	}
	record := func(text string) func(*actionState, *crm.State) {
		return func(m *actionState, _ *crm.State) { m.Record = "serial=2 timeline=2 " + text }
	}
	for name, c := range map[string]struct {
		change  func(*actionState, *crm.State)
		suffice bool
	}{
		"both stream":              {func(*actionState, *crm.State) {}, true},
		"one may not be promoted":  {banned("a"), true},
		"none may be promoted":     {banned("a", "c"), false},
		"one does not stream":      {func(m *actionState, _ *crm.State) { m.Scores["a"] = election.ScoreNotConnected }, false},
		"one has failed":           {func(_ *actionState, s *crm.State) { s.Instances[0].Failed = true }, false},
		"one is being stopped":     {func(_ *actionState, s *crm.State) { s.Instances[0].Pending = crm.Stopping }, false},
		"one is gone":              {func(_ *actionState, s *crm.State) { s.Instances = s.Instances[1:] }, false},
		"asynchronous":             {record("node=b from=1@0/1000 sync=b:0"), false},
		"commits need both":        {record("node=b from=1@0/1000 sync=b:2:a,c"), false},
		"alone":                    {record("node=b from=1@0/1000 sync=b:1:b"), false},
		"another primary's record": {record("node=a from=1@0/1000 sync=a:1:c"), false},
		"no record":                {func(m *actionState, _ *crm.State) { m.Record = "" }, false},
	} {
		a, cluster := newTestAgent(withoutPAF())
		m, s := followedByTwo(), promotedOn("b")
		c.change(&m, &s)
		assert.Equal(t, c.suffice, a.crashes.StandbysSuffice(t.Context(), m.forWatcher(), s), name)
		a.conf.SyncGuard = false
		assert.False(t, a.crashes.StandbysSuffice(t.Context(), m.forWatcher(), s), "%s, without the guard", name)
		a.conf.SyncGuard = true
		delete(cluster.private, "c version-pgsqld")
		assert.False(t, a.crashes.StandbysSuffice(t.Context(), m.forWatcher(), s), "%s, with PAF", name)
	}
}

// However the takeover ends, the instance may start again, and its crash is counted once.
func TestACrashedPrimaryIsLetStart(t *testing.T) {
	for name, c := range map[string]struct {
		primary, failedOn, task string
		age, after              time.Duration // of the failure, of the constraint
		counted                 int
	}{
		"a standby serves":          {primary: "a", after: crash.HandoverLook, counted: 1},
		"its promotion is refused":  {failedOn: "a", after: crash.HandoverLook, counted: 1},
		"nobody is promoted":        {after: crash.HandoverWait, counted: 1},
		"an old failure of another": {failedOn: "a", age: time.Hour, after: crash.HandoverWait, counted: 1},
		"a standby's monitor fails": {failedOn: "c", task: "monitor", after: crash.HandoverWait, counted: 1},
		"Pacemaker does nothing":    {primary: "b", after: crash.HandoverWait, counted: 1},
		"a monitor has reported it": {primary: "a", failedOn: "b", after: crash.HandoverLook},
		"an old failure of its own": {primary: "a", failedOn: "b", age: time.Hour, after: crash.HandoverLook, counted: 1},
	} {
		t.Run(name, inBubble(func(t *testing.T) {
			a, fake := newTestAgent(nil)
			cluster := &takingOver{fakeCluster: fake, then: promotedOn(c.primary)}
			if c.failedOn != "" {
				task := cmp.Or(c.task, "promote")
				cluster.then.Failures = []crm.Failure{{Operation: "pgsqld_" + task + "_0", Task: task, Node: c.failedOn, At: time.Now().Add(-c.age)}}
			}
			a.crm = cluster
			a.wire()
			a.useRunDir(t.TempDir())
			began := time.Now()
			require.NoError(t, a.crashes.HandOver(t.Context(), "pgsqld-clone"))
			assert.Equal(t, c.after, time.Since(began))
			assert.Equal(t, "pgsqld-clone b", cluster.was)
			assert.Empty(t, cluster.keptDown)
			assert.Len(t, cluster.counted, c.counted)
			assert.Empty(t, cluster.failed)
			by, err := os.ReadFile(a.claim.DeathFile())
			require.NoError(t, err)
			assert.Equal(t, claim.ByWatcher, string(by), "no action waits for a restart, and no monitor reports it at once")
		}))
	}
}

// Of a write that has failed nobody knows whether it was done.
func TestWithoutTheConstraintTheDeathIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, fake := newTestAgent(nil)
		a.crm = &takingOver{fakeCluster: fake, then: promotedOn("b"), hangs: true}
		a.wire()
		a.useRunDir(t.TempDir())
		require.NoError(t, a.claim.ClaimDeath(claim.RestartClaim))
		time.AfterFunc(claim.JudgeWait/2, func() {
			by, _ := os.ReadFile(a.claim.DeathFile())
			assert.Equal(t, claim.RestartClaim, string(by), "actions wait as long as the constraint may still come")
		})
		ctx, cancel := context.WithTimeout(t.Context(), claim.JudgeWait)
		defer cancel()
		require.NoError(t, a.crashes.HandOver(ctx, "pgsqld-clone"))
		assert.Equal(t, []string{"b pgsqld"}, fake.failed)
		assert.Empty(t, fake.keptDown)
	})
}

func TestTheWatcherTriesAgainToRemoveItsConstraint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster := newTestAgent(nil)
		cluster.keptDown, cluster.failing = "pgsqld-clone b", errors.New("no answer")
		time.AfterFunc(crash.KeptDownFor, func() {
			cluster.mu.Lock()
			defer cluster.mu.Unlock()
			cluster.failing = nil
		})
		a.crashes.InsistOnStart(t.Context(), "pgsqld-clone")
		assert.Empty(t, cluster.keptDown)
	})
}

func TestAStartRemovesTheConstraintThatAWatcherHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster := newTestAgent(nil)
		start := func() {
			_, err := a.start(t.Context())
			require.Error(t, err, "there are no data")
		}
		a.useInstance()
		a.useRunDir(t.TempDir())
		require.NoError(t, a.crashes.KeepDown(t.Context(), "pgsqld-clone"))
		cluster.failing = errors.New("no answer")
		start()
		require.NotEmpty(t, cluster.keptDown)
		cluster.failing = nil
		start()
		assert.Empty(t, cluster.keptDown, "the next one tries again")

		require.NoError(t, a.crashes.KeepDown(t.Context(), "pgsqld-clone"))
		a.useRunDir(t.TempDir())
		var err error
		cluster.cib, err = crm.ParseCIB(`<cib><configuration><resources><clone id="pgsqld-clone"><primitive id="pgsqld" type="pgsqlms"/></clone></resources>
			<constraints><rsc_location id="pgsqlms-crashed-pgsqld-clone-on-b" rsc="pgsqld-clone"/></constraints></configuration></cib>`)
		require.NoError(t, err)
		start()
		assert.Empty(t, cluster.keptDown, "after a boot")
	})
}
