package rejoin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
)

// The closing text of each outcome.
func TestRejoinEndings(t *testing.T) {
	var b strings.Builder
	base := View{Node: "n1", Primary: "n3", Resource: "pgsqld-clone"}
	base.Cleared, base.Summary.Seconds = true, 83
	show := func(change func(v *View)) {
		v := base
		change(&v)
		v.ToDo = v.todo()
		b.WriteString(v.EndText(console.Style{Columns: console.LeastColumns}))
	}
	show(func(v *View) {
		v.Outcome, v.Used, v.Copied, v.Kept = procedure.OutcomeDone, assess.ByRewind, 3*commandtest.Gigabyte,
			"/data/main.before-rejoin-20261121T175230Z"
	})
	show(func(v *View) {
		v.Outcome, v.Used, v.Copied = procedure.OutcomeDone, assess.ByClone, 2*commandtest.Gigabyte
	})
	show(func(v *View) { v.Outcome = procedure.OutcomeDone })
	show(func(v *View) { v.Outcome, v.Reason = procedure.OutcomeInterrupted, "interrupted" })
	show(func(v *View) {
		v.Outcome, v.Reason, v.Placed, v.Used = procedure.OutcomeInterrupted, "interrupted", true, assess.ByClone
		v.Kept = "/data/main.before-rejoin-20261121T175230Z"
	})
	show(func(v *View) {
		v.Outcome, v.Used, v.Copied, v.Left = procedure.OutcomeDone, assess.ByClone, 2*commandtest.Gigabyte,
			"/data/main.before-rejoin-20261121T175230Z"
	})
	show(func(v *View) {
		v.Outcome, v.Reason, v.unchanged = procedure.OutcomeFailed,
			"another rejoin of this data directory, or of one beside it, is under way: /data is locked", true
	})
	show(func(v *View) {
		v.Outcome, v.Reason, v.unchanged = procedure.OutcomeRefused,
			"by now the primary is n2, and it was n3; run it again", true
	})
	show(func(v *View) {
		v.Outcome, v.Reason, v.HalfDone = procedure.OutcomeFailed,
			"pg_basebackup ended with exit code 1: no space left", "/data/main.pgsqlms-rejoin"
	})
	show(func(v *View) {
		v.Outcome, v.Reason, v.HalfDone, v.Placed = procedure.OutcomeFailed, "unlinkat old/base: input/output error",
			"/data/main.pgsqlms-rejoin", true
		v.Kept = "/data/main.before-rejoin-20261121T175230Z"
	})
	show(func(v *View) {
		v.Outcome, v.Reason, v.Cleared, v.ClearError = procedure.OutcomeNotStreaming,
			"the constraint keeps Pacemaker from starting it", false, "cibadmin ended with exit code 102"
	})
	commandtest.Golden(t, "rejoin/endings.txt", b.String())
}

// rejoinFixture is a node with data and fake tools, and a rejoiner for it.
type rejoinFixture struct {
	commandtest.FakeTools
	data string
	out  bytes.Buffer
	r    *rejoiner
}

