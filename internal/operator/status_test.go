package operator

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/console"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/survey"
	"pgsqlms/internal/wal"
)

// captured returns a survey with Pacemaker's output from the lab. Each test adds PostgreSQL's part.
func captured(t *testing.T, name, node string) survey.Survey {
	t.Helper()
	read := func(suffix string) string {
		text, err := os.ReadFile(capturePath(name + suffix))
		require.NoError(t, err)
		return string(text)
	}
	f := survey.Survey{Node: node, Local: survey.Answer{Err: survey.ErrNotAsked}, ByAddress: survey.Answer{Err: survey.ErrNotAsked}, Others: map[string]survey.Answer{}}
	var err error
	f.CIB, err = crm.ParseCIB(read(".cib.xml"))
	require.NoError(t, err)
	f.State, err = crm.ParseState(read(".mon.xml"))
	require.NoError(t, err)
	f.Resource = f.CIB.Resources[0]
	f.Taken = f.CIB.Written.Add(time.Minute)
	return f
}

// onDisk returns a captured survey of a node without Pacemaker.
func onDisk(t *testing.T, node string) survey.Survey {
	t.Helper()
	f := captured(t, "onedown", node)
	var err error
	f.CIB, err = crm.CIBOnDisk(capturePath("disk.cib.xml"))
	require.NoError(t, err)
	f.FromDisk, f.State = true, crm.State{}
	f.StateErr = &crm.ToolError{Tool: "crm_mon", Code: 102, Text: "crm_mon: Connection to cluster failed: Connection refused"}
	return f
}

func at(timeline wal.Timeline, lsn wal.LSN) wal.Position {
	return wal.Position{Timeline: timeline, LSN: lsn}
}

func lsn(l wal.LSN) *wal.LSN { return &l }

func length(d time.Duration) *time.Duration { return &d }

// primaryAt returns the answer of a primary with these standbys.
func primaryAt(p wal.Position, standbys ...pg.StandbyReport) survey.Answer {
	return survey.Answer{Report: pg.Report{
		System: "7001", End: p, Standbys: standbys, SynchronousStandbyNames: "ANY 1 (n1, n2, n3)",
	}}
}

func streamingAt(name string, l wal.LSN) pg.StandbyReport {
	return pg.StandbyReport{Standby: pg.Standby{
		ApplicationName: name, State: "streaming", SyncState: "quorum", Sent: lsn(l), Write: lsn(l), Flush: lsn(l), Replay: lsn(l),
	}}
}

func standbyAt(p wal.Position) survey.Answer {
	return survey.Answer{Report: pg.Report{
		System: "7001", InRecovery: true, End: p, Receive: p.LSN, Replay: p.LSN, Behind: length(0),
		Receiver: &pg.ReceiverReport{Status: "streaming", Timeline: p.Timeline, Host: "10.77.0.100", Port: "5432"},
	}}
}

func noAnswer(err error) survey.Answer { return survey.Answer{Err: err} }

var (
	errSlow        = &os.PathError{Op: "dial", Path: "n1:5432", Err: context.DeadlineExceeded}
	errConnRefused = &os.PathError{Op: "dial", Path: "/var/run/postgresql/.s.PGSQL.5432", Err: syscall.ECONNREFUSED}
	errPgHba       = errors.New("n3:5432: the server refuses the connection: no pg_hba.conf entry (SQLSTATE 28000)")
	errUnnamed     = errors.New("n2:5432: lookup n2: no such host")
)

// situationBuilders build the survey of each situation, as seen from one node.
var situationBuilders = map[string]func(*testing.T) survey.Survey{
	"healthy": healthyCluster, "maintenance": inMaintenanceMode, "lagging": laggingStandby, "primary-down": lostPrimary,
	"diverged": divergedOldPrimary, "no-pacemaker": withoutPacemaker, "nothing": nothingAnswers, "banned": bannedStandby,
	"crashed": crashedPrimary, "by-hand": promotedByHand, "hanging-commits": hangingCommits, "demoted": justDemoted,
}

// situation builds one survey, which the test may change.
func situation(t *testing.T, name string) survey.Survey {
	t.Helper()
	require.Contains(t, situationBuilders, name)
	return situationBuilders[name](t)
}

// situations builds all surveys. That parses two dozen XML documents, so a test that needs one calls situation.
func situations(t *testing.T) map[string]survey.Survey {
	t.Helper()
	all := map[string]survey.Survey{}
	for name, build := range situationBuilders {
		all[name] = build(t)
	}
	return all
}

