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
	for _, tasks := range slices.Concat(o.clustersOf(onLightCluster), o.clustersOf(heavy), o.clustersOf(onVirtual),
		o.clustersOf(onPhysical), o.clustersOf(applications), o.clustersOf(apart), o.clustersOf(repairs)) {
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
	idle, rounds := strings.Repeat(" idle", 5), strings.Repeat(" switchover kill-pg kill-node", 5)+" switchover"
	pgbench := strings.Repeat(" pgbench", 5)
	slow := strings.Repeat(" switchover kill-node switchover-slow-archive kill-node-slow-archive"+
		" switchover-hung-archive kill-node-hung-archive", 3)
	alike, six := strings.Repeat(" switchover kill-node", 3)+" switchover", strings.Repeat(" switchover", 6)
	assert.Equal(t, []string{
		"pgsqlms production:" + idle + rounds, "patroni production:" + idle + rounds,
		"pgsqlms loaded:" + rounds, "patroni loaded:" + rounds,
		"pgsqlms:" + pgbench + slow + " switchover switchover-slow-archive switchover-hung-archive",
		"pgsqlms equal:" + alike + " pgsqlms equal at 25 %:" + six,
		"patroni equal:" + alike + " patroni equal at 25 %:" + six, "floor:" + pgbench,
		"pgsqlms production:" + strings.Repeat(" kill-node-watchdog", 5),
		"pgsqlms loaded:" + strings.Repeat(" kill-node-watchdog", 5),
		"pgsqlms production:" + strings.Repeat(" kill-node-bmc", 3) + strings.Repeat(" kill-node-ipmi", 3),
		"pgsqlms:" + strings.Repeat(" kill-node-1000 kill-node-pgbouncer switchover-pgbouncer restart-pgbouncer", 5),
		"pgsqlms: large", "pgsqlms: repair repair repair", "patroni: repair repair repair",
	}, planned(o))
	assert.Equal(t, []int{5000}, o.repairMB)
	for _, a := range o.agents[:4] {
		config := o.configOf(a)
		assert.Equal(t, a.Settings == production, strings.Contains(config.PGConf["archive_command"], "pgbackrest"))
		assert.Equal(t, "887MB", config.PGConf["shared_buffers"], a.Name)
		assert.Equal(t, 3*time.Second, config.Token, a.Name)
	}
	assert.Equal(t, 1, o.n)
	assert.Equal(t, leastTTL, o.detection)
	repair := o.repairConfig(o.agents[4])
	assert.True(t, repair.Init && repair.Params == nil && repair.PGConf == nil, "the defaults of init: %+v", repair)
	assert.ErrorContains(t, o.hasPackage(), "make packages")

	assert.Equal(t, []string{"pgsqlms production: kill-node-ipmi"},
		planned(parsed(t, "-published", file, "-what", whatIPMI, "-repeat", "1")))
	assert.Equal(t, []string{"pgsqlms equal: kill-node", "patroni equal: kill-node"},
		planned(parsed(t, "-published", file, "-settings", equal, "-what", whatKillNode, "-repeat", "1")))
	_, err := parse([]string{"-published", file, "-settings", "best"}, io.Discard)
	assert.ErrorContains(t, err, "want some of recommended")
	_, err = parse([]string{"-published", file, "-cpu", "50"}, io.Discard)
	assert.ErrorContains(t, err, "-cpu cannot be combined with -published")
}

func TestFilesShareAClusterOnlyWithSwap(t *testing.T) {
	args := []string{"-what", "switchover", "-agents", agentFile(t, "a") + ",paf," + agentFile(t, "b")}
	assert.Equal(t, []string{"a: switchover", "paf: switchover", "b: switchover"}, planned(parsed(t, args...)))
	assert.Equal(t, []string{"a: switchover b: switchover", "paf: switchover"},
		planned(parsed(t, append(args, "-swap")...)))
}

func TestTheWatchdogsFigureBringsItsCounterpart(t *testing.T) {
	o := parsed(t, "-published", agentFile(t, "a"), "-settings", loaded, "-what", whatWatchdog)
	ours, patroni := o.agents[0], o.agents[1]
	assert.Zero(t, o.samplesOf(ours, whatKillNode))
	assert.Equal(t, o.samplesOf(ours, whatWatchdog), o.samplesOf(patroni, whatKillNode))
}