func newRejoinFixture(t *testing.T) *rejoinFixture {
	t.Helper()
	w := &rejoinFixture{T: t, Dir: t.TempDir()}
	w.data = filepath.Join(w.Dir, "data")
	for _, file := range []string{
		"base/1/1", "global/pg_control", "PG_VERSION", "postgresql.auto.conf", "pg_hba.conf", "conf.d/mine.conf",
	} {
		path := filepath.Join(w.data, file)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(t, os.WriteFile(path, []byte("15\n"), 0o600))
	}
	require.NoError(t, os.Truncate(filepath.Join(w.data, "global/pg_control"), 8192))
	mon, err := os.ReadFile(commandtest.CapturePath("diverged.mon.xml"))
	require.NoError(t, err)
	w.Write("mon", string(mon))
	cib := commandtest.IsolatedCIB(t, "diverged.cib.xml", commandtest.NoInstance)
	w.Write("cib", cib)
	w.Write("kept",
		strings.Replace(cib, "</constraints>",
			`<rsc_location id="pgsqlms-rejoin-pgsqld-clone-on-n1" rsc="pgsqld-clone" node="n1" `+
				`score="-INFINITY"/></constraints>`, 1))
	w.Tool("crm_mon", `cat "$d/mon"`)
	w.Tool("cibadmin", `case "$1" in
--create) touch "$d/constraint";;
--delete) [ -e "$d/stuck" ] && { rm "$d/stuck"; echo no >&2; exit 1; }; rm -f "$d/constraint";;
*) if [ -e "$d/constraint" ]; then cat "$d/kept"; else cat "$d/cib"; fi;;
esac`)
	w.Tool("crm_resource", `touch "$d/cleaned"`)
	w.Tool("attrd_updater", "")
	w.Tool("postgres", `echo "postgres (PostgreSQL) 15.6"`)
	w.Tool("pg_basebackup", `for a; do case "$a" in --pgdata=*) t=${a#--pgdata=};; esac; done
mkdir -p "$t/base/1"; echo 15 > "$t/PG_VERSION"; echo theirs > "$t/pg_hba.conf"; echo theirs > "$t/theirs.conf"; echo "10/20 kB (50%), 0/1 tablespace" >&2
while [ -e "$d/hang" ]; do touch "$d/hanging"; sleep 0.05; done`)

	me, err := user.Current()
	require.NoError(t, err)
	uid, err := strconv.ParseUint(me.Uid, 10, 32)
	require.NoError(t, err)
	c := &cli.Call{
		Environ: []string{"HA_SBIN_DIR=" + w.Dir}, Stdout: &w.out, Stderr: &w.out,
		Output: cli.OutputText, Now: time.Now,
	}
	c.ShowStatus = func(ctx context.Context, node, resource string, status nodereport.Status) error {
		return status.Publish(ctx, survey.NewSurveyor(c.Environ, resource).Cluster, node, resource)
	}
	f := divergedFacts(t)
	f.Instance.Instance = pg.New(pg.Config{
		BinDir: w.Dir, PGData: w.data, Host: w.Dir, Port: 5432, User: runner.User{
			Name: me.Username, UID: uint32(uid), Home: w.Dir,
		},
	})
	plan := planRejoin(f, rejoinOptions{clone: true})
	require.False(t, plan.Refused)
	w.r = newRejoiner(c, localSystem(survey.NewSurveyor(c.Environ, c.Resource)), rejoinOptions{}, f, plan)
	w.r.Every = 10 * time.Millisecond
	w.r.askSource = func(context.Context) (remote.Source, error) { return f.Upstream, nil }
	w.r.tryBackup = func(context.Context) error { return nil }
	w.r.tryFiles = func(context.Context) ([]newdata.Obstacle, error) { return nil, nil }
	w.r.readBackup = func(context.Context) error { return nil }
	w.r.look = func(context.Context) (survey.Survey, error) { return w.r.found.Survey, nil }
	w.r.replan = func(context.Context) (assess.Facts, rejoinPlan, error) { return w.r.found, w.r.plan, nil }
	return w
}

// requireBanRemoved asserts that the constraint was created and removed.
func (w *rejoinFixture) requireBanRemoved() {
	w.T.Helper()
	require.NoFileExists(w.T, filepath.Join(w.Dir, "constraint"), w.out.String())
	require.Contains(w.T, w.Calls(),
		"cibadmin --create --scope constraints --xml-text <rsc_location id=\"pgsqlms-rejoin-pgsqld-clone-on-n1\"")
	require.Contains(w.T, w.Calls(),
		"cibadmin --delete --xpath //constraints/rsc_location[@id='pgsqlms-rejoin-pgsqld-clone-on-n1']\n")
}

// requireDataUnchanged asserts that the data are unchanged, and that nothing is left beside them.
func (w *rejoinFixture) requireDataUnchanged() {
	w.T.Helper()
	require.FileExists(w.T, filepath.Join(w.data, "base/1/1"))
	left, err := filepath.Glob(w.data + "?*")
	require.NoError(w.T, err)
	require.Empty(w.T, left)
}

