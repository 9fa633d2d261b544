package status

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/text/console"
)

func TestStatusOfEachSituation(t *testing.T) {
	for name, f := range commandtest.Situations(t) {
		t.Run(name, func(t *testing.T) {
			before := len(f.Others)
			v := Of(f)
			require.Len(t, f.Others, before, "what was found is as it was")
			text := v.Text(console.Style{Columns: console.LeastColumns})
			commandtest.Golden(t, "status/"+name+".txt", text)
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
		for _, p := range Of(f).Problems {
			if strings.Contains(p.Text, "run primaries") {
				return p.ToDo
			}
		}
		return ""
	}
	f := commandtest.PromotedByHand(t)
	require.Contains(t, todo(f), "n1 is the cluster's")
	f.Local, f.Others["n2"] = commandtest.StandbyAt(commandtest.At(2, 0x1760000)),
		commandtest.PrimaryAt(commandtest.At(3, 0x1750000))
	require.Contains(t, todo(f), "n1 is the cluster's primary; save what was committed on n2")
	f.State.Instances = nil
	require.Contains(t, todo(f), "stop none of them before you know")
	f = commandtest.PromotedByHand(t)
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
		"another": {func(f *survey.Survey) {
			f.Others["n1"].Report.Standbys[1].ApplicationName = "x"
		}, "n1 has no connection from it"},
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
			f.Local = commandtest.NoAnswer(commandtest.ErrSlow)
		}, ""},
	} {
		f := commandtest.Situation(t, "healthy")
		f.Others["n3"].Report.Receiver.Host = "198.51.100.10"
		c.change(&f)
		var found []string
		for _, p := range Of(f).Problems {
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
		require.True(t, switchover.NewPlan(f, "n3").Refused, name)
	}
}

// status promises a recovery by Pacemaker only if there will be one.
func TestStatusOfACrash(t *testing.T) {
	todo := func(change func(*survey.Survey)) string {
		f := commandtest.Captured(t, "healthy", "n3")
		f.Others["n1"] = commandtest.PrimaryAt(commandtest.At(2, 0x1760000),
			commandtest.StreamingAt("n2", 0x1760000))
		f.Others["n2"] = commandtest.StandbyAt(commandtest.At(2, 0x1760000))
		f.Local, f.Control.State = commandtest.NoAnswer(commandtest.ErrConnRefused), datadir.StateInProduction
		change(&f)
		for _, p := range Of(f).Problems {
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
	all := commandtest.Situations(t)
	for _, name := range []string{"healthy", "lagging", "nothing"} {
		var out bytes.Buffer
		require.NoError(t, cli.WriteJSON(&cli.Call{Stdout: &out}, Of(all[name])))
		commandtest.Golden(t, "status/"+name+".json", out.String())
		var back View
		require.NoError(t, json.Unmarshal(out.Bytes(), &back))
		for _, list := range []string{"failed_actions", "constraints", "problems", "notices", "unknown"} {
			require.NotContains(t, out.String(), `"`+list+`": null`)
		}
	}
}

// Control characters in names and reasons never reach the terminal.
func TestStatusShowsNothingThatActs(t *testing.T) {
	f := commandtest.Situation(t, "healthy")
	f.CIB.Properties["cluster-name"] = "a\x1b[31mb"
	f.Others["n1"].Report.Standbys[0].State = "\x1b]0;title\a"
	f.Local.Report.PendingRestart = []string{"x\x1b[2Jy\nz"}
	text := Of(f).Text(console.Style{Columns: console.LeastColumns})
	require.NotContains(t, text, "\x1b")
	require.NotContains(t, text, "\a")
}

func TestColorsAreForTerminals(t *testing.T) {
	v := Of(commandtest.Situation(t, "lagging"))
	for name, c := range map[string]struct {
		p      cli.Process
		colors bool
	}{
		"a terminal":   {cli.Process{Terminal: true}, true},
		"none":         {cli.Process{}, false},
		"NO_COLOR":     {cli.Process{Terminal: true, Environ: []string{"NO_COLOR=1"}}, false},
		"NO_COLOR, no": {cli.Process{Terminal: true, Environ: []string{"NO_COLOR="}}, true},
		"dumb":         {cli.Process{Terminal: true, Environ: []string{"TERM=dumb"}}, false},
	} {
		require.Equal(t, c.colors, strings.Contains(v.Text(c.p.Style()), "\x1b["), name)
	}
	painted := v.Text(console.Style{Colors: true, Columns: console.LeastColumns})
	for _, code := range []string{"0", "1", "31", "32", "33"} {
		painted = strings.ReplaceAll(painted, "\x1b["+code+"m", "")
	}
	require.Equal(t, v.Text(console.Style{Columns: console.LeastColumns}), painted, "colours change no width")
	require.Equal(t, console.LeastColumns, cli.Process{Columns: 60}.Style().Columns, "no terminal")
	require.Equal(t, console.LeastColumns, cli.Process{Terminal: true}.Style().Columns)
	for has, want := range map[int]int{60: console.NarrowColumns, 90: 90, 110: 110, 300: console.MostColumns} {
		require.Equal(t, want, cli.Process{Terminal: true, Columns: has}.Style().Columns)
	}
}

func TestWatchWithoutAValue(t *testing.T) {
	flags := pflag.NewFlagSet("status", pflag.ContinueOnError)
	Command().Setup(flags)
	require.NoError(t, flags.Parse([]string{"--watch"}))
	require.Equal(t, &watchFlag{true, defaultWatch}, flags.Lookup("watch").Value)
}
