package rejoin

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
)

// If the storage hangs after the constraint is created, Ctrl-C still works and the constraint is removed.
func TestRejoinOnStorageThatHangs(t *testing.T) {
	t.Parallel()
	w := newRejoinFixture(t)
	h := commandtest.NewHangingStorage(t)
	w.r.found.Instance.Hanging = &h.Hanging
	w.r.found.Instance.DataDir = w.data
	w.Tool("crm_mon", `cat "$d/mon"; touch "$d/looked"`)
	stand := h.BeforeQuestion
	h.BeforeQuestion = func() {
		if _, err := os.Stat(w.Dir + "/looked"); err == nil {
			h.Still.Store(true)
		}
		stand()
	}
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		<-h.Stood
		cancel()
	}()
	code, err := w.r.execute(ctx, nil)
	require.NoError(t, err)
	require.Equal(t, cli.ExitUnknown, code)
	require.Equal(t, procedure.OutcomeInterrupted, w.r.result.Outcome)
	require.NotContains(t, w.Calls(), "pg_basebackup")
	w.requireBanRemoved()
	w.requireDataUnchanged()
}

// Data on hanging storage are not taken for damaged, and no repair is planned.
func TestRejoinOfDataThatDoNotAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := commandtest.NewHangingStorage(t)
		f := commandtest.Situation(t, "diverged")
		f.Instance = h.InstanceOn(t, t.TempDir())
		f.State.Instances = nil
		require.NoError(t, (&assess.Facts{Survey: f}).Hangs())
		h.Still.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		facts := assess.Gather(ctx, f)
		require.ErrorIs(t, facts.Hangs(), survey.ErrHangs)
		require.ErrorIs(t, facts.DataDirStateErr, survey.ErrHangs)
	})
}

// The JSON output reports the hanging storage.
func TestRejoinOfDataThatDoNotAnswerInJSON(t *testing.T) {
	t.Parallel()
	w, h := commandtest.NewHangingNode(t)
	var out bytes.Buffer
	c := &cli.Call{
		Environ: []string{"HA_SBIN_DIR=" + w.Dir}, Stdout: &out, Stderr: &out,
		Output: cli.OutputJSON, Now: time.Now,
	}
	s := survey.NewSurveyor(c.Environ, c.Resource)
	s.Hanging = &h.Hanging
	code, err := rejoinBy(t.Context(), c, procedure.Consent{Yes: true}, rejoinOptions{}, s)
	require.NoError(t, err)
	require.Equal(t, cli.ExitUnknown, code)
	shown := map[string]any{}
	require.NoError(t, json.Unmarshal(out.Bytes(), &shown), out.String())
	require.Equal(t, []any{"failed", "n2"}, []any{shown["outcome"], shown["node"]})
	require.Contains(t, shown["reason"], survey.ErrHangs.Error())
	require.NotContains(t, w.Calls(), "--create")
}

// blockingWriter is a terminal that blocks forever once a given text is written.
type blockingWriter struct {
	at   string
	took chan struct{} // closed when it blocks
	ends <-chan struct{}
}

func (s *blockingWriter) Write(text []byte) (int, error) {
	if bytes.Contains(text, []byte(s.at)) {
		close(s.took)
		<-s.ends
	}
	return len(text), nil
}

// A second interrupt ends a command wherever it is blocked, with its constraint removed or named.
func TestToldTwiceToEnd(t *testing.T) {
	for name, c := range map[string]struct {
		breaks func(w *rejoinFixture)
		says   string
	}{
		"removed": {func(*rejoinFixture) {},
			"pgsqlms rejoin: constraint pgsqlms-rejoin-pgsqld-clone-on-n1 is removed\n"},
		"left": {func(w *rejoinFixture) { w.Write("stuck", "") }, "pgsqlms rejoin: constraint " +
			"pgsqlms-rejoin-pgsqld-clone-on-n1 is left behind: cibadmin ended with exit code 1: no; to do: pcs " +
			"constraint delete pgsqlms-rejoin-pgsqld-clone-on-n1, or crm configure delete " +
			"pgsqlms-rejoin-pgsqld-clone-on-n1\n"},
	} {
		w := newRejoinFixture(t)
		out := &blockingWriter{at: "pg_basebackup copies", took: make(chan struct{}), ends: make(chan struct{})}
		again := make(chan struct{})
		w.r.Call.Stdout, w.r.Call.Again = out, again
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			<-out.took
			cancel()
			c.breaks(w)
			close(again)
		}()
		code := w.r.Call.RunAction(ctx, "rejoin", func(ctx context.Context, _ *cli.Call) (cli.ExitCode, error) {
			return w.r.execute(ctx, nil)
		})
		require.Equal(t, cli.ExitUnknown, code, name)
		require.Contains(t, w.out.String(), c.says, name)
		require.Contains(t, w.out.String(), "whatever it has made in "+w.data+".pgsqlms-rejoin is left", name)
		require.Equal(t, name == "left",
			w.r.Call.Constraint.Load() != nil && commandtest.FileExists(w.Dir+"/constraint"), name)
	}
	var said bytes.Buffer
	again := make(chan struct{})
	close(again)
	quiet := &cli.Call{Stderr: &said, Again: again}
	code := quiet.RunAction(t.Context(), "status", func(ctx context.Context, _ *cli.Call) (cli.ExitCode, error) {
		<-ctx.Done()
		return cli.ExitWell, nil
	})
	require.Equal(t, cli.ExitUnknown, code)
	require.Equal(t, "pgsqlms status: interrupted again, and ended at once\n", said.String())
}

// A rejoin of a diverged node shows each failed probe that it depends on.
func TestEveryProbeOfARejoin(t *testing.T) {
	ofSurvey := []string{"StateErr", "LiveCIBErr", "NodeErr", "ProcessesErr", "DivergedErr"}
	// The instance does not run, and has no slot. Only an automatic repair asks for commits.
	unused := []string{"AskedErr", "UpstreamSQL.SlotsErr", "HasCommit"}
	said := func(f assess.Facts) string {
		p := planRejoin(f, rejoinOptions{})
		return fmt.Sprint(commandtest.NotOK(p.Checks), p.WhyClone)
	}
	for path, f := range commandtest.WithEachProbeFailed(t, func(t *testing.T) assess.Facts {
		f := divergedFacts(t)
		commandtest.WithWaits(&f.Survey)
		return f
	}) {
		field, _, _ := strings.Cut(strings.ReplaceAll(path, "[", "."), ".")
		if _, is := reflect.TypeFor[survey.Survey]().FieldByName(field); is && !slices.Contains(ofSurvey, path) ||
			slices.Contains(unused, path) {
			continue
		}
		assert.NotEqual(t, said(divergedFacts(t)), said(f), path)
	}
}