func healthyCluster(t *testing.T) survey.Survey {
	f := captured(t, "healthy", "n2")
	f.Local = standbyAt(at(2, 0x1742228))
	f.Others["n1"] = primaryAt(at(2, 0x1742228), streamingAt("n2", 0x1742228), streamingAt("n3", 0x1742228))
	f.Others["n3"] = standbyAt(at(2, 0x1742228))
	return f
}

func inMaintenanceMode(t *testing.T) survey.Survey {
	f := captured(t, "maint", "n1")
	f.Local = primaryAt(at(2, 0x1742228), streamingAt("n2", 0x1742228), streamingAt("n3", 0x1742228))
	f.Others["n2"] = noAnswer(errUnnamed)
	f.Others["n3"] = noAnswer(errPgHba)
	return f
}

func laggingStandby(t *testing.T) survey.Survey {
	f := captured(t, "healthy", "n1")
	far := streamingAt("n3", 0x1742228)
	far.State, far.Replay, far.ReplayLag = "catchup", lsn(0x1000000), length(83*time.Second)
	f.Local = primaryAt(at(2, 0x5F742228), streamingAt("n2", 0x5F742228), far)
	f.Others["n2"] = standbyAt(at(2, 0x5F742228))
	f.Others["n3"] = standbyAt(at(2, 0x1742228))
	restart := f.Others["n3"].Report
	restart.PendingRestart, restart.ReplayPaused = []string{"max_connections", "shared_buffers"}, true
	f.Others["n3"] = survey.Answer{Report: restart}
	return f
}

func lostPrimary(t *testing.T) survey.Survey {
	f := captured(t, "lost", "n2")
	f.Local = standbyAt(at(2, 0x1742228))
	f.Local.Report.Receiver = nil
	f.Others["n1"] = noAnswer(errSlow)
	f.Others["n3"] = noAnswer(errSlow)
	f.ByAddress = noAnswer(errSlow)
	return f
}

func divergedOldPrimary(t *testing.T) survey.Survey {
	f := captured(t, "diverged", "n1")
	f.Local, f.Control.State = noAnswer(errConnRefused), pg.StateShutDown
	f.Others["n3"] = primaryAt(at(3, 0x1742340), streamingAt("n2", 0x1742340))
	f.Others["n2"] = standbyAt(at(3, 0x1742340))
	return f
}

func withoutPacemaker(t *testing.T) survey.Survey {
	f := onDisk(t, "n3")
	f.Local, f.Control.State = noAnswer(errConnRefused), pg.StateShutDownRecovery
	f.Others["n1"] = standbyAt(at(4, 0x175EB40))
	f.Others["n2"] = primaryAt(at(4, 0x175EB40), streamingAt("n1", 0x175EB40))
	return f
}

func nothingAnswers(t *testing.T) survey.Survey {
	f := onDisk(t, "n3")
	f.Local = noAnswer(errSlow)
	f.Processes.Postmaster = 4711
	f.Others["n1"], f.Others["n2"], f.ByAddress = noAnswer(errSlow), noAnswer(errSlow), noAnswer(errSlow)
	return f
}

func bannedStandby(t *testing.T) survey.Survey {
	f := captured(t, "ban", "n1")
	f.Local = primaryAt(at(2, 0x1742228), streamingAt("n2", 0x1742228))
	f.Others["n2"] = standbyAt(at(2, 0x1742228))
	f.Others["n3"] = noAnswer(errConnRefused)
	return f
}

// crashedPrimary returns a crash that Pacemaker has recovered in place, and still lists as a failure.
func crashedPrimary(t *testing.T) survey.Survey {
	f := captured(t, "killpg", "n1")
	f.Local = primaryAt(at(3, 0x175EAA0), streamingAt("n2", 0x175EAA0), streamingAt("n3", 0x175EAA0))
	f.Others["n2"], f.Others["n3"] = standbyAt(at(3, 0x175EAA0)), standbyAt(at(3, 0x175EAA0))
	return f
}

func promotedByHand(t *testing.T) survey.Survey {
	f := captured(t, "healthy", "n3")
	f.Local = primaryAt(at(3, 0x1750000))
	f.Others["n1"] = primaryAt(at(2, 0x1760000), streamingAt("n2", 0x1760000))
	f.Others["n2"] = standbyAt(at(2, 0x1760000))
	return f
}

