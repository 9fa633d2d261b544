package rejoin

import (
	"context"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/metadata"
)

// Only a plan that was just made under the lock is executed without another survey.
func TestWhichPlanIsCheckedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		locked, onlyRelease, again bool
		age                        time.Duration
	}{
		"made under the lock":   {locked: true},
		"made without it":       {again: true},
		"only for a constraint": {locked: true, onlyRelease: true, again: true},
		"made a while ago":      {locked: true, age: planValidity, again: true},
	} {
		w, r, found := newRepairFixture(t)
		now, again := time.Now(), false
		w.r.Call.Now, w.r.found.Taken = func() time.Time { return now }, now.Add(-c.age)
		w.r.replan = func(context.Context) (assess.Facts, rejoinPlan, error) {
			again = true
			return w.r.found, w.r.plan, nil
		}
		if w.r.plan.OnlyRelease = c.onlyRelease; c.locked {
			found.lock = lockOf(t, found.Instance)
		}
		require.True(t, r.attempt(t.Context(), found).Final, "%s: %s", name, w.out.String())
		assert.Equal(t, c.again, again, name)
		requireUnlocked(t, found.Instance)
	}
}

func lockOf(t *testing.T, i survey.Instance) *planLock {
	t.Helper()
	lock, err := i.LockRejoin()
	require.NoError(t, err)
	return &planLock{localWork{lock}}
}

func requireUnlocked(t *testing.T, i survey.Instance) {
	t.Helper()
	lockOf(t, i).release()
}

func TestALockedPlanThatIsNotExecuted(t *testing.T) {
	w, r, found := newRepairFixture(t)
	found.lock, r.journal = lockOf(t, found.Instance), journalFiles{stored: w.Dir}
	require.Contains(t, r.attempt(t.Context(), found).Reason, "the journal cannot be written")
	requireUnlocked(t, found.Instance)

	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	w.r.found.Taken = time.Now()
	_, err := w.r.execute(interrupted, lockOf(t, found.Instance))
	require.NoError(t, err)
	require.Equal(t, procedure.OutcomeInterrupted, w.r.result.Outcome)
	require.NoFileExists(t, filepath.Join(w.Dir, "calls"))
	requireUnlocked(t, found.Instance)
}

func TestTheRepairProcessKeepsTheLockOnlyForARepair(t *testing.T) {
	for mode, repairs := range map[string]bool{metadata.RepairCopy: true, metadata.RepairOff: false} {
		_, r, found := newRepairFixture(t)
		found.lock, found.Resource.Params[metadata.Repair] = lockOf(t, found.Instance), mode
		found, now := r.judgePlan(found)
		require.Equal(t, repairs, now.Repair, now.Reason)
		assert.Equal(t, repairs, found.lock.isHeld())
		found.lock.release()
	}
}

func TestTheCommandExecutesUnderTheLockOfItsPlan(t *testing.T) {
	w := newRejoinFixture(t)
	p := newRejoinProcedure(w.r.Call, procedure.Consent{Yes: true}, rejoinOptions{},
		localSystem(survey.NewSurveyor(w.r.Call.Environ, "")))
	p.found = plannedRejoin{facts: w.r.found, plan: w.r.plan, lock: lockOf(t, w.r.found.Instance)}
	p.found.facts.Taken = time.Now()
	w.Write("mon", w.promoted("n2"))
	_, err := p.Execute(t.Context())
	require.NoError(t, err)
	require.Contains(t, w.out.String(), "n3 is no longer the primary", "it has come as far as the constraint")
}

func TestWhoPlansUnderTheLock(t *testing.T) {
	s := localSystem(surveyorWithoutData(t))
	_, r, _ := newRepairFixture(t)
	r.s = s
	for _, first := range []bool{true, false} {
		found, now := r.judge(t.Context(), first)
		require.False(t, now.Repair)
		assert.Equal(t, first, found.lock != nil)
		requireUnlocked(t, found.Instance)
	}
	for a, want := range map[procedure.Consent]bool{{}: false, {Yes: true}: true, {Yes: true, DryRun: true}: false} {
		assert.Equal(t, want, newRejoinProcedure(r.c, a, rejoinOptions{}, s).o.lockFirst, a)
	}
}

