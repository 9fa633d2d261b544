package operator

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

	"pgsqlms/internal/command"
	"pgsqlms/internal/console"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/pg"
	pgrejoin "pgsqlms/internal/pg/rejoin"
	"pgsqlms/internal/survey"
)

// The closing text of each outcome.
func TestRejoinEndings(t *testing.T) {
	var b strings.Builder
	base := rejoinView{rejoinPlan: rejoinPlan{Node: "n1", Primary: "n3"}, Resource: "pgsqld-clone", primitive: "pgsqld", Cleared: true, Seconds: 83}
	show := func(change func(v *rejoinView)) {
		v := base
		change(&v)
		v.ToDo = v.todo()
		b.WriteString(v.endText(console.Style{Columns: console.LeastColumns}))
	}
	show(func(v *rejoinView) {
		v.Outcome, v.Used, v.Copied, v.Kept = outcomeDone, diagnosis.ByRewind, 3*gigabyte, "/data/main.before-rejoin-20261121T175230Z"
	})
	show(func(v *rejoinView) { v.Outcome, v.Used, v.Copied = outcomeDone, diagnosis.ByClone, 2*gigabyte })
	show(func(v *rejoinView) { v.Outcome = outcomeDone })
	show(func(v *rejoinView) { v.Outcome, v.Reason = outcomeInterrupted, "interrupted" })
	show(func(v *rejoinView) {
		v.Outcome, v.Reason, v.Placed, v.Used = outcomeInterrupted, "interrupted", true, diagnosis.ByClone
		v.Kept = "/data/main.before-rejoin-20261121T175230Z"
	})
	show(func(v *rejoinView) {
		v.Outcome, v.Used, v.Copied, v.Left = outcomeDone, diagnosis.ByClone, 2*gigabyte, "/data/main.before-rejoin-20261121T175230Z"
	})
	show(func(v *rejoinView) {
		v.Outcome, v.Reason, v.unchanged = outcomeFailed, "another rejoin of this data directory, or of one beside it, is under way: /data is locked", true
	})
	show(func(v *rejoinView) {
		v.Outcome, v.Reason, v.unchanged = outcomeRefused, "by now the primary is n2, and it was n3; run it again", true
	})
	show(func(v *rejoinView) {
		v.Outcome, v.Reason, v.HalfDone = outcomeFailed, "pg_basebackup ended with exit code 1: no space left", "/data/main.pgsqlms-rejoin"
	})
	show(func(v *rejoinView) {
		v.Outcome, v.Reason, v.HalfDone, v.Placed = outcomeFailed, "unlinkat old/base: input/output error", "/data/main.pgsqlms-rejoin", true
		v.Kept = "/data/main.before-rejoin-20261121T175230Z"
	})
	show(func(v *rejoinView) {
		v.Outcome, v.Reason, v.Cleared, v.ClearError = outcomeNotStreaming, "the constraint keeps Pacemaker from starting it", false, "cibadmin ended with exit code 102"
	})
	golden(t, "rejoin/endings.txt", b.String())
}

// rejoinFixture is a node with data and fake tools, and a rejoiner for it.
type rejoinFixture struct {
	fakeTools
	data string
	out  bytes.Buffer
	r    *rejoiner
}

