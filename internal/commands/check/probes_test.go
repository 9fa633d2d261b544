package check

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/remote"
	fetched "pgsqlms/internal/pg/restored"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// A check runs its probes concurrently, and keeps to its timeout.
func TestCheckOnStorageThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := commandtest.NewHangingStorage(t)
		f := commandtest.Situation(t, "healthy")
		f.Instance = h.InstanceOn(t, t.TempDir())
		h.Still.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		facts := gather(ctx, crm.New(t.TempDir(), nil), f, "v1", nil)
		require.ErrorIs(t, facts.SpaceErr, survey.ErrHangs)
		require.ErrorIs(t, facts.ConninfoErr, survey.ErrHangs)
		require.ErrorIs(t, facts.Checkups["n2"].Err, survey.ErrHangs)
		require.True(t, ViewOf(facts).Unknown > 0)
	})
}

func everythingAnswered(t *testing.T) Facts {
	f := wellSetUp(t)
	commandtest.WithWaits(&f.Survey)
	f.Repair = RepairNeeds{
		Allowed: metadata.RepairCopy, Source: remote.RewindSource{Allowed: true}, Size: maybe.Answered[uint64](1),
	}
	f.Repair.Layout = maybe.Answered(newdata.Layout{Writable: true})
	f.OutsiderWAL = map[string]maybe.Result[fetched.Segment]{"barman": maybe.Answered(fetched.Segment{})}
	f.HealthSocket = maybe.Answered(HealthSocket{Enabled: true, Ports: []HealthPort{{Address: "[::]:8008", Code: 200}}})
	return f
}

// A command reports every failed probe without --verbose, including probes that are added later.
func TestEveryProbe(t *testing.T) {
	well := everythingAnswered(t)
	require.Contains(t, ViewOf(well).text(console.Style{}), "no error, 0 warnings")
	require.Empty(t, commandtest.NotOK(switchover.NewPlan(well.Survey, "n3").Checks))

	all := commandtest.WithEachProbeFailed(t, everythingAnswered)
	for path := range commandtest.NotNeeded {
		require.Contains(t, all, path)
	}
	for path, f := range all {
		if commandtest.NotNeeded[path] != "" {
			continue
		}
		if path == "Next" || path == "Unlogged" { // which a check does not ask
			assert.NotEmpty(t, commandtest.NotOK(switchover.NewPlan(f.Survey, "n3").Checks), path)
			continue
		}
		assert.NotContains(t, ViewOf(f).text(console.Style{}), "no error, 0 warnings",
			"%s has failed, and check does not say so: add it to unansweredConditions, or call checker.unanswered",
			path)
	}
}