func TestRejoinPutsNewDataInPlace(t *testing.T) {
	w := newRejoinFixture(t)
	ctx, cancel := context.WithCancel(t.Context())
	w.WhenFileExists("cleaned", cancel) // no PostgreSQL will start here
	code, err := w.r.execute(ctx, nil)
	require.NoError(t, err)
	require.Equal(t, cli.ExitUnknown, code)
	require.Equal(t, procedure.OutcomeInterrupted, w.r.result.Outcome, w.out.String())
	require.True(t, w.r.result.Placed)
	require.Contains(t, w.out.String(), "n1 has new data, and Pacemaker starts it")
	require.NotContains(t, w.out.String(), "is unchanged")
	w.requireBanRemoved()
	require.Contains(t, w.Calls(), "crm_resource --cleanup --resource pgsqld --node n1\n")
	require.FileExists(t, filepath.Join(w.r.result.Kept, "base/1/1"), "the old data is kept")
	for file, want := range map[string]bool{
		"base/1": true, "base/1/1": false, "standby.signal": true, "conf.d/mine.conf": true,
		"postgresql.auto.conf": true, "theirs.conf": false,
	} {
		_, err := os.Stat(filepath.Join(w.data, file))
		require.Equal(t, want, err == nil, file)
	}
	text, err := os.ReadFile(filepath.Join(w.data, "pg_hba.conf"))
	require.NoError(t, err)
	require.Equal(t, "15\n", string(text), "this node's own")
	require.NoDirExists(t, w.data+".pgsqlms-rejoin")
}

func TestRejoinDiscardsOldData(t *testing.T) {
	w := newRejoinFixture(t)
	w.r.plan.Keep, w.r.plan.NoRoom = false, true
	ctx, cancel := context.WithCancel(t.Context())
	w.WhenFileExists("cleaned", cancel)
	_, err := w.r.execute(ctx, nil)
	require.NoError(t, err)
	require.Empty(t, w.r.result.Kept)
	require.FileExists(t, filepath.Join(w.data, "conf.d/mine.conf"))
	require.NoFileExists(t, filepath.Join(w.data, "base/1/1"))
	left, err := filepath.Glob(w.data + "?*")
	require.NoError(t, err)
	require.Empty(t, left)
}

// Old data are not removed for a copy that the primary would not give.
func TestRejoinDropsNothingForNoCopy(t *testing.T) {
	w := newRejoinFixture(t)
	w.r.plan.Keep, w.r.plan.NoRoom = false, true
	w.r.tryBackup = func(context.Context) error {
		return fmt.Errorf("a second connection for replication: %w", serverError{
			errors.New("too many clients"), "53300",
		})
	}
	code, err := w.r.execute(t.Context(), nil)
	require.NoError(t, err)
	require.Equal(t, cli.ExitUnknown, code)
	require.Contains(t, w.r.result.Reason,
		"n3 would not give pg_basebackup what it needs, and the old data were not removed for it: a second "+
			"connection for replication: too many clients")
	require.NotContains(t, w.Calls(), "pg_basebackup")
	w.requireBanRemoved()
	w.requireDataUnchanged()
}

