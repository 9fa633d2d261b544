package restart

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/poolpause"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
)

// restartable returns the facts of a healthy cluster, seen on n2, with the settings that decide the order. n1 is the
// primary.
func restartable(t *testing.T) Facts {
	t.Helper()
	f := Facts{
		Survey:   commandtest.Situation(t, "healthy"),
		Versions: maybe.Answered(map[string]string{"n1": "v1", "n2": "v2", "n3": "v3"}),
	}
	f.Next = maybe.Answered(map[string]pg.NextStart{})
	for _, node := range []string{"n1", "n2", "n3"} {
		commandtest.ChangeReport(&f.Survey, node, func(r *query.Report) {
			r.Version, r.Sizes = "15.16", map[string]int{
				"max_connections": 100, "max_worker_processes": 8, "max_wal_senders": 10,
			}
		})
	}
	return f
}

// pendingOn marks settings as pending a restart on a node, with new values for those that decide the order.
func pendingOn(f *Facts, node string, next map[string]int, names ...string) {
	commandtest.ChangeReport(&f.Survey, node, func(r *query.Report) { r.PendingRestart = names })
	publishNextStart(f, node, pg.NextStart{Sizes: next})
}

func publishNextStart(f *Facts, node string, next pg.NextStart) {
	told, _ := f.Next.Get()
	told[node] = next
}

func order(p restartPlan) (nodes []string) {
	for _, i := range p.Instances {
		nodes = append(nodes, i.Node)
	}
	return nodes
}

func TestRestartPlans(t *testing.T) {
	all := []string{"n1", "n2", "n3"}
	const connections, workers = "max_connections", "max_worker_processes"
	each := func(next map[string]int, names ...string) func(*Facts) {
		return func(f *Facts) {
			for _, node := range all {
				pendingOn(f, node, next, names...)
			}
		}
	}
	for name, c := range map[string]struct {
		change  func(*Facts)
		choices restartOptions
		want    []string
		inPlace bool
		refused string // a part of what was found
	}{
		"nothing pending": {func(*Facts) {}, restartOptions{pending: true}, nil, false, ""},
		"all":             {func(*Facts) {}, restartOptions{}, []string{"n3", "n2", "n1"}, false, ""},
		"one that is named": {func(*Facts) {}, restartOptions{nodes: []string{"n3"}},
			[]string{"n3"}, false, ""},
		"an unknown node": {func(*Facts) {}, restartOptions{nodes: []string{"n9"}}, nil, false,
			"no PostgreSQL runs on a node n9"},
		"bigger": {each(map[string]int{connections: 200}, connections),
			restartOptions{pending: true}, []string{"n3", "n2", "n1"}, false, ""},
		"smaller": {each(map[string]int{connections: 50}, connections), restartOptions{pending: true},
			[]string{"n1", "n3", "n2"}, true, ""},
		"one of each": {each(map[string]int{connections: 50, workers: 16}, connections, workers),
			restartOptions{pending: true}, nil, false, "one needs the primary restarted first"},
		"a value that nobody tells": {each(nil, connections), restartOptions{pending: true}, nil, false,
			"the new value of max_connections is not known"},
		"any other setting": {each(nil, "shared_buffers"), restartOptions{pending: true},
			[]string{"n3", "n2", "n1"}, false, ""},
		"no WAL senders": {each(map[string]int{"max_wal_senders": 0}, "max_wal_senders"),
			restartOptions{pending: true}, nil, false, "max_wal_senders would be 0"},
		"smaller on a standby alone": {func(f *Facts) {
			pendingOn(f, "n3", map[string]int{connections: 50}, connections)
		}, restartOptions{pending: true}, nil, false,
			"max_connections would be 50, less than the 100 of the primary"},
		"smaller where the primary has it already": {func(f *Facts) {
			commandtest.ChangeReport(&f.Survey, "n1", func(r *query.Report) {
				r.Sizes = map[string]int{connections: 50, workers: 8}
			})
			pendingOn(f, "n3", map[string]int{connections: 50}, connections)
		}, restartOptions{pending: true}, []string{"n3"}, false, ""},
		"bigger on the next primary alone": {func(f *Facts) {
			pendingOn(f, "n2", map[string]int{connections: 200}, connections)
			pendingOn(f, "n1", nil, "shared_buffers")
		}, restartOptions{pending: true}, nil, false, "less than the 200 of a standby that may be the next primary"},
		"a newer program": {func(f *Facts) {
			publishNextStart(f, "n3", pg.NextStart{Version: "15.17"})
		}, restartOptions{pending: true}, []string{"n3"}, false, ""},
		"the same program, installed again": {func(f *Facts) {
			publishNextStart(f, "n3", pg.NextStart{Version: "15.16"})
		}, restartOptions{pending: true}, nil, false, ""},
		"maintenance mode": {func(f *Facts) {
			f.CIB.Properties["maintenance-mode"] = "true"
		}, restartOptions{}, nil, false, "maintenance"},
	} {
		f := restartable(t)
		c.change(&f)
		p := planRestart(f, c.choices)
		require.Equal(t, c.refused != "", p.Refused, "%s: %v", name, p.Checks)
		if c.refused != "" {
			require.True(t, slices.ContainsFunc(p.Checks, func(one diagnosis.Finding) bool {
				return one.Level == diagnosis.LevelError && one.Expected != "" && one.ToDo != "" &&
					strings.Contains(one.Found, c.refused)
			}), "%s: %v", name, p.Checks)
			continue
		}
		require.Equal(t, c.want, order(p), name)
		require.Equal(t, len(c.want) == 0, p.Done, name)
		if len(c.want) > 0 {
			require.Equal(t, c.inPlace, p.Instances[0].InPlace, name)
			require.Equal(t, slices.Contains(c.want, "n1") && !c.inPlace, p.Target != "", "%s: a switchover", name)
		}
	}
}