func newRejoinFixture(t *testing.T) *rejoinFixture {
	t.Helper()
	w := &rejoinFixture{fakeTools: fakeTools{t: t, dir: t.TempDir()}}
	w.data = filepath.Join(w.dir, "data")
	for _, file := range []string{"base/1/1", "global/pg_control", "PG_VERSION", "postgresql.auto.conf", "pg_hba.conf", "conf.d/mine.conf"} {
		path := filepath.Join(w.data, file)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(t, os.WriteFile(path, []byte("15\n"), 0o600))
	}
	require.NoError(t, os.Truncate(filepath.Join(w.data, "global/pg_control"), 8192))
	mon, err := os.ReadFile(capturePath("diverged.mon.xml"))
	require.NoError(t, err)
	w.write("mon", string(mon))
	cib, err := os.ReadFile(capturePath("diverged.cib.xml"))
	require.NoError(t, err)
	w.write("cib", string(cib))
	w.write("kept", strings.Replace(string(cib), "</constraints>", `<rsc_location id="pgsqlms-rejoin-pgsqld-clone-on-n1" rsc="pgsqld-clone" node="n1" score="-INFINITY"/></constraints>`, 1))
	w.tool("crm_mon", `cat "$d/mon"`)
	w.tool("cibadmin", `case "$1" in
--create) touch "$d/constraint";;
--delete) [ -e "$d/stuck" ] && { rm "$d/stuck"; echo no >&2; exit 1; }; rm -f "$d/constraint";;
*) if [ -e "$d/constraint" ]; then cat "$d/kept"; else cat "$d/cib"; fi;;
esac`)
	w.tool("crm_resource", `touch "$d/cleaned"`)
	w.tool("attrd_updater", "")
	w.tool("postgres", `echo "postgres (PostgreSQL) 15.6"`)
	w.tool("pg_basebackup", `for a; do case "$a" in --pgdata=*) t=${a#--pgdata=};; esac; done
mkdir -p "$t/base/1"; echo 15 > "$t/PG_VERSION"; echo theirs > "$t/pg_hba.conf"; echo theirs > "$t/theirs.conf"; echo "10/20 kB (50%), 0/1 tablespace" >&2
while [ -e "$d/hang" ]; do touch "$d/hanging"; sleep 0.05; done`)

	me, err := user.Current()
	require.NoError(t, err)
	uid, err := strconv.ParseUint(me.Uid, 10, 32)
	require.NoError(t, err)
	c := &call{Process: Process{Environ: []string{"HA_SBIN_DIR=" + w.dir}, Stdout: &w.out, Stderr: &w.out}, output: outputText, now: time.Now}
	f := divergedFacts(t)
	f.Instance.Instance = pg.New(pg.Config{
		BinDir: w.dir, PGData: w.data, Host: w.dir, Port: 5432, User: command.User{Name: me.Username, UID: uint32(uid), Home: w.dir},
	})
	v := rejoinView{rejoinPlan: planRejoin(f, rejoinOptions{clone: true}), Resource: "pgsqld-clone", primitive: "pgsqld"}
	require.False(t, v.Refused)
	w.r = newRejoiner(c, localSystem(survey.NewSurveyor(c.Environ, c.resource)), rejoinOptions{}, f, v)
	w.r.every = 10 * time.Millisecond
	w.r.askSource = func(context.Context) (pg.Source, error) { return f.Upstream, nil }
	w.r.tryBackup = func(context.Context) error { return nil }
	w.r.tryFiles = func(context.Context) ([]pgrejoin.Obstacle, error) { return nil, nil }
	w.r.readBackup = func(context.Context) error { return nil }
	w.r.look = func(context.Context) (survey.Survey, error) { return w.r.found.Survey, nil }
	w.r.replan = func(context.Context) (survey.RejoinFacts, rejoinPlan, error) { return w.r.found, w.r.v.rejoinPlan, nil }
	return w
}

// whenFileExists calls do in the background once a file exists.
func (w *rejoinFixture) whenFileExists(name string, do func()) {
	go func() {
		for range 3000 {
			if _, err := os.Stat(filepath.Join(w.dir, name)); err == nil {
				do()
				return
			}
			time.Sleep(10 * time.Millisecond)
		}
	}()
}

// requireBanRemoved asserts that the constraint was created and removed.
func (w *rejoinFixture) requireBanRemoved() {
	w.t.Helper()
	require.NoFileExists(w.t, filepath.Join(w.dir, "constraint"), w.out.String())
	require.Contains(w.t, w.calls(), "cibadmin --create --scope constraints --xml-text <rsc_location id=\"pgsqlms-rejoin-pgsqld-clone-on-n1\"")
	require.Contains(w.t, w.calls(), "cibadmin --delete --xpath //constraints/rsc_location[@id='pgsqlms-rejoin-pgsqld-clone-on-n1']\n")
}

