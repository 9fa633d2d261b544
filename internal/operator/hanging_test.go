package operator

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/command"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/survey"
)

// hangingStorage simulates storage that hangs once still is set, until it is released or the test ends.
type hangingStorage struct {
	survey.Hanging
	still atomic.Bool
	stood chan struct{} // receives a value when a call blocks
	goes  chan struct{}
}

func newHangingStorage(t *testing.T) *hangingStorage {
	h := &hangingStorage{stood: make(chan struct{}, 1), goes: make(chan struct{})}
	t.Cleanup(h.goOn)
	h.BeforeQuestion = func() {
		if !h.still.Load() {
			return
		}
		select {
		case h.stood <- struct{}{}:
		default:
		}
		<-h.goes
	}
	return h
}

func (h *hangingStorage) goOn() {
	if h.still.Swap(false) {
		close(h.goes)
	}
}

// instanceOn returns an instance without a server on that storage.
func (h *hangingStorage) instanceOn(t *testing.T, dir string) survey.Instance {
	t.Helper()
	me := command.User{Name: "nobody", UID: uint32(os.Geteuid()), Home: dir}
	return survey.Instance{
		Instance: pg.New(pg.Config{BinDir: dir, PGData: dir, Host: dir, Port: 5432, User: me}),
		User:     me, DataDir: dir, BinDir: dir, Hanging: &h.Hanging,
	}
}

// newHangingNode returns node n2 of a healthy cluster, with storage that hangs.
func newHangingNode(t *testing.T) (fakeTools, *hangingStorage) {
	w := fakeTools{t: t, dir: t.TempDir()}
	for _, kind := range []string{"mon", "cib"} {
		text, err := os.ReadFile(capturePath("healthy." + kind + ".xml"))
		require.NoError(t, err)
		w.write(kind, strings.Replace(string(text), `<nvpair id="pgsqld-params-bindir"`, `<nvpair id="u" name="system_user" value="nobody"/><nvpair id="pgsqld-params-bindir"`, 1))
	}
	w.tool("crm_mon", `cat "$d/mon"`)
	w.tool("cibadmin", `cat "$d/cib"`)
	w.tool("crm_node", "echo n2")
	h := newHangingStorage(t)
	h.still.Store(true)
	return w, h
}

// If this node's storage hangs, status shows the rest in the usual time, and the next survey does not wait for it again.
func TestStatusOnStorageThatHangs(t *testing.T) {
	t.Parallel()
	w, h := newHangingNode(t)
	var out bytes.Buffer
	c := &call{Process: Process{Environ: []string{"HA_SBIN_DIR=" + w.dir}, Stdout: &out, Stderr: &out}, output: outputText, now: time.Now}
	s := survey.NewSurveyor(c.Environ, c.resource)
	s.Hanging = &h.Hanging

	began := time.Now()
	code, err := statusOnce(t.Context(), c, false, s)
	require.NoError(t, err)
	require.Equal(t, ExitWrong, code)
	require.Less(t, time.Since(began), survey.SurveyWait+survey.LateAnswer, "it is bounded")
	require.Regexp(t, `PostgreSQL:\s/var/lib/postgresql/15/main:\sno\sanswer\swithin\s[0-9.]+\ss:\sits\sstorage\smay\shang`, out.String())
	for _, known := range []string{"n1    Primary", "n2    Standby", "n3    Standby", "fencing on"} {
		require.Contains(t, out.String(), known)
	}
	require.Equal(t, 1, h.Waiting, "one question stands for all")

	f, err := s.Begin(t.Context(), time.Now())
	require.NoError(t, err)
	_, err = f.Instance.Report(t.Context())
	require.ErrorIs(t, err, survey.ErrHangs, "of which a test without a bound would never hear")
	h.goOn()
	require.Eventually(t, func() bool { return h.Err() == nil }, 30*time.Second, time.Millisecond, "it is asked again")
}

// A check runs its probes concurrently, and keeps to its timeout.
func TestCheckOnStorageThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHangingStorage(t)
		f := situation(t, "healthy")
		f.Instance = h.instanceOn(t, t.TempDir())
		h.still.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		facts := survey.ForCheck(ctx, crm.New(t.TempDir(), nil), f, "v1")
		require.ErrorIs(t, facts.SpaceErr, survey.ErrHangs)
		require.ErrorIs(t, facts.ConninfoErr, survey.ErrHangs)
		require.ErrorIs(t, facts.Checkups["n2"].Err, survey.ErrHangs)
		require.True(t, viewCheck(facts).Unknown > 0)
	})
}

func TestHistoryOnStorageThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHangingStorage(t)
		f := survey.Past{Survey: captured(t, "healthy", "n2")}
		f.Instance = h.instanceOn(t, t.TempDir())
		h.still.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		f.ReadFiles(ctx)
		require.ErrorIs(t, f.FilesErr, survey.ErrHangs)
		require.Contains(t, strings.Join(historyOf(f).Notes, "\n"), "the timelines' history files on this node cannot be read")
	})
}

// The journal may be on other storage than the data, and times out separately.
func TestJournalOnStorageThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHangingStorage(t)
		f := survey.Past{Survey: captured(t, "healthy", "n2"), JournalPath: "/hangs/pgsqld.journal"}
		h.still.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		f.ReadJournal(ctx, &h.Hanging)
		require.ErrorIs(t, f.JournalErr, survey.ErrHangs)
		require.Contains(t, strings.Join(historyOf(f).Notes, "\n"), "the agent's journal on this node cannot be read: /hangs/pgsqld.journal: no answer within ")
	})
}

