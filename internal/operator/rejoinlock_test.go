package operator

import (
	"context"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	pgrejoin "pgsqlms/internal/pg/rejoin"
	"pgsqlms/internal/survey"
)

// Only a plan that was just made under the lock is executed without another survey.
func TestWhichPlanIsCheckedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		locked, again bool
		age           time.Duration
	}{
		"made under the lock": {locked: true},
		"made without it":     {again: true},
		"made a while ago":    {locked: true, age: planValidity, again: true},
	} {
		w, r, found := newRepairFixture(t)
		now, again := time.Now(), false
		w.r.c.now, w.r.found.Taken = func() time.Time { return now }, now.Add(-c.age)
		w.r.replan = func(context.Context) (survey.RejoinFacts, rejoinPlan, error) {
			again = true
			return w.r.found, w.r.v.rejoinPlan, nil
		}
		var err error
		if c.locked {
			found.lock, err = found.Instance.LockRejoin()
			require.NoError(t, err)
		}
		require.True(t, r.attempt(t.Context(), found).Final, "%s: %s", name, w.out.String())
		assert.Equal(t, c.again, again, name)
		requireUnlocked(t, found.Instance)
	}
}

func requireUnlocked(t *testing.T, i survey.Instance) {
	t.Helper()
	lock, err := i.LockRejoin()
	require.NoError(t, err)
	lock.Close()
}

// surveyorWithoutData returns a surveyor of a healthy cluster, on a node that has neither data nor a server.
func surveyorWithoutData(t *testing.T) survey.Surveyor {
	t.Helper()
	me, err := user.Current()
	require.NoError(t, err)
	parent, owner := t.TempDir(), me.Username
	if me.Uid == "0" {
		owner = "nobody"
		require.NoError(t, os.Chmod(filepath.Dir(parent), 0o755))
	}
	w, _ := newHangingNode(t)
	cib, err := os.ReadFile(filepath.Join(w.dir, "cib"))
	require.NoError(t, err)
	w.write("cib", strings.NewReplacer(`"nobody"`, `"`+owner+`"`, "/var/lib/postgresql/15", parent, "/usr/lib/postgresql/15/bin", w.dir).Replace(string(cib)))
	return survey.NewSurveyor([]string{"HA_SBIN_DIR=" + w.dir}, "")
}

func TestOnlyAPlanThatCanBeExecutedKeepsTheLock(t *testing.T) {
	s := surveyorWithoutData(t)
	p, err := planOnce(t.Context(), s, rejoinOptions{lockFirst: true}, time.Now())
	require.NoError(t, err)
	require.NotNil(t, p.lock)
	_, err = p.facts.Instance.LockRejoin()
	require.ErrorIs(t, err, pgrejoin.ErrRejoining)

	other, err := planOnce(t.Context(), s, rejoinOptions{lockFirst: true}, time.Now())
	require.NoError(t, err, "the execution reports the other rejoin")
	require.Nil(t, other.lock)
	p.unlock()

	p, err = planOnce(t.Context(), s, rejoinOptions{}, time.Now())
	require.NoError(t, err)
	require.Nil(t, p.lock, "a person may take hours to confirm")

	p, err = planForRejoin(t.Context(), s, rejoinOptions{lockFirst: true}, time.Now, nil)
	require.NoError(t, err)
	require.True(t, p.plan.Refused)
	requireUnlocked(t, p.facts.Instance)
}

func TestWhichPendingActionHoldsUpARejoin(t *testing.T) {
	for name, c := range map[string]struct {
		node, pending string
		runs, refused bool
	}{
		"the stop after a refused start": {node: "n1", pending: crm.Stopping},
		"the stop of a running server":   {node: "n1", pending: crm.Stopping, runs: true, refused: true},
		"a start":                        {node: "n1", pending: crm.Starting, refused: true},
		"a stop on another node":         {node: "n2", pending: crm.Stopping, refused: true},
	} {
		f := divergedFacts(t)
		f.State.Instances = append(f.State.Instances, crm.Instance{Resource: "pgsqld", Node: c.node, Pending: c.pending, Managed: true})
		if c.runs {
			f.Processes = pg.Processes{Postmaster: 7}
		}
		waits := false
		for _, check := range planRejoin(f, rejoinOptions{}).Checks {
			waits = waits || strings.Contains(check.Found, c.node+": "+c.pending)
		}
		assert.Equal(t, c.refused, waits, name)
	}
}