// requireDataUnchanged asserts that the data are unchanged, and that nothing is left beside them.
func (w *rejoinFixture) requireDataUnchanged() {
	w.t.Helper()
	require.FileExists(w.t, filepath.Join(w.data, "base/1/1"))
	left, err := filepath.Glob(w.data + "?*")
	require.NoError(w.t, err)
	require.Empty(w.t, left)
}

func TestRejoinPutsNewDataInPlace(t *testing.T) {
	w := newRejoinFixture(t)
	ctx, cancel := context.WithCancel(t.Context())
	w.whenFileExists("cleaned", cancel) // no PostgreSQL will start here
	code, err := w.r.execute(ctx)
	require.NoError(t, err)
	require.Equal(t, ExitUnknown, code)
	require.Equal(t, outcomeInterrupted, w.r.v.Outcome, w.out.String())
	require.True(t, w.r.v.Placed)
	require.Contains(t, w.out.String(), "n1 has new data, and Pacemaker starts it")
	require.NotContains(t, w.out.String(), "is unchanged")
	w.requireBanRemoved()
	require.Contains(t, w.calls(), "crm_resource --cleanup --resource pgsqld --node n1\n")
	require.FileExists(t, filepath.Join(w.r.v.Kept, "base/1/1"), "the old data is kept")
	for file, want := range map[string]bool{
		"base/1": true, "base/1/1": false, "standby.signal": true, "conf.d/mine.conf": true, "postgresql.auto.conf": true, "theirs.conf": false,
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
	w.r.v.Keep, w.r.v.NoRoom = false, true
	ctx, cancel := context.WithCancel(t.Context())
	w.whenFileExists("cleaned", cancel)
	_, err := w.r.execute(ctx)
	require.NoError(t, err)
	require.Empty(t, w.r.v.Kept)
	require.FileExists(t, filepath.Join(w.data, "conf.d/mine.conf"))
	require.NoFileExists(t, filepath.Join(w.data, "base/1/1"))
	left, err := filepath.Glob(w.data + "?*")
	require.NoError(t, err)
	require.Empty(t, left)
}

// Old data are not removed for a copy that the primary would not give.
func TestRejoinDropsNothingForNoCopy(t *testing.T) {
	w := newRejoinFixture(t)
	w.r.v.Keep, w.r.v.NoRoom = false, true
	w.r.tryBackup = func(context.Context) error {
		return fmt.Errorf("a second connection for replication: %w", serverError{errors.New("too many clients"), "53300"})
	}
	code, err := w.r.execute(t.Context())
	require.NoError(t, err)
	require.Equal(t, ExitUnknown, code)
	require.Contains(t, w.r.v.Reason, "n3 would not give pg_basebackup what it needs, and the old data were not removed for it: a second connection for replication: too many clients")
	require.NotContains(t, w.calls(), "pg_basebackup")
	w.requireBanRemoved()
	w.requireDataUnchanged()
}

// The constraint is removed on every path, and the data stay unchanged.
func TestRejoinLeavesAllAsItWas(t *testing.T) {
	t.Run("after a signal in the middle", func(t *testing.T) {
		for _, s := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP} {
			w := newRejoinFixture(t)
			w.write("hang", "")
			ctx, stop := signal.NotifyContext(t.Context(), s)
			w.whenFileExists("hanging", func() { _ = syscall.Kill(syscall.Getpid(), s) })
			code, err := w.r.execute(ctx)
			stop()
			require.NoError(t, err)
			require.Equal(t, ExitUnknown, code)
			require.Equal(t, outcomeInterrupted, w.r.v.Outcome)
			require.Contains(t, w.out.String(), "the data of n1 is unchanged")
			w.requireBanRemoved()
			w.requireDataUnchanged()
		}
	})
	t.Run("when pg_basebackup fails", func(t *testing.T) {
		w := newRejoinFixture(t)
		w.tool("pg_basebackup", `echo "pg_basebackup: error: no space" >&2; exit 1`)
		code, err := w.r.execute(t.Context())
		require.NoError(t, err)
		require.Equal(t, ExitUnknown, code)
		require.Contains(t, w.out.String(), "pg_basebackup ended with exit code 1: pg_basebackup: error: no space")
		w.requireBanRemoved()
		w.requireDataUnchanged()
	})
	t.Run("when the constraint may have been made", func(t *testing.T) {
		w := newRejoinFixture(t)
		w.tool("cibadmin", `case "$1" in --create) touch "$d/constraint"; exit 124;; --delete) rm -f "$d/constraint";; *) cat "$d/cib";; esac`)
		code, err := w.r.execute(t.Context())
		require.NoError(t, err)
		require.Equal(t, ExitUnknown, code)
		require.NotContains(t, w.calls(), "pg_basebackup")
		w.requireBanRemoved()
		w.requireDataUnchanged()
	})
	t.Run("when it is not removed at once", func(t *testing.T) {
		w := newRejoinFixture(t)
		w.tool("pg_basebackup", "exit 1")
		w.write("stuck", "")
		_, err := w.r.execute(t.Context())
		require.NoError(t, err)
		w.requireBanRemoved()
	})
	t.Run("when Pacemaker does not stop it", func(t *testing.T) {
		w := newRejoinFixture(t)
		w.running()
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		defer cancel()
		_, err := w.r.execute(ctx)
		require.NoError(t, err)
		require.NotContains(t, w.calls(), "pg_basebackup")
		w.requireBanRemoved()
		w.requireDataUnchanged()
	})
	t.Run("when there was a failover meanwhile", func(t *testing.T) {
		w := newRejoinFixture(t)
		w.write("after", w.promoted("n2"))
		w.tool("cibadmin", `case "$1" in --create) touch "$d/constraint"; cp "$d/after" "$d/mon";; --delete) rm -f "$d/constraint";; *) cat "$d/cib";; esac`)
		code, err := w.r.execute(t.Context())
		require.NoError(t, err)
		require.Equal(t, ExitUnknown, code)
		require.Contains(t, w.out.String(), "n3 is no longer the primary: promoted is n2; nothing was done")
		require.NotContains(t, w.calls(), "pg_basebackup")
		w.requireBanRemoved()
		w.requireDataUnchanged()
	})
	t.Run("while another one is under way", func(t *testing.T) {
		w := newRejoinFixture(t)
		w.r.c.output = outputJSON
		other, err := w.r.found.Instance.LockRejoin()
		require.NoError(t, err)
		defer other.Close()
		code, err := w.r.execute(t.Context())
		require.NoError(t, err)
		require.Equal(t, ExitUnknown, code)
		require.NoFileExists(t, filepath.Join(w.dir, "calls"))
		shown := map[string]any{}
		require.NoError(t, json.Unmarshal(w.out.Bytes(), &shown), w.out.String())
		require.Equal(t, "failed", shown["outcome"])
		require.Contains(t, shown["reason"], pgrejoin.ErrRejoining.Error())
	})
}

