package operator

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/console"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/probe"
	"pgsqlms/internal/survey"
)

// restartable returns the facts of a healthy cluster, seen on n2, with the settings that decide the order. n1 is the
// primary.
func restartable(t *testing.T) survey.RestartFacts {
	t.Helper()
	f := survey.RestartFacts{Survey: situation(t, "healthy"), Version: "v1", Versions: probe.Answered(map[string]string{"n1": "v1", "n2": "v1", "n3": "v1"})}
	f.Next = probe.Answered(map[string]pg.NextStart{})
	for _, node := range []string{"n1", "n2", "n3"} {
		changeReport(&f.Survey, node, func(r *pg.Report) {
			r.Version, r.Sizes = "15.6", map[string]int{"max_connections": 100, "max_worker_processes": 8, "max_wal_senders": 10}
		})
	}
	return f
}

func changeReport(f *survey.Survey, node string, how func(*pg.Report)) {
	if node == f.Node {
		how(&f.Local.Report)
		return
	}
	a := f.Others[node]
	how(&a.Report)
	f.Others[node] = a
}

// pendingOn marks settings as pending a restart on a node, with new values for those that decide the order.
func pendingOn(f *survey.RestartFacts, node string, next map[string]int, names ...string) {
	changeReport(&f.Survey, node, func(r *pg.Report) { r.PendingRestart = names })
	publishNextStart(f, node, pg.NextStart{Sizes: next})
}

func publishNextStart(f *survey.RestartFacts, node string, next pg.NextStart) {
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
	each := func(next map[string]int, names ...string) func(*survey.RestartFacts) {
		return func(f *survey.RestartFacts) {
			for _, node := range all {
				pendingOn(f, node, next, names...)
			}
		}
	}
	for name, c := range map[string]struct {
		change  func(*survey.RestartFacts)
		choices restartOptions
		want    []string
		inPlace bool
		refused string // a part of what was found
	}{
		"nothing pending":           {func(*survey.RestartFacts) {}, restartOptions{pending: true}, nil, false, ""},
		"all":                       {func(*survey.RestartFacts) {}, restartOptions{}, []string{"n3", "n2", "n1"}, false, ""},
		"one that is named":         {func(*survey.RestartFacts) {}, restartOptions{nodes: []string{"n3"}}, []string{"n3"}, false, ""},
		"an unknown node":           {func(*survey.RestartFacts) {}, restartOptions{nodes: []string{"n9"}}, nil, false, "no PostgreSQL runs on a node n9"},
		"bigger":                    {each(map[string]int{connections: 200}, connections), restartOptions{pending: true}, []string{"n3", "n2", "n1"}, false, ""},
		"smaller":                   {each(map[string]int{connections: 50}, connections), restartOptions{pending: true}, []string{"n1", "n3", "n2"}, true, ""},
		"one of each":               {each(map[string]int{connections: 50, workers: 16}, connections, workers), restartOptions{pending: true}, nil, false, "one needs the primary restarted first"},
		"a value that nobody tells": {each(nil, connections), restartOptions{pending: true}, nil, false, "the new value of max_connections is not known"},
		"any other setting":         {each(nil, "shared_buffers"), restartOptions{pending: true}, []string{"n3", "n2", "n1"}, false, ""},
		"no WAL senders":            {each(map[string]int{"max_wal_senders": 0}, "max_wal_senders"), restartOptions{pending: true}, nil, false, "max_wal_senders would be 0"},
		"smaller on a standby alone": {func(f *survey.RestartFacts) { pendingOn(f, "n3", map[string]int{connections: 50}, connections) }, restartOptions{pending: true}, nil, false,
			"max_connections would be 50, less than the 100 of the primary"},
		"smaller where the primary has it already": {func(f *survey.RestartFacts) {
			changeReport(&f.Survey, "n1", func(r *pg.Report) { r.Sizes = map[string]int{connections: 50, workers: 8} })
			pendingOn(f, "n3", map[string]int{connections: 50}, connections)
		}, restartOptions{pending: true}, []string{"n3"}, false, ""},
		"bigger on the next primary alone": {func(f *survey.RestartFacts) {
			pendingOn(f, "n2", map[string]int{connections: 200}, connections)
			pendingOn(f, "n1", nil, "shared_buffers")
		}, restartOptions{pending: true}, nil, false, "less than the 200 of a standby that may be the next primary"},
		"a newer program":                   {func(f *survey.RestartFacts) { publishNextStart(f, "n3", pg.NextStart{Version: "15.7"}) }, restartOptions{pending: true}, []string{"n3"}, false, ""},
		"the same program, installed again": {func(f *survey.RestartFacts) { publishNextStart(f, "n3", pg.NextStart{Version: "15.6"}) }, restartOptions{pending: true}, nil, false, ""},
		"maintenance mode":                  {func(f *survey.RestartFacts) { f.CIB.Properties["maintenance-mode"] = "true" }, restartOptions{}, nil, false, "maintenance"},
	} {
		f := restartable(t)
		c.change(&f)
		p := planRestart(f, c.choices)
		require.Equal(t, c.refused != "", p.Refused, "%s: %v", name, p.Checks)
		if c.refused != "" {
			require.True(t, slices.ContainsFunc(p.Checks, func(one diagnosis.Finding) bool {
				return one.Level == diagnosis.LevelError && one.Expected != "" && one.ToDo != "" && strings.Contains(one.Found, c.refused)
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
		publishNextStart(&f, "n3", pg.NextStart{Version: "15.7", Sizes: map[string]int{"max_connections": 200}})
		changeReport(&f.Survey, "n1", func(r *pg.Report) {
			r.SynchronousStandbyNames = sync
			for n := range r.Standbys {
				r.Standbys[n].SyncState = "quorum"
			}
		})
		v := restartView{restartPlan: planRestart(f, restartOptions{pending: true}), Resource: "pgsqld-clone"}
		require.Equal(t, name == "needed", v.Instances[0].WritesWait)
		golden(t, "restart/"+name+".txt", v.planText(console.Style{Columns: console.LeastColumns}))
	}
}

// The closing text, and the command that does the rest.
func TestRestartEnding(t *testing.T) {
	for name, c := range map[string]struct {
		outcome outcome
		pending bool
		goOn    string
	}{"done": {outcomeDone, true, ""}, "stopped": {outcomeStopped, false, "pgsqlms restart n2 n1"}, "stopped-pending": {outcomeStopped, true, "pgsqlms restart --pending"}} {
		v := restartView{Resource: "pgsqld-clone", Primary: "n1", Seconds: 12.3, options: restartOptions{pending: c.pending}}
		for _, node := range []string{"n3", "n2", "n1"} {
			v.Instances = append(v.Instances, instanceRestart{Node: node, Restarted: node == "n3" || c.outcome == outcomeDone})
		}
		if c.outcome == outcomeStopped {
			v.Reason, v.ToDo = "n2 did not come back: pgsqld_start_0 failed: a reason", "repair that; "+diagnosis.Cleanup("pgsqld", "n2")
		}
		w := newFakeCluster(t)
		_, err := v.end(w.call, c.outcome)
		require.NoError(t, err)
		require.Equal(t, c.goOn, v.GoOn, name)
		golden(t, "restart/"+name+".txt", w.out.String())
	}
}

// A node that was promoted since the last survey is not stopped.
func TestRestartStopsNoPrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for node, stops := range map[string]bool{"n1": false, "n2": true} {
			w := newFakeCluster(t)
			r := newRestarter(w.call, survey.NewSurveyor(w.call.Environ, "pgsqld"), restartOptions{})
			found := situation(t, "healthy")
			found.State.DC = ""                                            // whose clock is not asked for
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second) // nothing is stopped here
			err := r.halt(ctx, found, node)
			cancel()
			require.Error(t, err)
			require.Equal(t, stops, strings.Contains(w.calls(), "cibadmin --modify"), "%s: %v", node, err)
		}
	})
}