// The constraint is removed on every path, and the data stay unchanged.
func TestRejoinLeavesAllAsItWas(t *testing.T) {
	t.Run("after a signal in the middle", func(t *testing.T) {
		for _, s := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP} {
			w := newRejoinFixture(t)
			w.Write("hang", "")
			ctx, stop := signal.NotifyContext(t.Context(), s)
			w.WhenFileExists("hanging", func() { _ = syscall.Kill(syscall.Getpid(), s) })
			code, err := w.r.execute(ctx, nil)
			stop()
			require.NoError(t, err)
			require.Equal(t, cli.ExitUnknown, code)
			require.Equal(t, procedure.OutcomeInterrupted, w.r.result.Outcome)
			require.Contains(t, w.out.String(), "the data of n1 is unchanged")
			w.requireBanRemoved()
			w.requireDataUnchanged()
		}
	})
	t.Run("when pg_basebackup fails", func(t *testing.T) {
		w := newRejoinFixture(t)
		w.Tool("pg_basebackup", `echo "pg_basebackup: error: no space" >&2; exit 1`)
		code, err := w.r.execute(t.Context(), nil)
		require.NoError(t, err)
		require.Equal(t, cli.ExitUnknown, code)
		require.Contains(t, w.out.String(), "pg_basebackup ended with exit code 1: pg_basebackup: error: no space")
		w.requireBanRemoved()
		w.requireDataUnchanged()
	})
	t.Run("when the constraint may have been made", func(t *testing.T) {
		w := newRejoinFixture(t)
		w.Tool("cibadmin", `case "$1" in --create) touch "$d/constraint"; exit 124;; --delete) rm -f `+
			`"$d/constraint";; *) cat "$d/cib";; esac`)
		code, err := w.r.execute(t.Context(), nil)
		require.NoError(t, err)
		require.Equal(t, cli.ExitUnknown, code)
		require.NotContains(t, w.Calls(), "pg_basebackup")
		w.requireBanRemoved()
		w.requireDataUnchanged()
	})
	t.Run("when it is not removed at once", func(t *testing.T) {
		w := newRejoinFixture(t)
		w.Tool("pg_basebackup", "exit 1")
		w.Write("stuck", "")
		_, err := w.r.execute(t.Context(), nil)
		require.NoError(t, err)
		w.requireBanRemoved()
	})
	t.Run("when Pacemaker does not stop it", func(t *testing.T) {
		commandtest.InBubble(t, func(t *testing.T) {
			w := newRejoinFixture(t)
			w.running()
			ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
			defer cancel()
			_, err := w.r.execute(ctx, nil)
			require.NoError(t, err)
			require.NotContains(t, w.Calls(), "pg_basebackup")
			w.requireBanRemoved()
			w.requireDataUnchanged()
		})
	})
	t.Run("when there was a failover meanwhile", func(t *testing.T) {
		w := newRejoinFixture(t)
		w.Write("after", w.promoted("n2"))
		w.Tool("cibadmin", `case "$1" in --create) touch "$d/constraint"; cp "$d/after" "$d/mon";; --delete) rm -f `+
			`"$d/constraint";; *) cat "$d/cib";; esac`)
		code, err := w.r.execute(t.Context(), nil)
		require.NoError(t, err)
		require.Equal(t, cli.ExitUnknown, code)
		require.Contains(t, w.out.String(), "n3 is no longer the primary: promoted is n2; nothing was done")
		require.NotContains(t, w.Calls(), "pg_basebackup")
		w.requireBanRemoved()
		w.requireDataUnchanged()
	})
	t.Run("while another one is under way", func(t *testing.T) {
		w := newRejoinFixture(t)
		w.r.Call.Output = cli.OutputJSON
		other, err := w.r.found.Instance.LockRejoin()
		require.NoError(t, err)
		defer other.Close()
		code, err := w.r.execute(t.Context(), nil)
		require.NoError(t, err)
		require.Equal(t, cli.ExitUnknown, code)
		require.NoFileExists(t, filepath.Join(w.Dir, "calls"))
		shown := map[string]any{}
		require.NoError(t, json.Unmarshal(w.out.Bytes(), &shown), w.out.String())
		require.Equal(t, "failed", shown["outcome"])
		require.Contains(t, shown["reason"], newdata.ErrRejoining.Error())
	})
}

// running makes crm_mon report a running standby on this node.
func (w *rejoinFixture) running() {
	w.T.Helper()
	mon, err := os.ReadFile(filepath.Join(w.Dir, "mon"))
	require.NoError(w.T, err)
	const stopped, onNone = `role="Stopped" active="false"`, `nodes_running_on="0"/>`
	require.Contains(w.T, string(mon), stopped)
	w.Write("mon",
		strings.NewReplacer(stopped, `role="Unpromoted" active="true"`, onNone,
			`nodes_running_on="1"><node name="n1" id="1"/></resource>`).Replace(string(mon)))
}

// promoted returns crm_mon's output with another primary than n3.
func (w *rejoinFixture) promoted(node string) string {
	w.T.Helper()
	mon, err := os.ReadFile(filepath.Join(w.Dir, "mon"))
	require.NoError(w.T, err)
	require.Equal(w.T, "n2", node, "the only other one that runs")
	return strings.NewReplacer(`role="Promoted"`, `role="Unpromoted"`, `role="Unpromoted"`, `role="Promoted"`).Replace(
		string(mon))
}