// The plan as it is shown before the prompt.
func TestRestartPlanText(t *testing.T) {
	for name, sync := range map[string]string{"three": "ANY 1 (n1, n2, n3)", "needed": "ANY 2 (n1, n2, n3)"} {
		f := restartable(t)
		for _, node := range []string{"n1", "n2", "n3"} {
			pendingOn(&f, node, map[string]int{"max_connections": 200}, "max_connections")
		}
		publishNextStart(&f, "n3", pg.NextStart{Version: "15.17", Sizes: map[string]int{"max_connections": 200}})
		commandtest.ChangeReport(&f.Survey, "n1", func(r *query.Report) {
			r.SynchronousStandbyNames = sync
			for n := range r.Standbys {
				r.Standbys[n].SyncState = "quorum"
			}
		})
		v := View{restartPlan: planRestart(f, restartOptions{pending: true}), Resource: "pgsqld-clone"}
		require.Equal(t, name == "needed", v.Instances[0].WritesWait)
		commandtest.Golden(t, "restart/"+name+".txt", v.PlanText(console.Style{Columns: console.LeastColumns}))
	}
}

func TestAnUpgradeThatNotAllAgentsHavePublishedIsNoticed(t *testing.T) {
	for name, c := range map[string]struct {
		installed string
		published []string
		differ    bool
	}{
		"no upgrade":                {"15.16", nil, false},
		"no agent has published it": {"15.17", nil, true},
		"one agent has not":         {"15.17", []string{"n1", "n2"}, true},
		"asked without binaries":    {"", []string{"n1", "n2"}, true},
		"all have":                  {"15.17", []string{"n1", "n2", "n3"}, false},
	} {
		f := restartable(t)
		if c.installed != "" {
			f.Installed = maybe.Answered(c.installed)
		}
		for _, node := range c.published {
			publishNextStart(&f, node, pg.NextStart{Version: "15.17"})
		}
		require.Equal(t, c.differ, f.ProgramsDiffer(), name)
	}
}

