package drill

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/query"
)

func TestWhatAFailoverHasWaitedFor(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		took             fencingTime
		mayDecline, want error
		waitedFor        string
		hasNote          bool
	}{
		"confirmed":    {took: fencingTime{s, 2 * s}, waitedFor: forLease},
		"declined":     {took: fencingTime{10 * s, 11 * s}, waitedFor: forWatchdog, want: errUnconfirmed},
		"with a cause": {fencingTime{10 * s, 11 * s}, errors.New("no lease"), nil, forWatchdog, true},
		"slow answers": {took: fencingTime{s, 11 * s}, hasNote: true},
	} {
		var result Result
		require.ErrorIs(t, c.took.judge(&result, 10*s, c.mayDecline), c.want, name)
		assert.Equal(t, c.waitedFor, result.WaitedFor, name)
		assert.Equal(t, c.hasNote, result.Note != "", name)
	}
}

func TestThePlanAndTheReportKnowTheLease(t *testing.T) {
	f := healthy(t, func(f *survey.Survey) {
		commandtest.WithWatchdogs(t, f, true, "")
		commandtest.ChangeReport(f, "n1", func(r *query.Report) { r.SynchronousStandbyNames = "" })
	})
	f.detection = 6600 * time.Millisecond
	assert.Equal(t, 11*time.Second, f.expected(Step{Kind: Reset, Node: "n3"}))
	assert.Equal(t, []string{"the primary's lease (pgsqld-lease)", "SBD with a watchdog"},
		setupOf(f.Diagnosis, "v1").Fencing)
}
