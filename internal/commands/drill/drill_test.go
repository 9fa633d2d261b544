package drill

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

func titles(steps []Step) string {
	var all []string
	for _, s := range steps {
		all = append(all, s.title()+map[bool]string{true: "?"}[s.From == ""])
	}
	return strings.Join(all, "; ")
}

func TestThePlannedRoute(t *testing.T) {
	const crash, reset = "crash of PostgreSQL on a; switchover to a?", "switchover to b; reset of b; switchover to "
	for want, r := range map[string]route{
		crash + "; " + reset + "a?":        {home: "a", chosen: allKinds},
		reset + "a?":                       {home: "a", chosen: []Kind{Reset}},
		"switchover to b; switchover to a": {home: "a", chosen: []Kind{Switchover}},
		crash:                              {home: "a", chosen: []Kind{Crash}},
		"switchover to a; switchover to b": {home: "b", chosen: []Kind{Switchover}},
		"switchover to a; " + crash + "; " + reset + "b?": {home: "b", chosen: allKinds},
	} {
		r.here, r.other = "a", "b"
		assert.Equal(t, want, titles(r.planned()))
	}
}

// Wherever a crash and a reset leave the primary, the plan is enough: each chosen step is played, a crash hits only
// this node and a reset never does, and the primary ends where it was.
func TestEveryRoute(t *testing.T) {
	nodes := []string{"a", "b", "c"}
	for choice := range 2 * 7 * 3 * 3 {
		r := route{here: "a", other: "b", home: nodes[choice%2]}
		for bit, kind := range allKinds {
			if (choice/2%7+1)&(1<<bit) != 0 {
				r.chosen = append(r.chosen, kind)
			}
		}
		after := map[Kind]string{Crash: nodes[choice/14%3], Reset: nodes[choice/42]}
		primary := r.home
		var played []Kind
		for _, step := range r.planned() {
			needed, err := step.isNeeded(primary)
			require.NoError(t, err)
			if !needed {
				continue
			}
			played = append(played, step.Kind)
			assert.True(t, step.Kind == Switchover || (step.Kind == Crash) == (step.Node == r.here), step)
			assert.Equal(t, step.Kind != Switchover, step.Node == primary, step)
			if primary = step.Node; step.Kind != Switchover {
				primary = after[step.Kind]
			}
		}
		assert.Subset(t, played, r.chosen)
		assert.Equal(t, r.home, primary)
	}
}

func TestNoStepIsTakenThatThePlanHasNotShown(t *testing.T) {
	reset := Step{Kind: Reset, From: "n1", Node: "n1"}
	needed, err := reset.isNeeded("n3")
	assert.False(t, needed)
	require.ErrorContains(t, err, "the primary is n3, and the plan expected n1")

	f := healthy(t, unchanged)
	p := planOf(f, options{chosen: allKinds})
	require.NoError(t, p.resetsOtherwise(f.Diagnosis, reset))
	f.CIB.FenceDevices = nil
	f.CIB.Properties["have-watchdog"], f.CIB.Properties["stonith-watchdog-timeout"] = "true", "10"
	require.ErrorContains(t, p.resetsOtherwise(f.Diagnosis, reset), "has changed")
}

// healthy returns the facts of a drill on n2, whose primary is n1.
func healthy(t *testing.T, change func(*survey.Survey)) facts {
	f := commandtest.Situation(t, "healthy")
	f.Corosync = maybe.Answered(crm.Quorum{Expected: 3, Total: 3, Needed: 2})
	commandtest.WithWaits(&f)
	change(&f)
	return facts{
		Diagnosis: diagnosis.Of(f), usage: maybe.Answered(usage{}), switchover: switchover.NewPlan(f, f.Node),
		detection: 3600 * time.Millisecond,
	}
}

func unchanged(*survey.Survey) {}

var style = console.Style{Columns: console.LeastColumns, Brief: true}

func TestThePlan(t *testing.T) {
	f := healthy(t, unchanged)
	f.usage = maybe.Answered(usage{clients: 2, roles: "app, shop", hasObjects: true})
	v := View{Resource: f.Resource.Clone, AskedOn: f.Node, Plan: planOf(f, options{chosen: allKinds})}
	require.False(t, v.Refused, v.Checks)
	commandtest.Golden(t, "drill-plan.txt", v.PlanText(style))
}