func hangingCommits(t *testing.T) survey.Survey {
	f := captured(t, "healthy", "n1")
	f.Local = primaryAt(at(2, 0x1760000))
	for _, node := range []string{"n2", "n3"} {
		f.Others[node] = standbyAt(at(2, 0x1742228))
		f.Others[node].Report.Receiver.Status = "waiting"
	}
	return f
}

// justDemoted returns a cluster whose old primary has just been started as a standby.
func justDemoted(t *testing.T) survey.Survey {
	f := captured(t, "healthy", "n1")
	f.Local = primaryAt(at(2, 0x1760000), streamingAt("n2", 0x1760000))
	f.Others["n2"], f.Others["n3"] = standbyAt(at(2, 0x1760000)), standbyAt(at(2, 0x1742228))
	started := f.Others["n3"].Report
	started.Receiver, started.Started = nil, f.Taken.Add(-4*time.Second)
	f.Others["n3"] = survey.Answer{Report: started}
	return f
}

func TestStatusOfEachSituation(t *testing.T) {
	for name, f := range situations(t) {
		t.Run(name, func(t *testing.T) {
			before := len(f.Others)
			v := assess(f)
			require.Len(t, f.Others, before, "what was found is as it was")
			text := v.text(console.Style{Columns: console.LeastColumns})
			golden(t, "status/"+name+".txt", text)
			for line := range strings.Lines(text) {
				require.LessOrEqual(t, utf8.RuneCountInString(strings.TrimRight(line, "\n")), console.MostColumns, line)
				require.Equal(t, strings.TrimRight(line, " \n"), strings.TrimRight(line, "\n"), "blanks at the end")
			}
			require.NotContains(t, text, "\x1b")
		})
	}
}

// status says which of two primaries to stop only if Pacemaker and the record agree.
func TestStatusOfTwoPrimaries(t *testing.T) {
	todo := func(f survey.Survey) string {
		for _, p := range assess(f).Problems {
			if strings.Contains(p.Text, "run primaries") {
				return p.ToDo
			}
		}
		return ""
	}
	f := promotedByHand(t)
	require.Contains(t, todo(f), "n1 is the cluster's")
	f.Local, f.Others["n2"] = standbyAt(at(2, 0x1760000)), primaryAt(at(3, 0x1750000))
	require.Contains(t, todo(f), "n1 is the cluster's primary; save what was committed on n2")
	f.State.Instances = nil
	require.Contains(t, todo(f), "stop none of them before you know")
	f = promotedByHand(t)
	f.CIB.Properties["maintenance-mode"] = "true"
	require.Contains(t, todo(f), "stop none of them before you know")
}

// A standby that streams from a server outside the cluster is a problem.
func TestStatusOfWhoFollowsAnother(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*survey.Survey)
		want   string // in the problems; empty for none
	}{
		"all as it should be": {func(*survey.Survey) {}, ""},
		"another":             {func(f *survey.Survey) { f.Others["n1"].Report.Standbys[1].ApplicationName = "x" }, "n1 has no connection from it"},
		"on its own timeline": {func(f *survey.Survey) {
			f.Others["n1"].Report.Standbys[1].ApplicationName = "x"
			f.Others["n3"].Report.Receiver.Timeline = 1
		}, "on timeline 1 where n1 is on 2"},
		"another standby": {func(f *survey.Survey) {
			f.Local.Report.Standbys = f.Others["n1"].Report.Standbys[1:]
			n1 := f.Others["n1"]
			n1.Report.Standbys = n1.Report.Standbys[:1]
			f.Others["n1"] = n1
		}, ""},
		"one that cannot be asked": {func(f *survey.Survey) {
			f.Others["n1"].Report.Standbys[1].ApplicationName = "x"
			f.Local = noAnswer(errSlow)
		}, ""},
	} {
		f := situation(t, "healthy")
		f.Others["n3"].Report.Receiver.Host = "198.51.100.10"
		c.change(&f)
		var found []string
		for _, p := range assess(f).Problems {
			if p.Node == "n3" {
				found = append(found, p.Text)
			}
		}
		if c.want == "" {
			require.Empty(t, found, name)
			continue
		}
		require.Len(t, found, 1, name)
		require.Contains(t, found[0], c.want, name)
		require.True(t, planSwitchover(f, "n3").Refused, name)
	}
}