// running makes crm_mon report a running standby on this node.
func (w *rejoinFixture) running() {
	w.t.Helper()
	mon, err := os.ReadFile(filepath.Join(w.dir, "mon"))
	require.NoError(w.t, err)
	const stopped, onNone = `role="Stopped" active="false"`, `nodes_running_on="0"/>`
	require.Contains(w.t, string(mon), stopped)
	w.write("mon", strings.NewReplacer(stopped, `role="Unpromoted" active="true"`, onNone, `nodes_running_on="1"><node name="n1" id="1"/></resource>`).Replace(string(mon)))
}

// promoted returns crm_mon's output with another primary than n3.
func (w *rejoinFixture) promoted(node string) string {
	w.t.Helper()
	mon, err := os.ReadFile(filepath.Join(w.dir, "mon"))
	require.NoError(w.t, err)
	require.Equal(w.t, "n2", node, "the only other one that runs")
	return strings.NewReplacer(`role="Promoted"`, `role="Unpromoted"`, `role="Unpromoted"`, `role="Promoted"`).Replace(string(mon))
}

// Pacemaker is queried again before the constraint is created: it would demote this node if that is the primary by now, and
// it may exist already.
func TestRejoinAsksAgainBeforeTheConstraint(t *testing.T) {
	w := newRejoinFixture(t)
	w.write("mon", w.promoted("n2"))
	code, err := w.r.execute(t.Context())
	require.NoError(t, err)
	require.Equal(t, ExitUnknown, code)
	require.Contains(t, w.out.String(), "n3 is no longer the primary: promoted is n2; nothing was done")
	require.NotContains(t, w.calls(), "--create")
	w.requireDataUnchanged()

	w = newRejoinFixture(t)
	w.write("constraint", "") // since the survey
	w.tool("pg_basebackup", "exit 1")
	_, err = w.r.execute(t.Context())
	require.NoError(t, err)
	require.Contains(t, w.calls(), "pg_basebackup")
	require.NotContains(t, w.calls(), "--create")
	require.NoFileExists(t, filepath.Join(w.dir, "constraint"))

	w = newRejoinFixture(t) // the survey has seen one that is not there any more
	w.r.found.CIB.Locations = leftoverBan("n1")
	w.tool("pg_basebackup", "exit 1")
	_, err = w.r.execute(t.Context())
	require.NoError(t, err)
	w.requireBanRemoved()
}