func TestRefusals(t *testing.T) {
	with := func(u usage) facts { f := healthy(t, unchanged); f.usage = maybe.Answered(u); return f }
	overVirtualIP, silent := healthy(t, unchanged), healthy(t, unchanged)
	overVirtualIP.sshServer, silent.usage = overVirtualIP.VirtualIPs()[0], maybe.Failed[usage](commandtest.ErrSlow)
	second, shared := healthy(t, unchanged), healthy(t, unchanged)
	second.rival, shared.bystanders = errors.New("another drill is running"), errors.New("the reset may harm other")
	for says, f := range map[string]facts{
		"maintenance mode is on": healthy(t, func(f *survey.Survey) { f.CIB.Properties["maintenance-mode"] = "true" }),
		"1 notice": healthy(t, func(f *survey.Survey) {
			f.CIB.Locations = []crm.Location{{ID: "avoid", Resource: f.Resource.Clone, Node: "n3", Score: -1}}
		}),
		"lose the quorum": healthy(t, func(f *survey.Survey) {
			f.Corosync = maybe.Answered(crm.Quorum{Flags: []string{crm.FlagQdevice}, Expected: 5, Total: 3, Needed: 3})
		}),
		"a failover is not certain": healthy(t, func(f *survey.Survey) {
			f.Corosync = maybe.Answered(crm.Quorum{Expected: 4, Total: 4, Needed: 3})
		}),
		"1 problem": healthy(t, func(f *survey.Survey) {
			f.Others["n3"] = commandtest.PrimaryAt(commandtest.At(3, 1))
		}),
		"may not be promoted":      healthy(t, func(f *survey.Survey) { commandtest.BanRole(f, "n2") }),
		"another drill is running": second,
		"may harm other":           shared,
		"on-fail=fence": healthy(t, func(f *survey.Survey) {
			f.Resource.Ops = []crm.Op{{Name: "monitor", Interval: "1s", Role: crm.RolePromoted, OnFail: "fence"}}
		}),
		"is for all tables":           with(usage{publication: "everything"}),
		"logged in at the virtual IP": overVirtualIP,
		"has not listed its clients":  silent,
	} {
		p := planOf(f, options{chosen: allKinds})
		assert.True(t, p.Refused, says)
		assert.Contains(t, p.Checks.FirstError(), says)
	}
}

func TestBadInput(t *testing.T) {
	existing := filepath.Join(t.TempDir(), "drill.md")
	require.NoError(t, os.WriteFile(existing, nil, 0o600))
	for _, line := range []string{
		"--steps=", "--steps=,", "--steps=reboot", "--wait=0", "--report=", "--report=" + existing,
		"--report=" + existing + "/below", "--report=/no/such/directory.md", "--cleanup --steps=crash",
	} {
		w := commandtest.NewFakeCluster(t)
		w.Call.Flags = pflag.NewFlagSet("", pflag.ContinueOnError)
		run := Command().Setup(w.Call.Flags)
		require.NoError(t, w.Call.Flags.Parse(strings.Fields("--yes "+line)))
		_, err := run(t.Context(), w.Call)
		assert.True(t, cli.IsUsage(err), "%s: %v", line, err)
		assert.NoFileExists(t, filepath.Join(w.Dir, "calls"), line)
	}
	kinds, err := kindsOf("Reset, crash,reset")
	require.NoError(t, err)
	assert.Equal(t, []Kind{Crash, Reset}, kinds)
}

func TestItsOwnNodeIsNeverReset(t *testing.T) {
	w, f := commandtest.NewFakeCluster(t), healthy(t, unchanged)
	w.Tool("stonith_admin", "")
	f.Node, f.Instance.Instance = f.Primary, pg.New(pg.Config{DataDir: w.Dir})
	r := &driller{Runner: procedure.NewRunner(w.Call), s: survey.NewSurveyor(w.Call.Environ, "")}
	assert.ErrorContains(t, r.reset(t.Context(), f.Diagnosis, &Result{}), "never resets")
	assert.NoFileExists(t, filepath.Join(w.Dir, "calls"))
}

func TestANodeThatCannotBeFencedIsNotPromoted(t *testing.T) {
	f := healthy(t, func(f *survey.Survey) {
		f.CIB.FenceDevices = []crm.FenceDevice{{Params: map[string]string{"pcmk_host_list": "n1"}}}
	})
	f.Node = f.Primary
	var p Plan
	p.checkSteps(f, options{chosen: allKinds})
	assert.Contains(t, p.Checks.FirstError(), "nothing can fence this node")
}

func TestNoStepRisksMoreThanThePlanHasSaid(t *testing.T) {
	safe, unsafe := healthy(t, unchanged), healthy(t, func(f *survey.Survey) {
		f.Configurations = map[string]maybe.Result[settings.Snapshot]{"n1": maybe.Answered(settings.Snapshot{
			Settings: map[string]settings.Setting{"synchronous_commit": {Value: "local"}},
		})}
	})
	reset := Step{Kind: Reset, Node: "n1"}
	unwarned, warned := planOf(safe, options{chosen: allKinds}), planOf(unsafe, options{chosen: allKinds})
	assert.NoError(t, unwarned.risksMore(safe.Diagnosis, reset))
	assert.ErrorContains(t, unwarned.risksMore(unsafe.Diagnosis, reset), "could lose")
	assert.NoError(t, warned.risksMore(unsafe.Diagnosis, reset))
}