func TestTargets(t *testing.T) {
	r := newReport(nil, parsed(t, "-published", agentFile(t, "pgsqlms"), "-repair-mb", "500,5000"))
	assert.Equal(t, 25, strings.Count(r.text(), notMeasured))
	gaps := func(what, agent string, gaps ...float64) {
		for _, gap := range gaps {
			r.Faults = append(r.Faults, faultFigures{What: what, Agent: agent, Measured: gap > 0, Gap: gap,
				Application: &applicationFigures{Gap: gap}})
		}
	}
	saw := func(what, agent string, seen ...applicationFigures) {
		for _, one := range seen {
			r.Faults = append(r.Faults, faultFigures{What: what, Agent: agent, Measured: true, Application: &one})
		}
	}
	saw(whatKillNode, "pgsqlms production", applicationFigures{AfterFirst: 1}, applicationFigures{Hangs: true})
	saw(whatKillNodeCrowd, "pgsqlms", applicationFigures{AfterFirst: 5.5})
	saw(whatKillNodePool, "pgsqlms", applicationFigures{AfterFirst: 4})
	saw(whatSwitchoverPool, "pgsqlms", applicationFigures{})
	saw(whatRestartPool, "pgsqlms", applicationFigures{}, applicationFigures{}, applicationFigures{Errors: 1})
	gaps(whatSwitchover, "pgsqlms production", 2, 0)
	gaps(whatSwitchover, "patroni production", 5)
	gaps(whatWatchdog, "pgsqlms production", 15, 17)
	gaps(whatKillNode, "patroni production", 20)
	gaps(whatIPMI, "pgsqlms production", 22, 23, 45)
	gaps(whatWatchdog, "pgsqlms loaded", 11)
	gaps(whatKillNode, "patroni loaded", 20)
	gaps(whatSwitchover, "pgsqlms loaded", 1)
	gaps(whatSwitchover, "patroni loaded", 2)
	gaps(whatKillPG, "pgsqlms loaded", 2, 2, 4)
	gaps(whatKillPG, "patroni loaded", 4)
	r.Throughput = []throughputFigure{{"pgsqlms", 900}, {floorName, 1000}}
	gaps(whatSwitchover, "pgsqlms", 1)
	gaps(whatSwitchoverSlow, "pgsqlms", 4)
	gaps(whatSwitchoverHung, "pgsqlms", 7.5)
	gaps(whatKillNode, "pgsqlms", 5)
	gaps(whatKillNodeSlow, "pgsqlms", 8.5)
	gaps(whatKillNodeHung, "pgsqlms", 11)
	gaps(whatSwitchover, "pgsqlms equal", 1)
	gaps(whatSwitchover, "patroni equal", 2)
	gaps(whatKillNode, "pgsqlms equal", 18)
	gaps(whatKillNode, "patroni equal", 20)
	gaps(whatSwitchover, "pgsqlms equal at 25 %", 3.3)
	gaps(whatSwitchover, "patroni equal at 25 %", 3)
	r.Repairs, r.Idle = repairReport().Repairs, []idleFigure{
		{Agent: "pgsqlms production", Share: 0.04}, {Agent: "patroni production", Share: 0.02},
	}
	var found []string
	for _, b := range r.targets() {
		figure, _, _ := strings.Cut(b.Found, ":")
		found = append(found, figure+": "+b.Verdict)
	}
	assert.Equal(t, []string{
		"1.00 s (1.00 to 1.00, n=1), and 1 with a connection that hung: not met",
		"2.00 s (2.00 to 2.00, n=1), and 1 without an end: not met", "0.40: not met",
		"0.80: not met", "23.00 s (22.00 to 45.00, n=3): not met", "2.00: met",
		"11.00 s (11.00 to 11.00, n=1): met", "0.55: not met", "0.50: met", "2.00 s (2.00 to 4.00, n=3): not met",
		"0.50: met",
		"3.00 s: met", "3.50 s: not met", "6.50 s: not met", "6.00 s: met",
		"5.50 s (5.50 to 5.50, n=1): not met", "4.00 s (4.00 to 4.00, n=1): met", "0 at most: met",
		"1 at most: not met", "0.90: not met", "0.80: met", "1.20: not met",
		"0.50: not met", "0.90: met", "1.10: met",
	}, found)
	assert.Len(t, r.bars(whatWatchdog), 2, "beside Patroni's lost node")
}