// If the storage hangs after the constraint is created, Ctrl-C still works and the constraint is removed.
func TestRejoinOnStorageThatHangs(t *testing.T) {
	t.Parallel()
	w := newRejoinFixture(t)
	h := newHangingStorage(t)
	w.r.found.Instance.Hanging = &h.Hanging
	w.r.found.Instance.DataDir = w.data
	w.tool("crm_mon", `cat "$d/mon"; touch "$d/looked"`)
	stand := h.BeforeQuestion
	h.BeforeQuestion = func() {
		if _, err := os.Stat(w.dir + "/looked"); err == nil {
			h.still.Store(true)
		}
		stand()
	}
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		<-h.stood
		cancel()
	}()
	code, err := w.r.execute(ctx)
	require.NoError(t, err)
	require.Equal(t, ExitUnknown, code)
	require.Equal(t, outcomeInterrupted, w.r.v.Outcome)
	require.NotContains(t, w.calls(), "pg_basebackup")
	w.requireBanRemoved()
	w.requireDataUnchanged()
}

// Data on hanging storage are not taken for damaged, and no repair is planned.
func TestRejoinOfDataThatDoNotAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHangingStorage(t)
		f := situation(t, "diverged")
		f.Instance = h.instanceOn(t, t.TempDir())
		f.State.Instances = nil
		require.NoError(t, (&survey.RejoinFacts{Survey: f}).Hangs())
		h.still.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		facts := survey.ForRejoin(ctx, f)
		require.ErrorIs(t, facts.Hangs(), survey.ErrHangs)
		require.ErrorIs(t, facts.DataDirStateErr, survey.ErrHangs)
	})
}

// The JSON output reports the hanging storage.
func TestRejoinOfDataThatDoNotAnswerInJSON(t *testing.T) {
	t.Parallel()
	w, h := newHangingNode(t)
	var out bytes.Buffer
	c := &call{Process: Process{Environ: []string{"HA_SBIN_DIR=" + w.dir}, Stdout: &out, Stderr: &out}, output: outputJSON, now: time.Now}
	s := survey.NewSurveyor(c.Environ, c.resource)
	s.Hanging = &h.Hanging
	code, err := rejoinBy(t.Context(), c, consent{yes: true}, rejoinOptions{}, s)
	require.NoError(t, err)
	require.Equal(t, ExitUnknown, code)
	shown := map[string]any{}
	require.NoError(t, json.Unmarshal(out.Bytes(), &shown), out.String())
	require.Equal(t, []any{"failed", "n2"}, []any{shown["outcome"], shown["node"]})
	require.Contains(t, shown["reason"], survey.ErrHangs.Error())
	require.NotContains(t, w.calls(), "--create")
}

// The measurement of the gap times out; the role moves, and the constraint is removed.
func TestSwitchoverOnStorageThatHangs(t *testing.T) {
	t.Parallel()
	w := newSwitchoverFixture(t)
	h := newHangingStorage(t)
	w.tool("postgres", "echo host=127.0.0.1 port=1")
	w.tool("crm_resource", `while [ ! -e "$d/hangs" ]; do sleep 0.02; done; touch "$d/moved" "$d/constraint"`)
	w.m.found.Instance = h.instanceOn(t, w.dir)
	stand := h.BeforeQuestion
	var first atomic.Bool
	h.BeforeQuestion = func() {
		if !first.Swap(true) { // for primary_conninfo
			return
		}
		h.still.Store(true)
		_ = os.WriteFile(w.dir+"/hangs", nil, 0o600)
		stand()
	}
	code, err := w.m.execute(t.Context())
	require.NoError(t, err)
	require.Equal(t, ExitWell, code, w.out.String())
	w.requireConstraintRemoved()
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
		"removed": {func(*rejoinFixture) {}, "pgsqlms rejoin: constraint pgsqlms-rejoin-pgsqld-clone-on-n1 is removed\n"},
		"left": {func(w *rejoinFixture) { w.write("stuck", "") }, "pgsqlms rejoin: constraint pgsqlms-rejoin-pgsqld-clone-on-n1 is left behind: " +
			"cibadmin ended with exit code 1: no; to do: pcs constraint delete pgsqlms-rejoin-pgsqld-clone-on-n1, or crm configure delete pgsqlms-rejoin-pgsqld-clone-on-n1\n"},
	} {
		w := newRejoinFixture(t)
		out := &blockingWriter{at: "pg_basebackup copies", took: make(chan struct{}), ends: make(chan struct{})}
		again := make(chan struct{})
		w.r.c.Stdout, w.r.c.Again = out, again
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			<-out.took
			cancel()
			c.breaks(w)
			close(again)
		}()
		code := w.r.c.runAction(ctx, "rejoin", func(ctx context.Context, _ *call) (ExitCode, error) { return w.r.execute(ctx) })
		require.Equal(t, ExitUnknown, code, name)
		require.Contains(t, w.out.String(), c.says, name)
		require.Contains(t, w.out.String(), "whatever it has made in "+w.data+".pgsqlms-rejoin is left", name)
		require.Equal(t, name == "left", w.r.c.constraint.Load() != nil && fileExists(w.dir+"/constraint"), name)
	}
	var said bytes.Buffer
	again := make(chan struct{})
	close(again)
	quiet := &call{Process: Process{Stderr: &said, Again: again}}
	code := quiet.runAction(t.Context(), "status", func(ctx context.Context, _ *call) (ExitCode, error) {
		<-ctx.Done()
		return ExitWell, nil
	})
	require.Equal(t, ExitUnknown, code)
	require.Equal(t, "pgsqlms status: interrupted again, and ended at once\n", said.String())
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
