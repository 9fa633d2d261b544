package main

import (
	"encoding/xml"
	"errors"
	"flag"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

func TestSummarize(t *testing.T) {
	for _, c := range []struct {
		figures []float64
		want    summary
	}{
		{nil, summary{}},
		{[]float64{3}, summary{N: 1, Median: 3, Min: 3, Max: 3}},
		{[]float64{4, 1}, summary{N: 2, Median: 2.5, Min: 1, Max: 4}},
		{[]float64{9, 1, 2}, summary{N: 3, Median: 2, Min: 1, Max: 9}},
	} {
		assert.Equal(t, c.want, summarize(c.figures))
	}
}

func TestTheMedianHalvesTheFigures(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		figures := rapid.SliceOfN(rapid.Float64Range(0, 100), 1, 30).Draw(t, "figures")
		s := summarize(figures)
		below, above := 0, 0
		for _, f := range figures {
			assert.True(t, s.Min <= f && f <= s.Max)
			if f < s.Median {
				below++
			}
			if f > s.Median {
				above++
			}
		}
		assert.LessOrEqual(t, 2*below, len(figures))
		assert.LessOrEqual(t, 2*above, len(figures))
	})
}

func TestRatio(t *testing.T) {
	assert.InDelta(t, 0.25, ratio(summarize([]float64{1}), summarize([]float64{4})), 1e-9)
	assert.True(t, math.IsNaN(ratio(summarize([]float64{1}), summary{})))
	assert.True(t, math.IsNaN(ratio(summary{}, summarize([]float64{1}))))
}

func TestUntilPhase(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		since := time.Duration(rapid.Int64Range(0, int64(time.Hour)).Draw(t, "since"))
		interval := time.Duration(rapid.Int64Range(1, int64(time.Minute)).Draw(t, "interval"))
		phase := time.Duration(rapid.Int64Range(0, int64(interval)-1).Draw(t, "phase"))
		wait := untilPhase(since, phase, interval)
		assert.GreaterOrEqual(t, wait, leastSteady)
		assert.Less(t, wait, leastSteady+interval)
		assert.Equal(t, phase, (since+wait)%interval)
	})
}

func TestChosen(t *testing.T) {
	what, err := chosen("kill-node,monitor")
	require.NoError(t, err)
	assert.Equal(t, []string{whatMonitor, whatKillNode}, what)
	what, err = chosen("all")
	require.NoError(t, err)
	assert.Equal(t, everything, what)
	what, err = chosen("heavy,monitor")
	require.NoError(t, err)
	assert.Equal(t, append([]string{whatMonitor}, heavy...), what)
	_, err = chosen("kill-everything")
	assert.ErrorContains(t, err, "kill-everything")
}

func TestParse(t *testing.T) {
	file := filepath.Join(t.TempDir(), "pgsqlms")
	require.NoError(t, os.WriteFile(file, nil, 0o755))
	o, err := parse([]string{"-agents", file + ",paf", "-n", "7"}, io.Discard)
	require.NoError(t, err)
	assert.Equal(t, 7, o.n)
	assert.Equal(t, []agent{{Name: "pgsqlms", Path: file, Settings: recommended},
		{Name: "paf", Path: lab.AgentPAF, Settings: recommended}}, o.agents)
	assert.Equal(t, slices.Concat(light, repairs), o.what)
	assert.Equal(t, []int{500, 5000}, o.repairMB)
	o, err = parse([]string{"-agents", "paf,hand", "-settings", "recommended,equal"}, io.Discard)
	require.NoError(t, err)
	assert.Equal(t, []agent{
		{Name: "paf", Path: "paf", Settings: recommended}, {Name: floorName, Path: "hand", Settings: recommended},
		{Name: "paf equal", Path: "paf", Settings: equal},
	}, o.agents)
	o, err = parse([]string{"-agents", "paf,hand", "-cpu", "100,25", "-suite", "trixie"}, io.Discard)
	require.NoError(t, err)
	var names []string
	for _, a := range o.agents {
		names = append(names, a.Name)
	}
	assert.Equal(t, []string{"paf on trixie", "floor on trixie", "paf on trixie at 25 %", "floor on trixie at 25 %"},
		names)
	assert.Equal(t, "patroni on trixie at 25 %", o.agents[2].peer("patroni"))
	for _, args := range [][]string{
		{"-cpu", "0"}, {"-cpu", "101"}, {"-settings", "other"}, {"-instances", "0"}, {"-detection", "2s"},
		{"-detection", "3500ms"}, {"-dirty-mb", "0"}, {"-repair-mb", "500,0"},
		{"-agents", "patroni", "-settings", "equal", "-suite", "trixie"}, {"-agents", "paf,paf"},
		{"-agents", "/nonexistent/agent"}, {"-n", "0"}, {"-repeat", "-1"}, {"-what", ""}, {"rest"}, {"-unknown"},
	} {
		_, err := parse(args, io.Discard)
		assert.Error(t, err, "%v", args)
	}
}