func TestOneDrillRunsAtATime(t *testing.T) {
	const beyondPIDMax = 1<<22 + 1
	threads, err := os.ReadDir("/proc/self/task") // one of them stands for another process of this program
	require.NoError(t, err)
	threads = slices.DeleteFunc(threads, func(e os.DirEntry) bool { return e.Name() == strconv.Itoa(os.Getpid()) })
	another, err := strconv.Atoi(threads[0].Name())
	require.NoError(t, err)
	for _, c := range []struct {
		node   string
		pid    int
		says   string
		killed bool
	}{
		{"n1", beyondPIDMax, "running on n1", false}, {"n2", another, "running on this node", false},
		{"n2", beyondPIDMax, "", true}, {"n2", 1, "", true}, {"n2", os.Getpid(), "", false},
	} {
		w := commandtest.NewFakeCluster(t)
		w.Tool("attrd_updater", fmt.Sprintf(`echo 'name="%s" host="%s" value="%d"'`, lockAttribute, c.node, c.pid))
		r := &driller{s: survey.NewSurveyor(w.Call.Environ, "")}
		killed, err := r.otherDrill(t.Context(), "n2")
		assert.Equal(t, c.killed, killed, c)
		if c.says == "" {
			assert.NoError(t, err, c)
		} else {
			assert.ErrorContains(t, err, c.says)
		}
	}
	f := healthy(t, unchanged)
	f.staleLock = true
	assert.NotEmpty(t, planOf(f, options{cleanup: true}).Left, "otherwise --cleanup finds nothing to do")
}

func TestTheResultAndItsReport(t *testing.T) {
	f := healthy(t, unchanged)
	v := View{
		Taken: f.Taken, Resource: f.Resource.Clone, AskedOn: f.Node, Setup: setupOf(f.Diagnosis, "0.5.0"),
		Plan: planOf(f, options{chosen: []Kind{Reset}}), Outcome: procedure.OutcomeStopped, Primary: "n3",
		CleanedUp: true, Seconds: 80, ToDo: "pgsqlms status",
	}
	v.Setup.Cluster = "<b>|*"
	for n, step := range v.Planned[:3] {
		v.Steps = append(v.Steps, Result{
			Step: step, Began: f.Taken, Passed: n < 2, Primary: step.Node, GapSeconds: new(1.25),
			Rows: new(100), LostRows: new(n / 2 * 7), StreamSeconds: new(5.0),
		})
	}
	v.Steps[0].Rows, v.Steps[0].LostRows = nil, nil
	v.Steps[2].Reason, v.Steps[2].Primary = "7 acknowledged rows lost", v.Primary
	commandtest.Golden(t, "drill-failed.txt", v.EndText(style))
	commandtest.Golden(t, "drill-report.md", v.markdown())
}

func TestADrillNamesItsLoss(t *testing.T) {
	harmless := planOf(healthy(t, unchanged), options{chosen: allKinds})
	assert.Empty(t, harmless.loss)
	f := healthy(t, func(f *survey.Survey) { f.Unlogged = maybe.Answered(commandtest.UnloggedTables("import")) })
	lossy, crash := planOf(f, options{chosen: []Kind{Crash}}), Step{Kind: Crash, Node: "n1"}
	assert.Contains(t, lossy.loss, "app.public.import")
	require.NoError(t, lossy.losesMore(f.Diagnosis, crash))
	require.ErrorContains(t, harmless.losesMore(f.Diagnosis, crash), "app.public.import")
}

func TestAFailureThatOutlastsTheCleanupIsClearedAgain(t *testing.T) {
	w, f := commandtest.NewFakeCluster(t), healthy(t, unchanged)
	w.Tool("crm_resource", "")
	var err error
	f.CIB, err = crm.ParseCIB(`<cib><configuration/><status><node_state uname="` + f.Node + `"><transient_attributes>
		<instance_attributes><nvpair name="fail-count-pgsqld#monitor_1000" value="1"/></instance_attributes>
		</transient_attributes></node_state></status></cib>`)
	require.NoError(t, err)
	r := &driller{Runner: procedure.NewRunner(w.Call), s: survey.NewSurveyor(w.Call.Environ, ""), cleanups: 2}

	f.State.Instances[0].Pending = "Promoting"
	require.NoError(t, r.clearCrash(t.Context(), f.Diagnosis))
	require.NoFileExists(t, filepath.Join(w.Dir, "calls"))

	f.State.Instances[0].Pending = ""
	for range 3 {
		require.NoError(t, r.clearCrash(t.Context(), f.Diagnosis))
	}
	calls, err := os.ReadFile(filepath.Join(w.Dir, "calls"))
	require.NoError(t, err)
	assert.Equal(t, 2, strings.Count(string(calls), "--cleanup"))
}

func TestADrillWaitsForARepairUntilThatGivesUp(t *testing.T) {
	for code, ends := range map[nodereport.Code]bool{"": false, nodereport.RepairGivenUp: true} {
		f := commandtest.Situation(t, "diverged")
		f.Statuses = maybe.Answered(map[string]nodereport.Status{
			"n1": {Text: f.CIB.Status("n1", f.Resource.Name), Code: code},
		})
		f.Resource.Params[metadata.Repair] = metadata.RepairAuto
		r := &driller{Runner: procedure.NewRunner(commandtest.NewFakeCluster(t).Call)}
		missing, fatal := r.followNodes(diagnosis.Of(f), map[string]string{})
		require.Error(t, missing)
		assert.Equal(t, ends, fatal != nil, "%s: %v", code, fatal)
	}
}