// status promises a recovery by Pacemaker only if there will be one.
func TestStatusOfACrash(t *testing.T) {
	todo := func(change func(*survey.Survey)) string {
		f := captured(t, "healthy", "n3")
		f.Others["n1"] = primaryAt(at(2, 0x1760000), streamingAt("n2", 0x1760000))
		f.Others["n2"] = standbyAt(at(2, 0x1760000))
		f.Local, f.Control.State = noAnswer(errConnRefused), pg.StateInProduction
		change(&f)
		for _, p := range assess(f).Problems {
			if p.Code == "crashed" {
				return p.ToDo
			}
		}
		return ""
	}
	of := func(change func(*crm.Instance)) func(*survey.Survey) {
		return func(f *survey.Survey) {
			for n := range f.State.Instances {
				if i := &f.State.Instances[n]; i.Resource == "pgsqld" && i.Node == "n3" {
					change(i)
				}
			}
		}
	}
	require.Contains(t, todo(func(*survey.Survey) {}), "Pacemaker recovers it at its next monitor")
	for name, change := range map[string]func(*survey.Survey){
		"maintenance": func(f *survey.Survey) { f.CIB.Properties["maintenance-mode"] = "true" },
		"unmanaged":   of(func(i *crm.Instance) { i.Managed = false }),
		"stopped":     of(func(i *crm.Instance) { i.Role = crm.RoleStopped }),
	} {
		require.Contains(t, todo(change), "nothing happens automatically", name)
	}
	require.Contains(t, todo(func(f *survey.Survey) {
		f.State.Failures = []crm.Failure{{Node: "n3", Operation: "pgsqld_start_0", Task: "start", Reason: "why"}}
	}), "crm_resource --cleanup -r pgsqld --node n3")
}

// The JSON output; empty lists are not null.
func TestStatusAsJSON(t *testing.T) {
	all := situations(t)
	for _, name := range []string{"healthy", "lagging", "nothing"} {
		var out bytes.Buffer
		require.NoError(t, writeJSON(&call{Process: Process{Stdout: &out}}, assess(all[name])))
		golden(t, "status/"+name+".json", out.String())
		var back statusView
		require.NoError(t, json.Unmarshal(out.Bytes(), &back))
		for _, list := range []string{"failed_actions", "constraints", "problems", "notices", "unknown"} {
			require.NotContains(t, out.String(), `"`+list+`": null`)
		}
	}
}

// Control characters in names and reasons never reach the terminal.
func TestStatusShowsNothingThatActs(t *testing.T) {
	f := situation(t, "healthy")
	f.CIB.Properties["cluster-name"] = "a\x1b[31mb"
	f.Others["n1"].Report.Standbys[0].State = "\x1b]0;title\a"
	f.Local.Report.PendingRestart = []string{"x\x1b[2Jy\nz"}
	text := assess(f).text(console.Style{Columns: console.LeastColumns})
	require.NotContains(t, text, "\x1b")
	require.NotContains(t, text, "\a")
}

func TestColorsAreForTerminals(t *testing.T) {
	v := assess(situation(t, "lagging"))
	for name, c := range map[string]struct {
		p      Process
		colors bool
	}{
		"a terminal":   {Process{Terminal: true}, true},
		"none":         {Process{}, false},
		"NO_COLOR":     {Process{Terminal: true, Environ: []string{"NO_COLOR=1"}}, false},
		"NO_COLOR, no": {Process{Terminal: true, Environ: []string{"NO_COLOR="}}, true},
		"dumb":         {Process{Terminal: true, Environ: []string{"TERM=dumb"}}, false},
	} {
		require.Equal(t, c.colors, strings.Contains(v.text(c.p.style()), "\x1b["), name)
	}
	painted := v.text(console.Style{Colors: true, Columns: console.LeastColumns})
	for _, code := range []string{"0", "1", "31", "32", "33"} {
		painted = strings.ReplaceAll(painted, "\x1b["+code+"m", "")
	}
	require.Equal(t, v.text(console.Style{Columns: console.LeastColumns}), painted, "colours change no width")
	require.Equal(t, console.LeastColumns, Process{Columns: 60}.style().Columns, "no terminal")
	require.Equal(t, console.LeastColumns, Process{Terminal: true}.style().Columns)
	for has, want := range map[int]int{60: console.NarrowColumns, 90: 90, 110: 110, 300: console.MostColumns} {
		require.Equal(t, want, Process{Terminal: true, Columns: has}.style().Columns)
	}
}

func TestWatchWithoutAValue(t *testing.T) {
	flags := pflag.NewFlagSet("status", pflag.ContinueOnError)
	statusCommand().setup(flags)
	require.NoError(t, flags.Parse([]string{"--watch"}))
	require.Equal(t, &watchFlag{true, defaultWatch}, flags.Lookup("watch").Value)
}