func TestTheWaitForTheAgentsIsAnnouncedAndNotRepeated(t *testing.T) {
	var out strings.Builder
	now := time.Now()
	call := commandtest.NewFakeCluster(t).Call
	call.Stdout, call.Output, call.Now = &out, cli.OutputText, func() time.Time { return now }
	r := newRestarter(call, survey.Surveyor{}, restartOptions{})
	synctest.Test(t, func(t *testing.T) {
		require.True(t, r.waitForAgents(t.Context()))
		now = now.Add(newValuesWait)
		require.False(t, r.waitForAgents(t.Context()))
		require.False(t, r.waitForAgents(t.Context()), "after the question")
	})
	require.Equal(t, "waits for the agents to publish what a restart would change, for 15 s at most\n", out.String())
}

func TestANamedNodeIsNotRestartedAfterItsPromotion(t *testing.T) {
	for name, c := range map[string]struct {
		promoted bool // n1, during the wait
		options  restartOptions
		refused  bool
	}{
		"it was promoted":           {true, restartOptions{nodes: []string{"n3", "n1"}}, true},
		"it was the primary before": {false, restartOptions{nodes: []string{"n1"}}, false},
		"another node was promoted": {true, restartOptions{nodes: []string{"n3"}}, false},
		"it needs no restart":       {true, restartOptions{nodes: []string{"n3", "n1"}, pending: true}, false},
		"all nodes are restarted":   {true, restartOptions{}, false},
	} {
		f := restartable(t)
		pendingOn(&f, "n3", nil, "shared_buffers")
		var first procedure.FirstPrimary
		if !c.promoted {
			first.Note(f.Survey)
		}
		plan := planRestart(f, c.options)
		plan.refuseAfterFailover(first, c.options)
		require.Equal(t, c.refused, plan.Refused, name)
	}
}

// The closing text, and the command that does the rest.
func TestRestartEnding(t *testing.T) {
	for name, c := range map[string]struct {
		outcome procedure.Outcome
		pending bool
		goOn    string
	}{"done": {procedure.OutcomeDone, true, ""}, "stopped": {procedure.OutcomeStopped, false, "pgsqlms restart n2 n1"},
		"stopped-pending": {procedure.OutcomeStopped, true, "pgsqlms restart --pending"}} {
		v := View{Resource: "pgsqld-clone", Primary: "n1", Seconds: 12.3, options: restartOptions{pending: c.pending}}
		for _, node := range []string{"n3", "n2", "n1"} {
			v.Instances = append(v.Instances, instanceRestart{
				Node: node, Restarted: node == "n3" || c.outcome == procedure.OutcomeDone,
			})
		}
		if c.outcome == procedure.OutcomeStopped {
			v.Reason, v.ToDo = "n2 did not come back: pgsqld_start_0 failed: a reason",
				"repair that; "+diagnosis.Cleanup("pgsqld", "n2")
		}
		w := commandtest.NewFakeCluster(t)
		_, err := procedure.End(w.Call, &v, c.outcome)
		require.NoError(t, err)
		require.Equal(t, c.goOn, v.GoOn, name)
		commandtest.Golden(t, "restart/"+name+".txt", w.Out.String())
	}
}

// A node that was promoted since the last survey is not stopped.
func TestRestartStopsNoPrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for node, stops := range map[string]bool{"n1": false, "n2": true} {
			w := commandtest.NewFakeCluster(t)
			r := newRestarter(w.Call, survey.NewSurveyor(w.Call.Environ, "pgsqld"), restartOptions{})
			found := commandtest.Situation(t, "healthy")
			found.State.DC = ""                                            // whose clock is not asked for
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second) // nothing is stopped here
			err := r.halt(ctx, found, node)
			cancel()
			require.Error(t, err)
			require.Equal(t, stops, strings.Contains(w.Calls(), "cibadmin --modify"), "%s: %v", node, err)
		}
	})
}

