//go:build lab

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// Variables that choose what is tested, and what is left behind.
const (
	envAgent = "PGSQLMS_AGENT" // the agent under test, instead of the one "make build" leaves
	envKeep  = "KEEP"          // leave the cluster up at the end, as it is after a failure, and take one that is up
	envName  = "PGSQLMS_LAB"   // the shared cluster's name
)

// interrupted ends with Ctrl-C, so that a stopped run takes its clusters down.
var interrupted context.Context

// shared is the cluster of most tests. It comes up with the first that needs it.
var shared struct {
	lab   *lab.Lab
	first firstStart
}

// firstStart is what stood there when the shared cluster had come up for the first time.
type firstStart struct {
	primary  string
	timeline int
}

func TestMain(m *testing.M) {
	lab.Hook()
	os.Exit(run(m))
}

func run(m *testing.M) int {
	ctx, cancel := lab.UntilInterrupted(context.Background())
	defer cancel()
	interrupted = ctx
	code := m.Run()
	if err := takeDown(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return max(code, 1)
	}
	return code
}

func keep() bool { return os.Getenv(envKeep) != "" }

// takeDown ends the shared cluster, if there is one.
func takeDown() error {
	if shared.lab == nil {
		return nil
	}
	if keep() {
		fmt.Printf("kept: bin/lab status --name %[1]s; bin/lab down --name %[1]s\n", shared.lab.Config().Name)
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	err := shared.lab.Down(ctx)
	shared.lab = nil
	return err
}

// agentUnderTest is the file that is installed as the agent.
func agentUnderTest(t *testing.T) string {
	t.Helper()
	path := os.Getenv(envAgent)
	if path == "" {
		path = "../../bin/pgsqlms"
	}
	path, err := filepath.Abs(path)
	require.NoError(t, err)
	require.FileExists(t, path, `the agent is not built: run "make build"`)
	return path
}

// labName is this process's own, so that two runs can stand side by side.
func labName() string {
	if name := os.Getenv(envName); name != "" {
		return name
	}
	return fmt.Sprintf("e%d", os.Getpid()%1_000_000)
}

// promotedInterval is the recommended interval of the primary's monitor.
var promotedInterval = lab.MonitorInterval(lab.RecommendedOps(""), "Promoted")

// sharedLab brings the shared cluster up, or finds it up. One with another setup or other parameters is replaced, and
// so is one whose earlier tests may have used up the repairs of a day.
func sharedLab(ctx context.Context, t *testing.T, config lab.Config) *lab.Lab {
	t.Helper()
	if shared.lab == nil {
		shared.lab = keptLab(t)
	}
	if l := shared.lab; l != nil {
		has := l.Config()
		same := has.Init == config.Init && maps.Equal(has.Params, config.Params) &&
			maps.Equal(has.PGConf, config.PGConf)
		if same && hasRepairsLeft(ctx, t, l) {
			return l
		}
		shared.lab = nil
		require.NoError(t, l.Down(ctx))
	}
	config.Name, config.Agent, config.Tied, config.RestToken, config.Disks = labName(), agentUnderTest(t),
		!keep(), true, true
	l, err := lab.Up(ctx, config, nil)
	require.NoError(t, err)
	shared.lab = l
	primary, err := l.Primary(ctx)
	require.NoError(t, err)
	shared.first = firstStart{primary: primary, timeline: timeline(ctx, t, l, primary)}
	return l
}

func hasRepairsLeft(ctx context.Context, t *testing.T, l *lab.Lab) bool {
	t.Helper()
	const attempts = 3 // the default of repair_attempts
	text, err := l.Run(ctx, l.Nodes()[0].Name, l.Agent(), "history", "--output", "json")
	require.NoError(t, err)
	var history struct{ Repairs []shownRepair }
	require.NoError(t, json.Unmarshal([]byte(text), &history))
	return len(history.Repairs) < attempts
}

// keptLab is the cluster that an earlier run has left up, with the agent under test put in.
func keptLab(t *testing.T) *lab.Lab {
	t.Helper()
	if !keep() {
		return nil
	}
	l, err := lab.Open(labName())
	if err != nil {
		return nil
	}
	require.NoError(t, l.InstallAgent(agentUnderTest(t)))
	return l
}
