package status

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/text/console"
)

// If this node's storage hangs, status shows the rest in the usual time, and the next survey does not wait for it
// again.
func TestStatusOnStorageThatHangs(t *testing.T) {
	t.Parallel()
	w, h := commandtest.NewHangingNode(t)
	var out bytes.Buffer
	c := &cli.Call{
		Environ: []string{"HA_SBIN_DIR=" + w.Dir}, Stdout: &out, Stderr: &out,
		Output: cli.OutputText, Now: time.Now,
	}
	s := survey.NewSurveyor(c.Environ, c.Resource)
	s.Hanging = &h.Hanging

	began := time.Now()
	code, err := statusOnce(t.Context(), c, false, s)
	require.NoError(t, err)
	require.Equal(t, cli.ExitWrong, code)
	require.Less(t, time.Since(began), survey.SurveyWait+survey.LateAnswer, "it is bounded")
	require.Regexp(t,
		`PostgreSQL:\s/var/lib/postgresql/15/main:\sno\sanswer\swithin\s[0-9.]+\ss:\sits\sstorage\smay\shang`,
		out.String())
	for _, known := range []string{"n1    Primary", "n2    Standby", "n3    Standby", "fencing on"} {
		require.Contains(t, out.String(), known)
	}
	require.Equal(t, 1, h.Waiting, "one question stands for all")

	f, err := s.Begin(t.Context(), time.Now())
	require.NoError(t, err)
	_, err = survey.Query(t.Context(), f.Instance, (*pg.Instance).Report)
	require.ErrorIs(t, err, survey.ErrHangs, "of which a test without a bound would never hear")
	h.GoOn()
	require.Eventually(t, func() bool { return h.Err() == nil }, 30*time.Second, time.Millisecond, "it is asked again")
}

// No output format of status says that all is well if one of its probes has failed.
func TestEveryProbeOfStatus(t *testing.T) {
	for path, f := range commandtest.WithEachProbeFailed(t, commandtest.FullSurvey) {
		if commandtest.NotNeeded[path] != "" || path == "Next" || path == "Unlogged" ||
			strings.HasPrefix(path, "Waits") || strings.HasPrefix(path, "Configurations") {
			// these are not asked by status
			continue
		}
		d := diagnosis.Of(f)
		v := ViewOf(d)
		code, _ := NagiosVerdict(d, v)
		assert.False(t, v.Well, path)
		assert.NotContains(t, v.Text(console.Style{}), "all is well", path)
		assert.NotEqual(t, cli.NagiosOK, code, path)
		assert.Contains(t, PrometheusText(d, v, "v1"), `pgsqlms_well{resource="pgsqld"} 0`, path)
	}
}

func TestNoFailoverByARecordThatCannotBeRead(t *testing.T) {
	f := commandtest.Situation(t, "healthy")
	require.True(t, failoverReady(diagnosis.Of(f)))
	f.CIB.Properties[crm.PropertyName("pgsqld")] = "?"
	require.False(t, failoverReady(diagnosis.Of(f)))
}
