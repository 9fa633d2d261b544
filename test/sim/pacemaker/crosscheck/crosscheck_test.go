//go:build lab

package crosscheck

import (
	"bytes"
	"cmp"
	"context"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/test/lab"
	"pgsqlms/test/sim"
	"pgsqlms/test/sim/pacemaker"
	"pgsqlms/test/sim/pacemaker/scheduler"
	"pgsqlms/test/sim/pacemaker/scripted"
)

var (
	samples   = flag.Int("samples", 500, "how many transitions are compared")
	firstSeed = flag.Uint64("seed", 1, "the first run that they are taken from")
	keep      = flag.String("keep", "", "a directory in which the CIBs and graphs are kept")
)

func TestMain(m *testing.M) {
	lab.Hook()
	os.Exit(m.Run())
}

// sampler collects inputs that differ in the kind of transition or in the cluster's state.
type sampler struct {
	inputs []scheduler.Input
	kinds  map[string]bool
}

func (s *sampler) offer(in scheduler.Input) {
	var parts []string
	for _, a := range scheduler.Schedule(in).Actions {
		parts = append(parts, fmt.Sprint(a.Task, a.Resource, a.Interval))
	}
	for _, n := range scheduler.Status(&in) {
		c := n.Resources[scheduler.Database]
		parts = append(parts, fmt.Sprint(n.Online, n.Unclean, n.Pending, c.Role, c.Failed, c.Pending))
	}
	slices.Sort(parts)
	kind := fmt.Sprint(slices.Compact(parts), in.Quorum, in.Maintenance)
	if !s.kinds[kind] && len(s.inputs) < *samples {
		s.kinds[kind], s.inputs = true, append(s.inputs, in)
	}
}

// sample takes up to half of the inputs from runs of the real agent. The others are from runs of the scripted one,
// which are quicker, and fail in more ways.
func sample(t *testing.T) []scheduler.Input {
	s := &sampler{kinds: map[string]bool{}}
	pacemaker.OnSchedule = s.offer
	defer func() { pacemaker.OnSchedule = nil }()
	for seed := *firstSeed; len(s.inputs) < *samples/2 && seed <= *firstSeed+uint64(*samples/50); seed++ {
		sim.Play(t, sim.NewPlan(seed), sim.Brief)
	}
	t.Logf("%d samples are from runs of the real agent", len(s.inputs))
	for seed := *firstSeed; len(s.inputs) < *samples && seed < *firstSeed+uint64(*samples); seed++ {
		synctest.Test(t, func(*testing.T) {
			c := scripted.NewRandom(seed)
			defer c.World.Close()
			c.PlayFaults(15)
		})
	}
	require.Len(t, s.inputs, *samples, "the runs have too few kinds of transition")
	return s.inputs
}

// runTools has Pacemaker read each N.cib in the directory. It leaves the transition in N.graph, and crm_mon's output in
// N.state.
func runTools(t *testing.T, dir string) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute+time.Duration(*samples)*time.Second)
	defer cancel()
	var out bytes.Buffer
	code, err := lab.RunInTree(ctx, lab.Sandbox{
		Binds: []lab.Bind{{Host: dir, Inside: "/samples", Write: true}}, Dir: "/samples", Stdout: &out, Stderr: &out,
		// the CIBs name no schema, and loading all takes most of a tool's time
		Env: []string{"PCMK_schema_directory=/nonexistent"},
	}, "/bin/sh", "-ec", `
		for cib in *.cib; do crm_simulate --quiet --run --xml-file "$cib" --save-graph "${cib%.cib}.graph"; done &
		for cib in *.cib; do CIB_file=$cib crm_mon --output-as=xml >"${cib%.cib}.state"; done
		wait $!`)
	require.NoError(t, err)
	require.Zero(t, code, out.String())
}