func sampleReport() *report {
	ours, paf := agent{Name: "pgsqlms", Path: "/x/pgsqlms", Settings: recommended}, agent{
		Name: "paf", Path: lab.AgentPAF, Settings: recommended,
	}
	floor := agent{Name: floorName, Path: lab.AgentHand, Settings: recommended}
	r := newReport([]string{"bench", "-n", "1"}, options{
		agents: []agent{ours, paf, floor}, suite: "bookworm", sync: true,
	})
	for _, a := range []agent{ours, paf} {
		r.configured(a, map[string]string{
			"token": "1s", "monitor Promoted": "15s (timeout 10s)", "shared_buffers": "64MB",
		})
	}
	r.configured(ours, map[string]string{"shared_buffers": "3GB"})
	r.Run.Begun = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	r.Run.Machine = machine{CPUs: 2, CPU: "Some CPU", MemoryMB: 24000, Kernel: "6.1.0"}
	r.Run.Versions = map[string]string{"pacemaker": "2.1.5-1+deb12u1", "pgsqlms": "v1.2.3, sha256 0123456789ab"}
	r.Run.Load = []loadFigure{{1, "pgsqlms", 0.5}, {1, "paf", 1.5}, {2, "pgsqlms", 0.25}}
	corosync := &corosyncFigures{Token: 1, Consensus: 1.2}
	r.Faults = []faultFigures{
		{What: whatSwitchover, Agent: "pgsqlms", Measured: true, Gap: 0.5,
			Application: &applicationFigures{Gap: 0.8, AfterFirst: 0.2, Errors: 40},
			Split:       map[string]float64{"stop": 0.2, "client": 0.1, "standby": 0.2}, Transitions: 2,
			Spent: &spentFigures{CPU: 4, Agents: 1, Tasks: 300, Programs: lab.Executed{"pgsqlms": {"crm_mon": 97}},
				InGap: lab.Executed{"pgsqlms": {"crm_mon": 2, "pgsqlms": 5}, "": {"sh": 1}}}},
		{What: whatSwitchover, Agent: floorName, Measured: true, Gap: 0.25, Before: "n1", Dirty: map[string]float64{
			"n2": 7, "n1": 9,
		}},
		{What: whatSwitchover, Agent: "paf", Measured: true, Gap: 2, Application: &applicationFigures{Gap: 3}},
		{What: whatKillPG, Agent: "pgsqlms", Measured: true, Gap: 2.04, Interval: 15, Split: map[string]float64{
			"start": 1.04, "detection": 0.04,
		}},
		{What: whatKillNode, Agent: "pgsqlms", Measured: true, Gap: 3, Before: "n1", Coordinator: "n1",
			Corosync: corosync,
			Loss: &lossFigure{
				OutOfMembership: 1.5, FenceAsked: 1.6, FenceConfirmed: 2.1, Promoted: 2.5, VIP: 2.8, Commit: 3,
			}},
		{What: whatKillNode, Agent: "paf", Measured: true, Gap: 6, Before: "n1", Coordinator: "n2", Corosync: corosync,
			Application: &applicationFigures{Gap: 30, Hangs: true},
			Lost:        3, Complaints: []string{"3 acknowledged rows are lost"},
			Loss: &lossFigure{OutOfMembership: 1.5, FenceAsked: 1.6, FenceConfirmed: 2.1, Promoted: -1, VIP: 2.8}},
		{What: whatKillNode, Agent: "paf", Turn: 2, Gap: 90, Error: "did not come back"},
		{What: whatKillNodeClean, Agent: "pgsqlms", Measured: true, Gap: 3, Dirty: map[string]float64{"n1": 1}},
		{What: whatKillNodeDirty, Agent: "pgsqlms", Measured: true, Gap: 4.5, Dirty: map[string]float64{"n1": 2048},
			Application: &applicationFigures{Gap: 5, AfterFirst: 0.5, Errors: 20}},
		{What: whatKillNodeBacklog, Agent: "pgsqlms", Measured: true, Gap: 4, Backlog: map[string]float64{"n2": 500}},
	}
	r.Monitors = []monitorFigures{
		{Agent: "pgsqlms", Role: "primary", CPU: 0.004, Wall: 0.020, PeakMB: 10},
		{Agent: "paf", Role: "primary", CPU: 0.100, Wall: 0.200, PeakMB: 20, Forks: 32},
	}
	r.Idle = []idleFigure{{Agent: "pgsqlms", Share: 0.03}, {Agent: "pgsqlms", Share: 0.05}}
	r.Instances = []instancesFigure{{Agent: "pgsqlms", Instances: 5, Without: 0.01, With: 0.05}}
	for i := range r.Faults {
		r.Faults[i].Turn = max(1, r.Faults[i].Turn)
	}
	return r
}