// The recheck decides: the confirmation may come hours after the prompt, and another rejoin may have run.
func TestRejoinLooksAgainAfterTheQuestion(t *testing.T) {
	more := uint64(1 << 30)
	for name, c := range map[string]struct {
		now     func(p *rejoinPlan) error
		outcome outcome
		code    ExitCode
		says    string
	}{
		"streams":         {func(p *rejoinPlan) error { p.Nothing = true; return nil }, outcomeNothing, ExitWell, "n1 streams from n3: nothing to repair"},
		"another primary": {func(p *rejoinPlan) error { p.Primary = "n1"; return nil }, outcomeRefused, ExitWrong, "by now the primary is n1, and it was n3"},
		"another way": {func(p *rejoinPlan) error { p.Way, p.WhyClone, p.Problem = diagnosis.BySweep, "", "whole"; return nil }, outcomeRefused, ExitWrong,
			"by now it would be a sweep (whole), and it was to be a clone (--clone asks for a new copy)"},
		"no room": {func(p *rejoinPlan) error { p.DropFirst = true; return nil }, outcomeRefused, ExitWrong, "by now there is no room any more"},
		"more slots lost": {func(p *rejoinPlan) error {
			p.LostSlots, p.LostSlotsText = []string{"cdc"}, []string{"the logical replication slots of n1 itself: cdc"}
			return nil
		}, outcomeRefused, ExitWrong, "by now more would be lost: the logical replication slots of n1 itself: cdc"},
		"more lost": {func(p *rejoinPlan) error { p.LostBytes, p.Lost = &more, "1 GB"; return nil }, outcomeRefused, ExitWrong, "by now more would be lost: 1 GB"},
		"an error": {func(p *rejoinPlan) error {
			p.Refused, p.Checks = true, append(diagnosis.Findings{}, diagnosis.Finding{Check: "quorum", Level: diagnosis.LevelError, Found: "quorum no", Expected: "a quorum"})
			return nil
		}, outcomeRefused, ExitWrong, "by now quorum no, expected a quorum"},
		"not known": {func(*rejoinPlan) error { return survey.ErrHangs }, outcomeFailed, ExitUnknown, "nothing was done: " + survey.ErrHangs.Error()},
	} {
		w := newRejoinFixture(t)
		w.r.replan = func(context.Context) (survey.RejoinFacts, rejoinPlan, error) {
			_, err := w.r.found.Instance.LockRejoin()
			require.ErrorIs(t, err, pgrejoin.ErrRejoining, "nobody else begins meanwhile")
			p := w.r.v.rejoinPlan
			err = c.now(&p)
			return w.r.found, p, err
		}
		code, err := w.r.execute(t.Context())
		require.NoError(t, err)
		require.Equal(t, c.outcome, w.r.v.Outcome, name)
		require.Equal(t, c.code, code, name)
		require.Contains(t, strings.Join(strings.Fields(w.out.String()), " "), c.says, name)
		require.NoFileExists(t, filepath.Join(w.dir, "calls"), name)
		w.requireDataUnchanged()
	}
	w := newRejoinFixture(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := w.r.execute(ctx)
	require.NoError(t, err)
	require.Equal(t, outcomeInterrupted, w.r.v.Outcome)
	require.NoFileExists(t, filepath.Join(w.dir, "calls"))
}

// The recheck is a complete survey, by the same rules.
func TestRejoinLooksAgainAtAll(t *testing.T) {
	w := newRejoinFixture(t)
	c := &call{Process: Process{Environ: []string{"HA_SBIN_DIR=" + w.dir}}, output: outputText, now: time.Now}
	w.tool("crm_node", "echo n1")
	w.tool("cibadmin", `echo '<cib><configuration><resources/></configuration></cib>'`)
	_, _, err := newRejoiner(c, localSystem(survey.NewSurveyor(c.Environ, c.resource)), rejoinOptions{}, w.r.found, w.r.v).replan(t.Context())
	require.ErrorContains(t, err, "the cluster has no resource")
}

// The same rule decides before and after a rejoin whether a standby streams.
func TestRejoinedStreams(t *testing.T) {
	base := standbyFacts(t)
	base.Local = standbyAt(at(2, 0x1742228))
	for name, c := range map[string]struct {
		change func(f *survey.RejoinFacts)
		doubt  string
		says   string
	}{
		"streams":          {func(*survey.RejoinFacts) {}, "", ""},
		"silent":           {func(f *survey.RejoinFacts) { f.Local = noAnswer(errConnRefused) }, "", "PostgreSQL does not answer"},
		"primary":          {func(f *survey.RejoinFacts) { f.Local.Report.InRecovery = false }, "", "expected a standby"},
		"no receiver":      {func(f *survey.RejoinFacts) { f.Local.Report.Receiver = nil }, "", "it runs, and does not stream"},
		"again and again":  {func(f *survey.RejoinFacts) { f.Local.Report.Receive-- }, "", "that it has already replayed"},
		"an old timeline":  {func(f *survey.RejoinFacts) { f.Local = standbyAt(at(1, 0x1742228)) }, "", "it streams timeline 1"},
		"a later timeline": {func(f *survey.RejoinFacts) { f.Local = standbyAt(at(3, 0x1742228)) }, "", ""},
		"another name": {func(f *survey.RejoinFacts) {
			f.Others["n1"] = primaryAt(at(2, 0x1742228), streamingAt("n3", 0x1742228))
		}, "", "n1 has no standby of the name n2"},
		"cascading": {func(f *survey.RejoinFacts) {
			upstream := standbyAt(at(2, 0x1742228))
			upstream.Report.Standbys = []pg.StandbyReport{streamingAt("n2", 0x1742228)}
			f.Others["n1"], f.Others["n3"] = primaryAt(at(2, 0x1742228), streamingAt("n3", 0x1742228)), upstream
		}, "", ""},
		"catching up": {func(f *survey.RejoinFacts) {
			row := streamingAt("n2", 0x1742228)
			row.State = "catchup"
			f.Others["n1"] = primaryAt(at(2, 0x1742228), row)
		}, "", "for n1 it is in state catchup"},
		"not seen": {func(f *survey.RejoinFacts) { f.Others["n1"] = noAnswer(errPgHba) }, "n1 does not say whether to this node", ""},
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
	streaming := standbyAt(at(2, 0x1742228))
	idle := standbyAt(at(2, 0x1742228))
	idle.Report.Receiver = nil
	ends := standbyAt(at(2, 0x1742228))
	receiver := *ends.Report.Receiver
	receiver.Status, ends.Report.Receiver = "stopping", &receiver
	refusal := pg.Upstream{Refusal: `replication slot "n2" does not exist`}
	for name, c := range map[string]struct {
		last  survey.Answer
		says  pg.Upstream
		fails error
		want  string
	}{
		"refused":       {idle, refusal, nil, `; the primary says: replication slot "n2" does not exist`},
		"refused again": {ends, refusal, nil, `; the primary says: replication slot "n2" does not exist`},
		"unanswered":    {idle, pg.Upstream{}, errConnRefused, "; the primary does not answer it: " + errConnRefused.Error()},
		"nothing said":  {idle, pg.Upstream{}, nil, ""},
		"streams":       {streaming, refusal, nil, ""},
		"silent":        {noAnswer(errConnRefused), refusal, nil, ""},
		"a primary":     {primaryAt(at(2, 0x1742228)), refusal, nil, ""},
	} {
		r := rejoiner{last: c.last, askUpstream: func(context.Context) (pg.Upstream, error) { return c.says, c.fails }}
		require.Equal(t, c.want, r.primaryRefusal(t.Context()), name)
	}

	w := newRejoinFixture(t)
	w.r.askSelf = func(context.Context) (pg.Report, error) { return idle.Report, nil }
	w.r.askUpstream = func(context.Context) (pg.Upstream, error) { return refusal, nil }
	w.tool("crm_mon", "exit 1")
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	require.ErrorContains(t, w.r.awaitStreaming(ctx), `: it runs, and does not stream; the primary says: replication slot "n2" does not exist`)
}

// If only the constraint of a killed rejoin is left, it is removed and nothing else is done. A running instance is not
// stopped.
func TestRejoinReleases(t *testing.T) {
	w := newRejoinFixture(t)
	w.write("constraint", "")
	w.running()
	w.r.v.Way, w.r.v.OnlyRelease = diagnosis.BySweep, true
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	w.whenFileExists("cleaned", cancel)
	code, err := w.r.execute(ctx)
	require.NoError(t, err)
	require.Equal(t, ExitUnknown, code)
	require.Contains(t, w.out.String(), "the data of n1 is unchanged")
	require.NoFileExists(t, filepath.Join(w.dir, "constraint"))
	require.NotContains(t, w.calls(), "--create")
	require.Contains(t, w.calls(), "crm_resource --cleanup --resource pgsqld --node n1\n")
	w.requireDataUnchanged()
}

// Failures are cleared even after Ctrl-C, because they would keep the new data from starting.
func TestRejoinForgetsFailuresWhenInterrupted(t *testing.T) {
	w := newRejoinFixture(t)
	ctx, cancel := context.WithCancel(t.Context())
	w.r.c.Stdout = writerFunc(func(text []byte) (int, error) {
		if bytes.Contains(text, []byte("puts the new data")) {
			cancel()
		}
		return w.out.Write(text)
	})
	code, err := w.r.execute(ctx)
	require.NoError(t, err)
	require.Equal(t, ExitUnknown, code)
	require.Equal(t, outcomeInterrupted, w.r.v.Outcome, w.out.String())
	require.Contains(t, w.calls(), "crm_resource --cleanup --resource pgsqld --node n1\n")
	require.NoDirExists(t, w.data+".pgsqlms-rejoin")
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(text []byte) (int, error) { return f(text) }

// PostgreSQL's programs take the passphrase of a client's key in their arguments only.
func TestRejoinGivesNoPassphraseAway(t *testing.T) {
	w := newRejoinFixture(t)
	w.tool("postgres", `echo "host=n3 sslkey=k sslpassword=secret"`)
	f := w.r.found
	var err error
	f.From, err = f.Instance.RejoinConninfo(t.Context())
	require.NoError(t, err)
	p := planRejoin(f, rejoinOptions{})
	require.True(t, p.Refused)
	require.Contains(t, fmt.Sprint(p.Checks), "sslpassword in primary_conninfo")
	require.NotContains(t, fmt.Sprint(p), "secret")
}

// If the old data had to be removed first, a failed rejoin reports that it is half-done, and keeps this node's own files for
// the next one.
func TestRejoinHalfDone(t *testing.T) {
	w := newRejoinFixture(t)
	w.r.v.Keep, w.r.v.NoRoom = false, true
	w.tool("pg_basebackup", `exit 1`)
	_, err := w.r.execute(t.Context())
	require.NoError(t, err)
	w.requireBanRemoved()
	require.NoDirExists(t, w.data)
	require.Contains(t, w.out.String(), "the work is half-done in "+w.data+".pgsqlms-rejoin")
	found, err := w.r.found.Instance.Instance.UnfinishedRejoin()
	require.NoError(t, err)
	require.Equal(t, w.data+".pgsqlms-rejoin", found, "the agent refuses to start it")

	w.tool("pg_basebackup", `for a; do case "$a" in --pgdata=*) t=${a#--pgdata=};; esac; done; mkdir "$t"; echo 15 > "$t/PG_VERSION"`)
	ctx, cancel := context.WithCancel(t.Context())
	w.whenFileExists("cleaned", cancel)
	again := newRejoiner(w.r.c, localSystem(survey.NewSurveyor(w.r.c.Environ, "")), rejoinOptions{}, w.r.found, w.r.v)
	again.askSource, again.tryBackup, again.tryFiles, again.replan = w.r.askSource, w.r.tryBackup, w.r.tryFiles, w.r.replan
	_, err = again.execute(ctx)
	require.NoError(t, err)
	require.FileExists(t, filepath.Join(w.data, "conf.d/mine.conf"))
	require.NoDirExists(t, w.data+".pgsqlms-rejoin")
}

// Leftovers of a rejoin beside intact data are only removed.
func TestRejoinSweeps(t *testing.T) {
	w := newRejoinFixture(t)
	require.NoError(t, os.MkdirAll(w.data+".pgsqlms-rejoin/old/base", 0o700))
	w.r.v.Way = diagnosis.BySweep
	ctx, cancel := context.WithCancel(t.Context())
	w.whenFileExists("cleaned", cancel)
	_, err := w.r.execute(ctx)
	require.NoError(t, err)
	require.NotContains(t, w.calls(), "pg_basebackup")
	w.requireBanRemoved()
	w.requireDataUnchanged()

	w = newRejoinFixture(t) // whose data are not whole, after all
	require.NoError(t, os.Remove(filepath.Join(w.data, "global/pg_control")))
	require.NoError(t, os.Mkdir(w.data+".pgsqlms-rejoin", 0o700))
	require.NoError(t, os.WriteFile(w.data+".pgsqlms-rejoin/own.complete", nil, 0o600))
	w.r.v.Way = diagnosis.BySweep
	_, err = w.r.execute(t.Context())
	require.NoError(t, err)
	require.Contains(t, w.out.String(), "the data are not whole")
	require.FileExists(t, w.data+".pgsqlms-rejoin/own.complete")
	w.requireBanRemoved()
}

func TestRejoinAsks(t *testing.T) {
	got := runCommand(t, nil, "rejoin")
	require.Equal(t, ExitUsage, got.code)
	require.Contains(t, got.errout, "expected --yes or --dry-run")
	require.Equal(t, ExitUsage, runCommand(t, nil, "rejoin", "n2", "--yes").code)
}