func TestTheModelAgreesWithPacemaker(t *testing.T) {
	inputs, dir := sample(t), cmp.Or(*keep, t.TempDir())
	path := func(i int, kind string) string { return filepath.Join(dir, fmt.Sprintf("%d.%s", i, kind)) }
	for i, in := range inputs {
		require.NoError(t, os.WriteFile(path(i, "cib"), []byte(cibOf(in)), 0o644))
	}
	runTools(t, dir)
	actions, differing := 0, 0
	for i, in := range inputs {
		graphText, err := os.ReadFile(path(i, "graph"))
		require.NoError(t, err)
		graph, err := parseGraph(graphText)
		require.NoError(t, err)
		stateText, err := os.ReadFile(path(i, "state"))
		require.NoError(t, err)
		state, err := crm.ParseState(string(stateText))
		require.NoError(t, err)

		model := config
		model.Options = in.Options
		found := slices.Concat(compareGraphs(factsOf(scheduler.Schedule(in)), factsOf(graph)),
			compare(stateFacts(model.StateOf(in)), stateFacts(state)))
		if actions += len(factsOf(graph).actions); len(found) > 0 {
			differing++
			t.Errorf("sample %d:\n%s%s", i, describe(in), strings.Join(found, "\n"))
		}
	}
	t.Logf("%d transitions with %d actions were compared, and %d differ", len(inputs), actions, differing)
	require.Greater(t, actions, len(inputs))
}

func compareGraphs(model, actual facts) []string {
	if found := compare(model.actions, actual.actions); len(found) > 0 {
		return found
	}
	if found := compare(model.lists, actual.lists); len(found) > 0 {
		return found
	}
	return compare(model.orders, actual.orders)
}

func compare(model, actual []string) (found []string) {
	for _, line := range model {
		if !slices.Contains(actual, line) {
			found = append(found, "only the model: "+line)
		}
	}
	for _, line := range actual {
		if !slices.Contains(model, line) {
			found = append(found, "only Pacemaker: "+line)
		}
	}
	return found
}

// stateFacts returns what the agent reads of crm_mon's output, line by line.
func stateFacts(s crm.State) []string {
	lines := []string{fmt.Sprintf("DC %s, quorum %t, fencing %t, maintenance %t", s.DC, s.Quorum, s.Fencing,
		s.Maintenance)}
	for _, n := range s.Nodes {
		lines = append(lines, fmt.Sprintf("%+v", n))
		if _, runs := s.On(config.Resource, n.Name); runs && n.Online {
			lines = append(lines,
				fmt.Sprintf("%d failures left on %s", s.FailuresLeft(config.Resource, n.Name), n.Name))
		}
	}
	for _, i := range s.Instances {
		if i.Node != "" || i.UnderWay() {
			lines = append(lines, fmt.Sprintf("%+v", i))
		}
	}
	for _, f := range s.Failures {
		lines = append(lines, fmt.Sprintf("failure of %s on %s: %d", f.Operation, f.Node, f.Code))
	}
	for _, b := range s.Bans {
		lines = append(lines, fmt.Sprintf("%+v", b))
	}
	return lines
}

func describe(in scheduler.Input) string {
	var b strings.Builder
	fmt.Fprintf(&b, "DC %s, quorum %t (%s), maintenance %t, virtual IP %t\n", in.DC, in.Quorum, in.NoQuorumPolicy,
		in.Maintenance, in.VirtualIP)
	for _, l := range in.Locations {
		if l.InEffect(in.Now) {
			fmt.Fprintf(&b, "%s: %d on %s, promoted only: %t\n", l.ID, l.Score, l.Node, l.Promoted)
		}
	}
	for _, n := range scheduler.Status(&in) {
		b.WriteString(n.Name)
		flags := map[string]bool{
			"offline": !n.Online, "unclean": n.Unclean, "pending": n.Pending, "standby": n.Standby,
			"shutdown": n.Shutdown, "target": n.Target,
			fmt.Sprint("score=", n.Score): n.HasScore, fmt.Sprint("failures=", n.FailCount): n.FailCount > 0,
		}
		maps.DeleteFunc(flags, func(_ string, set bool) bool { return !set })
		fmt.Fprint(&b, " ", slices.Sorted(maps.Keys(flags)))
		for _, h := range n.History {
			for _, op := range h.Operations() {
				result := map[bool]string{true: "pending", false: fmt.Sprint(int(op.Code))}[op.Pending]
				fmt.Fprintf(&b, " %s/%.0f=%s", op.Task, op.Interval.Seconds(), result)
			}
			b.WriteString(";")
		}
		b.WriteString("\n")
	}
	return b.String()
}
