package main

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

func agentFile(t *testing.T, name string) string {
	file := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(file, nil, 0o755))
	return file
}

func parsed(t *testing.T, args ...string) options {
	o, err := parse(args, io.Discard)
	require.NoError(t, err)
	return o
}

// planned has a line for each cluster of a turn.
func planned(o options) (lines []string) {
	for _, tasks := range slices.Concat(o.clustersOf(light), o.clustersOf(heavy), o.clustersOf(onHosts),
		o.clustersOf(apart), o.clustersOf(repairs)) {
		var words []string
		for i, one := range tasks {
			if i == 0 || one.agent != tasks[i-1].agent {
				words = append(words, one.agent.Name+":")
			}
			words = append(words, one.what)
		}
		lines = append(lines, strings.Join(words, " "))
	}
	return lines
}

func TestWhatIsMeasuredForThePublishedFigures(t *testing.T) {
	file := agentFile(t, "pgsqlms")
	o := parsed(t, "-published", file)
	rounds, six := strings.Repeat(" idle", 5)+strings.Repeat(" switchover kill-pg kill-node", 3),
		strings.Repeat(" switchover", 6)
	assert.Equal(t, []string{
		"pgsqlms:" + rounds, "paf:" + rounds, "patroni:" + rounds,
		"pgsqlms equal:" + six + " pgsqlms equal at 25 %:" + six,
		"patroni equal:" + six + " patroni equal at 25 %:" + six,
		"pgsqlms:" + strings.Repeat(" kill-node-watchdog", 3) + strings.Repeat(" kill-node-ipmi", 3),
		"pgsqlms: repair repair repair", "patroni: repair repair repair",
	}, planned(o))
	assert.Equal(t, 1, o.n)
	assert.Equal(t, leastTTL, o.detection)
	assert.Equal(t, time.Second, lab.MonitorInterval(o.configOf(o.agents[1]).Ops, "Promoted"), "PAF's")
	repair := o.repairConfig(o.agents[0])
	assert.True(t, repair.Init && repair.Params == nil && repair.PGConf == nil, "the defaults of init: %+v", repair)
	assert.ErrorContains(t, o.hasPackage(), "make packages")

	assert.Equal(t, []string{"pgsqlms: kill-node-ipmi"},
		planned(parsed(t, "-published", file, "-what", whatIPMI, "-repeat", "1")))
	_, err := parse([]string{"-published", file, "-cpu", "50"}, io.Discard)
	assert.ErrorContains(t, err, "-cpu cannot be combined with -published")
}

func TestFilesShareAClusterOnlyWithSwap(t *testing.T) {
	args := []string{"-what", "switchover", "-agents", agentFile(t, "a") + ",paf," + agentFile(t, "b")}
	assert.Equal(t, []string{"a: switchover", "paf: switchover", "b: switchover"}, planned(parsed(t, args...)))
	assert.Equal(t, []string{"a: switchover b: switchover", "paf: switchover"},
		planned(parsed(t, append(args, "-swap")...)))
}

func TestASecondCrashNeedsAReboot(t *testing.T) {
	tasks := []task{
		{what: whatKillPG}, {what: whatKillNode}, {what: whatKillPG}, {what: whatSwitchover}, {what: whatKillPG},
	}
	assert.Equal(t, tasks[:4], untilSecondCrash(tasks))
}

func TestTargets(t *testing.T) {
	r := newReport(nil, parsed(t, "-published", agentFile(t, "pgsqlms")))
	assert.Equal(t, 8, strings.Count(r.text(), notMeasured))
	gap := func(what, agent string, gap float64) {
		r.Faults = append(r.Faults, faultFigures{What: what, Agent: agent, Measured: gap > 0, Gap: gap})
	}
	gap(whatWatchdog, "pgsqlms", 15)
	gap(whatWatchdog, "pgsqlms", 17)
	gap(whatKillNode, "patroni", 20)
	gap(whatIPMI, "pgsqlms", 24)
	gap(whatIPMI, "pgsqlms", 0)
	gap(whatSwitchover, "pgsqlms equal", 1)
	gap(whatSwitchover, "patroni equal", 2)
	gap(whatSwitchover, "pgsqlms equal at 25 %", 3.3)
	gap(whatSwitchover, "patroni equal at 25 %", 3)
	r.Repairs, r.Idle = repairReport().Repairs, []idleFigure{
		{Agent: "pgsqlms", Share: 0.04}, {Agent: "patroni", Share: 0.02},
	}
	var found []string
	for _, b := range r.targets() {
		figure, _, _ := strings.Cut(b.Found, ":")
		found = append(found, figure+": "+b.Verdict)
	}
	assert.Equal(t, []string{"16.00 s (15.00 to 17.00, n=2): met", "0.80: not met",
		"24.00 s (24.00 to 24.00, n=1), and 1 without an end: not met",
		"0.80: met", "1.20: met", "2.00: not met", "0.50: not met", "1.10: met"}, found)
	assert.Len(t, r.bars(whatWatchdog), 2, "beside Patroni's lost node")
}