var update = flag.Bool("update", false, "write the golden files anew")

func TestReport(t *testing.T) {
	if *update {
		require.NoError(t, os.WriteFile("testdata/report.txt", []byte(sampleReport().text()), 0o644))
	}
	want, err := os.ReadFile("testdata/report.txt")
	require.NoError(t, err)
	assert.Equal(t, string(want), sampleReport().text())
}

func TestPlot(t *testing.T) {
	text := sampleReport().plot()
	require.NoError(t, xml.Unmarshal([]byte(text), new(struct{})))
	assert.Contains(t, text, ">Switchover</text>")
	assert.Contains(t, text, ">0.8 s (n=1)</text>")
	assert.Contains(t, text, ">connections hung in 1 of 1 samples</text>")
	assert.Equal(t, 1, strings.Count(text, ">pgsqlms</text>"), "the heavy scenarios are left out")
	assert.Equal(t, 2, strings.Count(text, ">PAF</text>"), "it has no figure of a crash")
	assert.NotContains(t, text, "Patroni", "it was not measured")
	assert.NotContains(t, text, floorName)
}

func TestThePlotComparesUnderTheSameConditions(t *testing.T) {
	r := &report{
		Agents: []agent{{Name: "patroni", Path: lab.AgentPatroni}, {Name: "pgsqlms equal", Path: "/x", Settings: equal},
			{Name: "patroni equal", Path: lab.AgentPatroni, Settings: equal}}}
	for i, a := range r.Agents {
		r.Faults = append(r.Faults, faultFigures{
			What: whatKillNode, Agent: a.Name, Measured: true, Application: &applicationFigures{Gap: float64(i + 1)},
		})
	}
	text := r.plot()
	assert.NotContains(t, text, ">1.0 s")
	assert.Contains(t, text, ">2.0 s")
	assert.Contains(t, text, ">3.0 s")
}

func TestEnoughMemory(t *testing.T) {
	const meminfo = "MemTotal: 24000000 kB\nMemAvailable: 20480000 kB\n"
	assert.NoError(t, enoughMemory(2048, meminfo))
	assert.ErrorContains(t, enoughMemory(8192, meminfo), "20000 MB of memory are available")
}

