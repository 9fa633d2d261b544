package switchover

import (
	"context"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/text/console"
)

func TestASwitchoverEndsWhenACommitIsPossible(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, v := &Gap{}, View{Outcome: procedure.OutcomeDone}
		answer := func(old bool, standbys ...query.StandbyReport) {
			g.once(t.Context(), func(context.Context) (query.Report, error) {
				return query.Report{SynchronousStandbyNames: "ANY 1 (n1)", Standbys: standbys}, nil
			}, old)
			time.Sleep(time.Second)
		}
		answer(true)
		answer(false)
		v.measureCommits(g, progress{})
		assert.Contains(t, v.EndText(console.Style{Columns: 100}), "commits still wait")
		assert.Equal(t, procedure.OutcomeUnfollowed, v.Outcome)
		assert.Equal(t, "pgsqlms status", v.Remedy())
		v = View{Outcome: procedure.OutcomeDone}
		answer(false, commandtest.StreamingAt("n1", 1))
		v.measureCommits(g, progress{})
		assert.Contains(t, v.EndText(console.Style{Columns: 100}), "no commit was possible for at most 2.0 s")
		v.measureCommits(g, progress{followed: time.Now()})
		assert.Contains(t, v.EndText(console.Style{Columns: 100}), "no commit was possible for at most 3.0 s")
	})
}

// Pacemaker shows the target as promoted, while PostgreSQL still replays.
func TestASwitchoverIsNotDoneBeforeThePromotionHasEnded(t *testing.T) {
	t.Parallel()
	w := newSwitchoverFixture(t)
	w.Write("moved", "")
	w.Write("constraint", "")
	ended, err := os.ReadFile(w.Dir + "/moved.cib")
	require.NoError(t, err)
	w.Write("moved.cib", strings.Replace(string(ended), "sync=n1:1:n2,n3", "sync=n1:1:n2,n3 next=n2:1:n1,n3:2@0/500", 1))
	outcome := func(report query.Report, err error) procedure.Outcome {
		w.m.moved = time.Time{}
		w.m.gap.once(t.Context(), func(context.Context) (query.Report, error) { return report, err }, false)
		state, err := w.m.queryState(t.Context())
		require.NoError(t, err)
		o, _ := w.m.outcomeOf(t.Context(), state)
		return o
	}
	assert.Equal(t, procedure.Proceed, outcome(query.Report{InRecovery: true}, nil))
	assert.Equal(t, procedure.Proceed, outcome(query.Report{}, commandtest.ErrSlow))
	assert.Equal(t, procedure.OutcomeDone, outcome(query.Report{}, nil))
	w.Write("moved.cib", string(ended))
	assert.Equal(t, procedure.OutcomeDone, outcome(query.Report{}, commandtest.ErrSlow))
}

// The measurement of the gap times out; the role moves, and the constraint is removed.
func TestSwitchoverOnStorageThatHangs(t *testing.T) {
	t.Parallel()
	w := newSwitchoverFixture(t)
	h := commandtest.NewHangingStorage(t)
	w.Tool("postgres", "echo host=127.0.0.1 port=1")
	w.Tool("crm_resource", `while [ ! -e "$d/hangs" ]; do sleep 0.02; done; touch "$d/moved" "$d/constraint"`)
	w.m.found.Instance = h.InstanceOn(t, w.Dir)
	stand := h.BeforeQuestion
	var first atomic.Bool
	h.BeforeQuestion = func() {
		if !first.Swap(true) { // for primary_conninfo
			return
		}
		h.Still.Store(true)
		_ = os.WriteFile(w.Dir+"/hangs", nil, 0o600)
		stand()
	}
	code, err := w.m.execute(t.Context())
	require.NoError(t, err)
	require.Equal(t, cli.ExitWell, code, w.out.String())
	w.requireConstraintRemoved()
}

// A standby streams before the primary has given it a score.
func TestASwitchoverWaitsForTheScoreOfAStandbyThatStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, cluster := commandtest.BusySurvey(t, "pgsqld")
		f := commandtest.Situation(t, "healthy")
		idle := &procedure.IdleWait{Cluster: cluster, AllResources: true, Say: func(string) {}}
		require.False(t, idle.Wait(t.Context(), f))
		f.CIB = commandtest.CIBWith(t, "healthy", `value="990"`, `value="-1000"`)
		require.True(t, NewPlan(f, "n3").Refused)
		require.True(t, idle.Wait(t.Context(), f))
	})
}

// After a failover during the wait, the role moves again only to an explicit target.
func TestSwitchoverAfterAFailover(t *testing.T) {
	found := commandtest.Situation(t, "healthy")
	plan := NewPlan(found, "")
	var first procedure.FirstPrimary
	first.Note(found)
	plan.refuseAfterFailover(first)
	require.False(t, plan.Refused)
	plan.refuseAfterFailover(procedure.FirstPrimary{})
	require.True(t, plan.Refused)
	require.Equal(t, 1, plan.Checks.Count(diagnosis.LevelError))
}