// The pools are checked before the first standby is restarted, and in a dry run.
func TestRestartChecksPools(t *testing.T) {
	w := commandtest.NewFakeCluster(t)
	for node, checked := range map[string]bool{"n1": true, "n3": false} {
		o := restartOptions{DryRun: true, nodes: []string{node}}
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		o.pools.Flags(flags, "")
		require.NoError(t, flags.Set("pool", "host="+t.TempDir()+" user=admin")) // nobody listens there
		require.NoError(t, o.pools.Read(nil))
		_, p, err := newRestarter(w.Call, survey.NewSurveyor(w.Call.Environ, "pgsqld"), o).surveyAndPlan(t.Context())
		require.NoError(t, err)
		require.Equal(t, checked, slices.ContainsFunc(p.Checks, func(f diagnosis.Finding) bool {
			return f.Check == "pool" && f.Level == diagnosis.LevelError
		}), node)

		f := restartable(t)
		p = planRestart(f, o)
		p.withPools(t.Context(), o.pools, f.Survey)
		require.Equal(t, checked, p.Refused, node)
	}
}

// The agent is not asked for a restart in place before the pools hold their clients.
func TestRestartInPlacePausesFirst(t *testing.T) {
	w := commandtest.NewFakeCluster(t)
	w.Tool("attrd_updater", "exit 1")
	pools, err := poolpause.Parse([]string{"host=" + t.TempDir() + " user=admin"}, nil) // nobody listens there
	require.NoError(t, err)
	r := newRestarter(w.Call, survey.NewSurveyor(w.Call.Environ, "pgsqld"), restartOptions{})
	r.v.pools = pools
	found := commandtest.Situation(t, "healthy")
	found.Instance.Instance = nil // no checkpoint is made
	require.ErrorContains(t, r.pauseAndRestart(t.Context(), found, &instanceRestart{Node: "n1"}),
		"n1 was not restarted: PgBouncer at")
	require.NoFileExists(t, filepath.Join(w.Dir, "calls"), "no tool of Pacemaker was run")
}

func TestRestartPlanSaysThatThePrimaryMayGoOnAlone(t *testing.T) {
	f := restartable(t)
	f.Resource.Params["sync"] = "prefer"
	commandtest.ChangeReport(&f.Survey, "n1", func(r *query.Report) {
		r.SynchronousStandbyNames, r.Standbys = "ANY 1 (n2)", r.Standbys[:1]
		r.Standbys[0].SyncState = "quorum"
	})
	require.Contains(t, strings.Join(planRestart(f, restartOptions{}).Steps, "\n"), "there is no failover until")
}

// The restarts decide which standby has the best score, so a restart warns of each.
func TestWhatTheNextPrimaryWouldLack(t *testing.T) {
	for n, standby := range []string{"n2", "n3"} {
		f := restartable(t)
		values := []settings.Setting{{Value: "8MB"}, {Value: "8MB"}, {Value: "8MB"}}
		values[n+1].Value = "4MB"
		commandtest.WithSetting(&f.Survey, "work_mem", values...)
		want := "another work_mem: n1 has 8MB, " + standby + " has 4MB"
		move, restart := switchover.NewPlan(f.Survey, standby), planRestart(f, restartOptions{})
		assert.Contains(t, fmt.Sprint(commandtest.NotOK(move.Checks)), want)
		assert.Contains(t, fmt.Sprint(commandtest.NotOK(restart.Checks)), want)
		assert.False(t, move.Refused || restart.Refused)
	}
}

func TestMain(m *testing.M) {
	// The commands run their own executable to pause the pools.
	if len(os.Args) > 1 && os.Args[1] == poolpause.ProcessName {
		c := cli.NewCall(cli.Process{
			Args: os.Args[1:], Environ: os.Environ(), Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr,
		})
		os.Exit(int(c.RunAction(context.Background(), poolpause.ProcessName, poolpause.Command().Setup(nil))))
	}
	os.Exit(m.Run())
}