// Pacemaker is queried again before the constraint is created: it would demote this node if that is the primary by now,
// and it may exist already.
func TestRejoinAsksAgainBeforeTheConstraint(t *testing.T) {
	w := newRejoinFixture(t)
	w.Write("mon", w.promoted("n2"))
	code, err := w.r.execute(t.Context(), nil)
	require.NoError(t, err)
	require.Equal(t, cli.ExitUnknown, code)
	require.Contains(t, w.out.String(), "n3 is no longer the primary: promoted is n2; nothing was done")
	require.NotContains(t, w.Calls(), "--create")
	w.requireDataUnchanged()

	w = newRejoinFixture(t)
	w.Write("constraint", "") // since the survey
	w.Tool("pg_basebackup", "exit 1")
	_, err = w.r.execute(t.Context(), nil)
	require.NoError(t, err)
	require.Contains(t, w.Calls(), "pg_basebackup")
	require.NotContains(t, w.Calls(), "--create")
	require.NoFileExists(t, filepath.Join(w.Dir, "constraint"))

	w = newRejoinFixture(t) // the survey has seen one that is not there any more
	w.r.found.CIB.Locations = leftoverBan("n1")
	w.Tool("pg_basebackup", "exit 1")
	_, err = w.r.execute(t.Context(), nil)
	require.NoError(t, err)
	w.requireBanRemoved()
}