func TestNoPlanIsShownBesideAnotherRejoin(t *testing.T) {
	w := newRejoinFixture(t)
	p := &rejoinProcedure{s: System{Node: localNode{}}, found: plannedRejoin{facts: w.r.found}}
	require.Equal(t, procedure.Proceed, p.yieldToOtherRejoin())

	lock := lockOf(t, w.r.found.Instance)
	defer lock.release()
	require.Equal(t, procedure.OutcomeFailed, p.yieldToOtherRejoin())
	require.Contains(t, p.v.Reason, newdata.ErrRejoining.Error())

	p.dryRun = true
	require.Equal(t, procedure.Proceed, p.yieldToOtherRejoin())
	p.dryRun, p.found.lock = false, lock
	require.Equal(t, procedure.Proceed, p.yieldToOtherRejoin(), "it is this command's own lock")
}

// A start has no process at first, and Pacemaker may have begun one before the constraint was there.
func TestRejoinWaitsForAPendingStart(t *testing.T) {
	w := newRejoinFixture(t)
	w.running()
	running, err := os.ReadFile(filepath.Join(w.Dir, "mon"))
	require.NoError(t, err)
	onN1 := regexp.MustCompile(`role="Unpromoted"([^>]*><node name="n1")`)
	require.Regexp(t, onN1, string(running))
	w.Write("mon", onN1.ReplaceAllString(string(running), `role="Starting"$1`))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	w.Tool("crm_mon", `[ "$(grep -c crm_mon "$d/calls")" -lt 4 ] || touch "$d/waits"; cat "$d/mon"`)
	w.WhenFileExists("waits", cancel)
	_, err = w.r.execute(ctx, nil)
	require.NoError(t, err)
	require.NotContains(t, w.out.String(), "PostgreSQL does not run here")
	w.requireDataUnchanged()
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
	w, _ := commandtest.NewHangingNode(t)
	cib, err := os.ReadFile(filepath.Join(w.Dir, "cib"))
	require.NoError(t, err)
	w.Write("cib",
		strings.NewReplacer(`"nobody"`, `"`+owner+`"`, "/var/lib/postgresql/15", parent, "/usr/lib/postgresql/15/bin",
			w.Dir).Replace(string(cib)))
	return survey.NewSurveyor([]string{"HA_SBIN_DIR=" + w.Dir}, "")
}

func TestOnlyAPlanThatCanBeExecutedKeepsTheLock(t *testing.T) {
	s := localSystem(surveyorWithoutData(t))
	p, err := planOnce(t.Context(), s, rejoinOptions{lockFirst: true}, time.Now())
	require.NoError(t, err)
	require.NotNil(t, p.lock.held)
	_, err = p.facts.Instance.LockRejoin()
	require.ErrorIs(t, err, newdata.ErrRejoining)

	other, err := planOnce(t.Context(), s, rejoinOptions{lockFirst: true}, time.Now())
	require.NoError(t, err, "the execution reports the other rejoin")
	require.Nil(t, other.lock.held)
	p.lock.release()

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
		change  func(*assess.Facts, *crm.Instance)
		refused bool
	}{
		"the stop after a refused start": {func(*assess.Facts, *crm.Instance) {}, false},
		"the stop of a running server": {func(f *assess.Facts, _ *crm.Instance) {
			f.Processes = pg.Processes{Postmaster: 7}
		}, true},
		"the stop after a crash": {func(f *assess.Facts, _ *crm.Instance) {
			f.State.Failures[0].Task = "monitor"
		}, true},
		"the stop of a later restart": {func(_ *assess.Facts, i *crm.Instance) { i.Failed = false }, true},
		"a start":                     {func(_ *assess.Facts, i *crm.Instance) { i.Pending = crm.Starting }, true},
		"a stop on another node":      {func(_ *assess.Facts, i *crm.Instance) { i.Node = "n2" }, true},
	} {
		f := divergedFacts(t)
		f.State.Failures = []crm.Failure{{Operation: "pgsqld_start_0", Task: "start", Node: "n1"}}
		i := crm.Instance{Resource: "pgsqld", Node: "n1", Pending: crm.Stopping, Managed: true, Failed: true}
		c.change(&f, &i)
		f.State.Instances = append(f.State.Instances, i)
		waits := slices.ContainsFunc(planRejoin(f, rejoinOptions{}).Checks, func(check diagnosis.Finding) bool {
			return strings.Contains(check.Found, i.Node+": "+i.Pending)
		})
		assert.Equal(t, c.refused, waits, name)
	}
}