func TestEqualSettings(t *testing.T) {
	o := options{detection: 5 * time.Second}
	c := o.configOf(agent{Name: "x", Path: "/x", Settings: equal})
	assert.Equal(t, 2272*time.Millisecond, c.Token)
	assert.Equal(t, lab.PatroniConfig{TTL: 5 * time.Second, LoopWait: time.Second, RetryTimeout: 2 * time.Second},
		c.Patroni)
	intervals := map[time.Duration]bool{}
	for _, op := range c.Ops {
		if op.Name == "monitor" {
			intervals[op.Interval] = true
		}
	}
	assert.Equal(t, map[time.Duration]bool{time.Second: true, 2 * time.Second: true}, intervals)
	assert.Nil(t, o.configOf(agent{Name: "x", Path: "/x", Settings: recommended}).Ops, "its own")
	assert.True(t, c.Init)
	assert.True(t, o.configOf(agent{Path: "/x", Settings: recommended}).Init)
	assert.False(t, o.configOf(agent{Path: lab.AgentPAF, Settings: recommended}).Init)
}

// Nothing but the intervals is made equal.
func TestEqualSettingsLeaveAnAgentItsOwnOperations(t *testing.T) {
	for _, path := range []string{"/x", lab.AgentPAF, lab.AgentShell} {
		ops := options{detection: 5 * time.Second}.configOf(agent{Name: "x", Path: path, Settings: equal}).Ops
		own := lab.RecommendedOps(path)
		require.Len(t, ops, len(own))
		for i := range own {
			own[i].Interval, ops[i].Interval = 0, 0
		}
		assert.Equal(t, own, ops, path)
	}
}

func TestTheReportIsSaved(t *testing.T) {
	r := sampleReport()
	dir := t.TempDir()
	o := options{
		json: filepath.Join(dir, "bench.json"), markdown: filepath.Join(dir, "bench.md"),
		svg: filepath.Join(dir, "bench.svg"),
	}
	require.NoError(t, r.save(o))
	for path, has := range map[string]string{
		o.json: `"ratio_to_paf": 0.25`, o.markdown: "switchover, write gap", o.svg: "</svg>",
	} {
		saved, err := os.ReadFile(path)
		require.NoError(t, err)
		assert.Contains(t, string(saved), has)
	}
	assert.NoError(t, r.save(options{}), "no file was asked for")
}

func TestAFaultThatFailedDoesNotCount(t *testing.T) {
	f := faultSample(whatKillNode, scenario.Result{}, errors.New("did not come back"))
	assert.False(t, f.Measured)
	assert.Equal(t, "did not come back", f.Error)
}

func TestALossThatWasNotLogged(t *testing.T) {
	f := faultFigures{Agent: "paf", Turn: 1, Gap: 3, Loss: lossOf(scenario.Result{})}
	assert.False(t, f.Loss.complete())
	assert.Equal(t, []string{"no", "3.00 s", "-", "-", "-", "-", "-", "-", "-", "-", "-", "-", "-"}, f.lossCells())
}

func TestParseCmap(t *testing.T) {
	v, err := parseCmap("runtime.config.totem.token (u32) = 1650\n")
	require.NoError(t, err)
	assert.InDelta(t, 1.65, v, 1e-9)
	for _, text := range []string{"", "x = y", "1650"} {
		_, err := parseCmap(text)
		assert.Error(t, err)
	}
}

func TestFirstWith(t *testing.T) {
	status := &lab.Status{
		Nodes: map[string]lab.NodeStatus{"n1": {SQL: "standby"}, "n3": {SQL: "primary"}, "n2": {SQL: "standby"}},
	}
	assert.Equal(t, "n3", firstWith(status, "primary"))
	assert.Equal(t, "n1", firstWith(status, "standby"))
	assert.Empty(t, firstWith(status, "witness"))
}

func TestAnAgentWithAParameter(t *testing.T) {
	program, err := os.Executable()
	require.NoError(t, err)
	agents, err := agentsOf(program+","+program+":after_crash=recover", recommended, lab.DefaultSuite(), []int{100})
	require.NoError(t, err)
	assert.Equal(t, agents[0].Name+" after_crash=recover", agents[1].Name)
	assert.Empty(t, options{sync: true}.configOf(agents[0]).Params)
	assert.Equal(t, map[string]string{"after_crash": "recover"}, options{sync: true}.configOf(agents[1]).Params)
	for _, wrong := range []string{program + ":after_crash", program + ":=x", "patroni:ttl=5"} {
		_, err := agentsOf(wrong, recommended, lab.DefaultSuite(), []int{100})
		assert.ErrorContains(t, err, "want FILE:NAME=VALUE", wrong)
	}
}