// The recheck decides: the confirmation may come hours after the prompt, and another rejoin may have run.
func TestRejoinLooksAgainAfterTheQuestion(t *testing.T) {
	more := uint64(1 << 30)
	for name, c := range map[string]struct {
		now     func(p *rejoinPlan) error
		outcome procedure.Outcome
		code    cli.ExitCode
		says    string
	}{
		"streams": {func(p *rejoinPlan) error {
			p.Nothing = true
			return nil
		}, procedure.OutcomeNothing, cli.ExitWell, "n1 streams from n3: nothing to repair"},
		"another primary": {func(p *rejoinPlan) error {
			p.Primary = "n1"
			return nil
		}, procedure.OutcomeRefused, cli.ExitWrong, "by now the primary is n1, and it was n3"},
		"another way": {func(p *rejoinPlan) error {
			p.Way, p.WhyClone, p.Problem = assess.BySweep, "", "whole"
			return nil
		}, procedure.OutcomeRefused, cli.ExitWrong,
			"by now it would be a sweep (whole), and it was to be a clone (--clone asks for a new copy)"},
		"no room": {func(p *rejoinPlan) error {
			p.DropFirst = true
			return nil
		}, procedure.OutcomeRefused, cli.ExitWrong, "by now there is no room any more"},
		"more slots lost": {func(p *rejoinPlan) error {
			p.LostSlots, p.LostSlotsText = []string{"cdc"}, []string{"the logical replication slots of n1 itself: cdc"}
			return nil
		}, procedure.OutcomeRefused, cli.ExitWrong,
			"by now more would be lost: the logical replication slots of n1 itself: cdc"},
		"more lost": {func(p *rejoinPlan) error {
			p.LostBytes, p.Lost = &more, "1 GB"
			return nil
		}, procedure.OutcomeRefused, cli.ExitWrong, "by now more would be lost: 1 GB"},
		"an error": {func(p *rejoinPlan) error {
			p.Refused, p.Checks = true, append(diagnosis.Findings{}, diagnosis.Finding{
				Check: "quorum", Level: diagnosis.LevelError, Found: "quorum no", Expected: "a quorum",
			})
			return nil
		}, procedure.OutcomeRefused, cli.ExitWrong, "by now quorum no, expected a quorum"},
		"not known": {func(*rejoinPlan) error { return survey.ErrHangs }, procedure.OutcomeFailed, cli.ExitUnknown,
			"nothing was done: " + survey.ErrHangs.Error()},
	} {
		w := newRejoinFixture(t)
		w.r.replan = func(context.Context) (assess.Facts, rejoinPlan, error) {
			_, err := w.r.found.Instance.LockRejoin()
			require.ErrorIs(t, err, newdata.ErrRejoining, "nobody else begins meanwhile")
			p := w.r.plan
			err = c.now(&p)
			return w.r.found, p, err
		}
		code, err := w.r.execute(t.Context(), nil)
		require.NoError(t, err)
		require.Equal(t, c.outcome, w.r.result.Outcome, name)
		require.Equal(t, c.code, code, name)
		require.Contains(t, strings.Join(strings.Fields(w.out.String()), " "), c.says, name)
		require.NoFileExists(t, filepath.Join(w.Dir, "calls"), name)
		w.requireDataUnchanged()
	}
	w := newRejoinFixture(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := w.r.execute(ctx, nil)
	require.NoError(t, err)
	require.Equal(t, procedure.OutcomeInterrupted, w.r.result.Outcome)
	require.NoFileExists(t, filepath.Join(w.Dir, "calls"))
}

// The recheck is a complete survey, by the same rules.
func TestRejoinLooksAgainAtAll(t *testing.T) {
	w := newRejoinFixture(t)
	c := &cli.Call{
		Environ: []string{"HA_SBIN_DIR=" + w.Dir}, Output: cli.OutputText, Now: time.Now,
	}
	w.Tool("crm_node", "echo n1")
	w.Tool("cibadmin", `echo '<cib><configuration><resources/></configuration></cib>'`)
	_, _, err := newRejoiner(c, localSystem(survey.NewSurveyor(c.Environ, c.Resource)), rejoinOptions{}, w.r.found,
		w.r.plan).replan(t.Context())
	require.ErrorContains(t, err, "the cluster has no resource")
}

// The same rule decides before and after a rejoin whether a standby streams.
func TestRejoinedStreams(t *testing.T) {
	base := standbyFacts(t)
	base.Local = commandtest.StandbyAt(commandtest.At(2, 0x1742228))
	for name, c := range map[string]struct {
		change func(f *assess.Facts)
		doubt  string
		says   string
	}{
		"streams": {func(*assess.Facts) {}, "", ""},
		"silent": {func(f *assess.Facts) {
			f.Local = commandtest.NoAnswer(commandtest.ErrConnRefused)
		}, "", "PostgreSQL does not answer"},
		"primary": {func(f *assess.Facts) { f.Local.Report.InRecovery = false }, "", "expected a standby"},
		"no receiver": {func(f *assess.Facts) {
			f.Local.Report.Receiver = nil
		}, "", "it runs, and does not stream"},
		"again and again": {func(f *assess.Facts) { f.Local.Report.Receive-- }, "", "that it has already replayed"},
		"an old timeline": {func(f *assess.Facts) {
			f.Local = commandtest.StandbyAt(commandtest.At(1, 0x1742228))
		}, "", "it streams timeline 1"},
		"a later timeline": {func(f *assess.Facts) {
			f.Local = commandtest.StandbyAt(commandtest.At(3, 0x1742228))
		}, "", ""},
		"another name": {func(f *assess.Facts) {
			f.Others["n1"] = commandtest.PrimaryAt(commandtest.At(2, 0x1742228),
				commandtest.StreamingAt("n3", 0x1742228))
		}, "", "n1 has no standby of the name n2"},
		"cascading": {func(f *assess.Facts) {
			upstream := commandtest.StandbyAt(commandtest.At(2, 0x1742228))
			upstream.Report.Standbys = []query.StandbyReport{commandtest.StreamingAt("n2", 0x1742228)}
			f.Others["n1"], f.Others["n3"] = commandtest.PrimaryAt(commandtest.At(2, 0x1742228),
				commandtest.StreamingAt("n3", 0x1742228)), upstream
		}, "", ""},
		"catching up": {func(f *assess.Facts) {
			row := commandtest.StreamingAt("n2", 0x1742228)
			row.State = "catchup"
			f.Others["n1"] = commandtest.PrimaryAt(commandtest.At(2, 0x1742228), row)
		}, "", "for n1 it is in state catchup"},
		"not seen": {func(f *assess.Facts) {
			f.Others["n1"] = commandtest.NoAnswer(commandtest.ErrPgHba)
		}, "n1 does not say whether to this node", ""},
	} {
		f := base
		f.Others = map[string]survey.Answer{"n1": base.Others["n1"]}
		c.change(&f)
		if f.Local.Report.Receiver != nil {
			receiver := *f.Local.Report.Receiver
			f.Local.Report.Receiver = &receiver
		}
		doubt, missing := f.StreamsAgain()
		require.Contains(t, doubt, c.doubt, name)
		if c.says == "" {
			require.NoError(t, missing, name)
		} else {
			require.ErrorContains(t, missing, c.says, name)
		}
	}
}

// The primary is asked why the standby does not stream, unless the query would disturb it.
func TestRejoinSaysWhyItDoesNotStream(t *testing.T) {
	commandtest.InBubble(t, func(t *testing.T) {
		streaming := commandtest.StandbyAt(commandtest.At(2, 0x1742228))
		idle := commandtest.StandbyAt(commandtest.At(2, 0x1742228))
		idle.Report.Receiver = nil
		ends := commandtest.StandbyAt(commandtest.At(2, 0x1742228))
		receiver := *ends.Report.Receiver
		receiver.Status, ends.Report.Receiver = "stopping", &receiver
		refusal := remote.Upstream{Refusal: `replication slot "n2" does not exist`}
		for name, c := range map[string]struct {
			last  survey.Answer
			says  remote.Upstream
			fails error
			want  string
		}{
			"refused":       {idle, refusal, nil, `; the primary says: replication slot "n2" does not exist`},
			"refused again": {ends, refusal, nil, `; the primary says: replication slot "n2" does not exist`},
			"unanswered": {idle, remote.Upstream{}, commandtest.ErrConnRefused,
				"; the primary does not answer it: " + commandtest.ErrConnRefused.Error()},
			"nothing said": {idle, remote.Upstream{}, nil, ""},
			"streams":      {streaming, refusal, nil, ""},
			"silent":       {commandtest.NoAnswer(commandtest.ErrConnRefused), refusal, nil, ""},
			"a primary":    {commandtest.PrimaryAt(commandtest.At(2, 0x1742228)), refusal, nil, ""},
		} {
			r := rejoiner{
				last: c.last, askUpstream: func(context.Context) (remote.Upstream, error) { return c.says, c.fails },
			}
			require.Equal(t, c.want, r.primaryRefusal(t.Context()), name)
		}

		w := newRejoinFixture(t)
		w.r.askSelf = func(context.Context) (query.Report, error) { return idle.Report, nil }
		w.r.askUpstream = func(context.Context) (remote.Upstream, error) { return refusal, nil }
		w.Tool("crm_mon", "exit 1")
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		require.ErrorContains(t, w.r.awaitStreaming(ctx),
			`: it runs, and does not stream; the primary says: replication slot "n2" does not exist`)
	})
}

// If only the constraint of a killed rejoin is left, it is removed and nothing else is done. A running instance is not
// stopped.
func TestRejoinReleases(t *testing.T) {
	w := newRejoinFixture(t)
	w.Write("constraint", "")
	w.running()
	w.r.plan.Way, w.r.plan.OnlyRelease = assess.BySweep, true
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	w.WhenFileExists("cleaned", cancel)
	code, err := w.r.execute(ctx, nil)
	require.NoError(t, err)
	require.Equal(t, cli.ExitUnknown, code)
	require.Contains(t, w.out.String(), "the data of n1 is unchanged")
	require.NoFileExists(t, filepath.Join(w.Dir, "constraint"))
	require.NotContains(t, w.Calls(), "--create")
	require.Contains(t, w.Calls(), "crm_resource --cleanup --resource pgsqld --node n1\n")
	w.requireDataUnchanged()
}

// Failures are cleared even after Ctrl-C, because they would keep the new data from starting.
func TestRejoinForgetsFailuresWhenInterrupted(t *testing.T) {
	w := newRejoinFixture(t)
	ctx, cancel := context.WithCancel(t.Context())
	w.r.Call.Stdout = writerFunc(func(text []byte) (int, error) {
		if bytes.Contains(text, []byte("puts the new data")) {
			cancel()
		}
		return w.out.Write(text)
	})
	code, err := w.r.execute(ctx, nil)
	require.NoError(t, err)
	require.Equal(t, cli.ExitUnknown, code)
	require.Equal(t, procedure.OutcomeInterrupted, w.r.result.Outcome, w.out.String())
	require.Contains(t, w.Calls(), "crm_resource --cleanup --resource pgsqld --node n1\n")
	require.NoDirExists(t, w.data+".pgsqlms-rejoin")
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(text []byte) (int, error) { return f(text) }

// PostgreSQL's programs take the passphrase of a client's key in their arguments only.
func TestRejoinGivesNoPassphraseAway(t *testing.T) {
	w := newRejoinFixture(t)
	w.Tool("postgres", `echo "host=n3 sslkey=k sslpassword=secret"`)
	f := w.r.found
	var err error
	f.From, err = assess.Queries{Instance: f.Instance}.RejoinConninfo(t.Context())
	require.NoError(t, err)
	p := planRejoin(f, rejoinOptions{})
	require.True(t, p.Refused)
	require.Contains(t, fmt.Sprint(p.Checks), "sslpassword in primary_conninfo")
	require.NotContains(t, fmt.Sprint(p), "secret")
}

// If the old data had to be removed first, a failed rejoin reports that it is half-done, and keeps this node's own
// files for the next one.
func TestRejoinHalfDone(t *testing.T) {
	w := newRejoinFixture(t)
	w.r.plan.Keep, w.r.plan.NoRoom = false, true
	w.Tool("pg_basebackup", `exit 1`)
	_, err := w.r.execute(t.Context(), nil)
	require.NoError(t, err)
	w.requireBanRemoved()
	require.NoDirExists(t, w.data)
	require.Contains(t, w.out.String(), "the work is half-done in "+w.data+".pgsqlms-rejoin")
	found, err := w.r.found.Instance.Instance.UnfinishedRejoin()
	require.NoError(t, err)
	require.Equal(t, w.data+".pgsqlms-rejoin", found, "the agent refuses to start it")

	w.Tool("pg_basebackup",
		`for a; do case "$a" in --pgdata=*) t=${a#--pgdata=};; esac; done; mkdir "$t"; echo 15 > "$t/PG_VERSION"`)
	ctx, cancel := context.WithCancel(t.Context())
	w.WhenFileExists("cleaned", cancel)
	again := newRejoiner(w.r.Call, localSystem(survey.NewSurveyor(w.r.Call.Environ, "")), rejoinOptions{}, w.r.found,
		w.r.plan)
	again.askSource, again.tryBackup, again.tryFiles, again.replan = w.r.askSource, w.r.tryBackup,
		w.r.tryFiles, w.r.replan
	_, err = again.execute(ctx, nil)
	require.NoError(t, err)
	require.FileExists(t, filepath.Join(w.data, "conf.d/mine.conf"))
	require.NoDirExists(t, w.data+".pgsqlms-rejoin")
}

// Leftovers of a rejoin beside intact data are only removed.
func TestRejoinSweeps(t *testing.T) {
	w := newRejoinFixture(t)
	require.NoError(t, os.MkdirAll(w.data+".pgsqlms-rejoin/old/base", 0o700))
	w.r.plan.Way = assess.BySweep
	ctx, cancel := context.WithCancel(t.Context())
	w.WhenFileExists("cleaned", cancel)
	_, err := w.r.execute(ctx, nil)
	require.NoError(t, err)
	require.NotContains(t, w.Calls(), "pg_basebackup")
	w.requireBanRemoved()
	w.requireDataUnchanged()

	w = newRejoinFixture(t) // whose data are not whole, after all
	require.NoError(t, os.Remove(filepath.Join(w.data, "global/pg_control")))
	require.NoError(t, os.Mkdir(w.data+".pgsqlms-rejoin", 0o700))
	require.NoError(t, os.WriteFile(w.data+".pgsqlms-rejoin/own.complete", nil, 0o600))
	w.r.plan.Way = assess.BySweep
	_, err = w.r.execute(t.Context(), nil)
	require.NoError(t, err)
	require.Contains(t, w.out.String(), "the data are not whole")
	require.FileExists(t, w.data+".pgsqlms-rejoin/own.complete")
	w.requireBanRemoved()
}