// The pools are checked before the first standby is restarted, and in a dry run.
func TestRestartChecksPools(t *testing.T) {
	w := newFakeCluster(t)
	cib, err := os.ReadFile(filepath.Join(w.dir, "now.cib"))
	require.NoError(t, err)
	w.write("now.cib", strings.NewReplacer("/var/run/postgresql", w.dir, "/var/lib/postgresql", w.dir, "/usr/lib/postgresql", w.dir).Replace(string(cib))) // not this machine's server
	for node, checked := range map[string]bool{"n1": true, "n3": false} {
		pools, err := openPools([]string{"host=" + t.TempDir() + " user=admin"}, nil) // nobody listens there
		require.NoError(t, err)
		o := restartOptions{consent: consent{dryRun: true}, nodes: []string{node}, pools: pools}
		_, p, err := newRestarter(w.call, survey.NewSurveyor(w.call.Environ, "pgsqld"), o).surveyAndPlan(t.Context())
		require.NoError(t, err)
		require.Equal(t, checked, slices.ContainsFunc(p.Checks, func(f diagnosis.Finding) bool { return f.Check == "pool" && f.Level == diagnosis.LevelError }), node)

		f := restartable(t)
		p = planRestart(f, o)
		p.withPools(t.Context(), pools, f.CIB)
		require.Equal(t, checked, p.Refused, node)
	}
}

// The agent is not asked for a restart in place before the pools hold their clients.
func TestRestartInPlacePausesFirst(t *testing.T) {
	w := newFakeCluster(t)
	w.tool("attrd_updater", "exit 1")
	pools, err := openPools([]string{"host=" + t.TempDir() + " user=admin"}, nil) // nobody listens there
	require.NoError(t, err)
	r := newRestarter(w.call, survey.NewSurveyor(w.call.Environ, "pgsqld"), restartOptions{pools: pools})
	found := situation(t, "healthy")
	found.Instance.Instance = nil // no checkpoint is made
	require.ErrorContains(t, r.pauseAndRestart(t.Context(), found, &instanceRestart{Node: "n1"}), "n1 was not restarted: PgBouncer at")
	require.NoFileExists(t, filepath.Join(w.dir, "calls"), "no tool of Pacemaker was run")
}

// Pacemaker shows the primary all through a restart in place, which must not let the clients go on.
func TestPoolsWaitForRestartInPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newPoolKeeper(newFakeCluster(t).call, poolTask{Resource: "pgsqld", Target: "n1", InPlace: true}, nil)
		left, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		k.awaitPrimary(left)
		require.Error(t, left.Err())
		require.Less(t, time.Since(k.began), pausedAtMost)
	})
}

func TestRestartPlanSaysThatThePrimaryMayGoOnAlone(t *testing.T) {
	f := restartable(t)
	f.Resource.Params["sync"] = "prefer"
	changeReport(&f.Survey, "n1", func(r *pg.Report) {
		r.SynchronousStandbyNames, r.Standbys = "ANY 1 (n2)", r.Standbys[:1]
		r.Standbys[0].SyncState = "quorum"
	})
	require.Contains(t, strings.Join(planRestart(f, restartOptions{}).Steps, "\n"), "there is no failover until")
}
