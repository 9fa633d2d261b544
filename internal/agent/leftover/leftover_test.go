package leftover_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/background"
	"pgsqlms/metadata"
)

// world is the cluster of the nodes a, b and c, in which b is the primary.
type world struct {
	system.Host
	t          *testing.T
	now, saved time.Time
	agent      *agenttest.Agent
	cluster    *agenttest.FakeCluster
	started    []background.Name
}

func (w *world) Start(_ context.Context, name background.Name, _ []string) error {
	w.started = append(w.started, name)
	return nil
}

func (w *world) Now() time.Time               { return w.now }
func (w *world) CIBSaved() (time.Time, error) { return w.saved, nil }

func newWorld(t *testing.T) *world {
	w := &world{Host: agenttest.LocalHost, t: t, now: time.Now(), saved: time.Now()}
	w.agent, w.cluster = agenttest.New(nil)
	w.agent.Host, w.agent.Conf.Repair = w, metadata.RepairRewind
	w.agent.Program, w.cluster.Attributes["a version-pgsqld"] = "2.0", "2.0"
	w.agent.UseRunDir(t.TempDir())
	w.cluster.ClusterState = crm.State{
		DC: "b", Quorum: true, Nodes: []crm.Node{
			{Name: "a", Online: true}, {Name: "b", Online: true}, {Name: "c", Online: true},
		},
	}
	w.cluster.ClusterState.Instances = []crm.Instance{{Resource: "pgsqld", Node: "b", Role: crm.RolePromoted}}
	w.cluster.Configuration = crm.CIB{
		Quorum: true, Resources: []crm.Resource{{Name: "pgsqld", Clone: "db"}},
		Properties: map[string]string{crm.PropertyName("pgsqld"): "serial=2 timeline=2 node=b from=1@0/1000000"},
	}
	return w
}

// monitors runs the primary's monitor once a second, and calls each before it.
func (w *world) monitors(lasting time.Duration, each ...func()) {
	for end := w.now.Add(lasting); w.now.Before(end); w.now = w.now.Add(time.Second) {
		for _, f := range each {
			f()
		}
		w.agent.Leftovers.MonitorPrimary(w.t.Context(), false)
	}
}

// move has a switchover to c run on a.
func (w *world) move() crm.CommandNote {
	until := w.now.Add(10 * time.Minute).Truncate(time.Second)
	note := crm.CommandNote{ID: crm.MoveID("db"), Node: "a", On: "c", Until: until}
	w.cluster.Attributes["a "+note.Name()], w.cluster.Configuration.Properties[note.Name()] = note.String(),
		note.String()
	w.cluster.Attributes["c "+crm.TargetAttribute("pgsqld")] = "true"
	w.cluster.Configuration.Locations = []crm.Location{{ID: note.ID, Node: "c", Until: until.Add(-time.Minute)}}
	return note
}

func TestACommandsConstraintEndsWithItsNode(t *testing.T) {
	lose := func(w *world) { w.cluster.ClusterState.Nodes[0].Online = false }
	for name, c := range map[string]struct {
		change            func(*world, crm.CommandNote)
		constraint, noted bool
	}{
		"it runs":    {func(*world, crm.CommandNote) {}, true, true},
		"it is lost": {func(w *world, _ crm.CommandNote) { lose(w) }, false, false},
		"it rebooted": {func(w *world, n crm.CommandNote) {
			delete(w.cluster.Attributes, "a "+n.Name())
		}, false, false},
		"it rebooted, and the constraint has expired": {
			func(w *world, n crm.CommandNote) {
				delete(w.cluster.Attributes, "a "+n.Name())
				w.now = n.Until.Add(time.Minute)
			}, false, false,
		},
		"no quorum": {func(w *world, _ crm.CommandNote) {
			lose(w)
			w.cluster.Configuration.Quorum = false
		}, true, true},
		"a person's move to another node": {
			func(w *world, _ crm.CommandNote) { lose(w); w.cluster.Configuration.Locations[0].Node = "b" }, true, false,
		},
		"a person's move without an end": {
			func(w *world, _ crm.CommandNote) {
				lose(w)
				w.cluster.Configuration.Locations[0].Until = time.Time{}
			}, true, false,
		},
	} {
		w := newWorld(t)
		note := w.move()
		w.monitors(10 * time.Second)
		c.change(w, note)
		w.monitors(11 * time.Second)
		assert.Equal(t, c.constraint, len(w.cluster.Configuration.Locations) == 1, name)
		assert.Equal(t, c.noted, len(w.cluster.Configuration.CommandNotes()) == 1, name)
		assert.Equal(t, c.noted, w.cluster.Attributes["c "+crm.TargetAttribute("pgsqld")] != "", name)
	}
}

func TestPoolsAreResumedWhenTheNodeThatPausedThemIsLost(t *testing.T) {
	for resource, resumed := range map[string][]background.Name{"pgsqld": {background.ResumePools}, "other": nil} {
		w := newWorld(t)
		note := crm.CommandNote{ID: crm.PauseID(resource), Node: "a"}
		w.cluster.Attributes["a "+note.Name()] = note.String()
		w.cluster.Configuration.Properties[note.Name()] = note.String()
		w.monitors(time.Minute)
		require.Empty(t, w.started, "the command still runs")
		w.cluster.ClusterState.Nodes[0].Online = false
		w.monitors(11 * time.Second)
		assert.Equal(t, resumed, w.started, resource)
		assert.Equal(t, resumed == nil, len(w.cluster.Configuration.CommandNotes()) == 1, resource)
	}
}

func TestTheNoteOfAKilledCommandGoesAfterItsConstraint(t *testing.T) {
	w := newWorld(t)
	w.move()
	w.cluster.Configuration.Locations = nil
	w.monitors(time.Minute)
	require.NotEmpty(t, w.cluster.Configuration.CommandNotes(), "the command may still be pausing the pools")
	w.monitors(2 * time.Minute)
	require.Empty(t, w.cluster.Configuration.CommandNotes())
}

func TestALateAttributeEndsNoCommand(t *testing.T) {
	w := newWorld(t)
	note := w.move()
	delete(w.cluster.Attributes, "a "+note.Name())
	w.monitors(4 * time.Second)
	w.cluster.Attributes["a "+note.Name()] = note.String()
	w.monitors(time.Minute)
	require.Len(t, w.cluster.Configuration.Locations, 1)
}

func TestABannedNodeWithoutARepairProcessIsProbed(t *testing.T) {
	const attribute = "a repairing-pgsqld"
	set := func(value string) func(*world) { return func(w *world) { w.cluster.Attributes[attribute] = value } }
	banByRejoin := func(w *world) {
		w.cluster.ClusterState.Counts, w.cluster.Configuration.Locations = nil,
			[]crm.Location{{ID: crm.RejoinID("db", "a"), Node: "a"}}
	}
	for name, c := range map[string]struct {
		each   func(*world)
		probes int
	}{
		"too many failures":     {func(*world) {}, 1},
		"a rejoin's constraint": {banByRejoin, 1},
		"failures are left":     {func(w *world) { w.cluster.ClusterState.Counts[0].Left = 1 }, 0},
		"a hard error": {func(w *world) {
			w.cluster.ClusterState.Counts[0].Left = 4
			w.cluster.ClusterState.Failures = []crm.Failure{{Operation: "pgsqld_monitor_1000", Task: "monitor",
				Node: "a", Code: 2}}
		}, 1},
		"the process lives":        {func(w *world) { set(fmt.Sprint(w.now.Unix() / 10))(w) }, 0},
		"it has given up":          {set(crm.RepairEnded(2)), 0},
		"under an earlier primary": {set(crm.RepairEnded(1)), 1},
		"it has given up, and the primary is lost": {func(w *world) {
			set(crm.RepairEnded(2))(w)
			w.cluster.ClusterState.Instances = nil
		}, 1},
		"another version": {func(w *world) {
			w.cluster.Attributes["a version-pgsqld"] = "1.0"
		}, 1},
		"PAF": {func(w *world) {
			delete(w.cluster.Attributes, "a version-pgsqld")
		}, 0},
		"attrd has lost all attributes": {func(w *world) { banByRejoin(w); clear(w.cluster.Attributes) }, 1},
		"it keeps failing back": {func(w *world) {
			w.cluster.Configuration.Properties[crm.PropertyName("pgsqld")] = "serial=9 timeline=6 node=b " +
				"from=5@0/1000000 " +
				"past=6:1:a:b:failed:%:0+,5:1:b:a:switched:%:0+,4:1:a:b:failed:%:0+,3:1:b:a:switched:%:0+,2:1:a:b:failed:%:0+"
		}, 0},
		"repair is off":    {func(w *world) { w.agent.Conf.Repair = metadata.RepairOff }, 0},
		"standby mode":     {func(w *world) { w.cluster.ClusterState.Nodes[0].Standby = true }, 0},
		"maintenance mode": {func(w *world) { w.cluster.ClusterState.Maintenance = true }, 0},
		"a rebuild": {func(w *world) {
			w.cluster.ClusterState.Counts, w.cluster.Configuration.Locations = nil,
				[]crm.Location{{ID: "pgsqlms-rebuild-db-on-a", Node: "a"}}
		}, 1},
		"a person's rejoin": {func(w *world) {
			note := crm.CommandNote{ID: crm.RejoinID("db", "a"), Node: "a", On: "a"}
			w.cluster.Attributes["a "+note.Name()], w.cluster.Configuration.Properties[note.Name()] = note.String(),
				note.String()
			banByRejoin(w)
		}, 0},
	} {
		w := newWorld(t)
		w.cluster.ClusterState.Counts = []crm.FailureMargin{{Resource: "pgsqld", Node: "a"}}
		w.monitors(55*time.Second, func() { c.each(w) })
		assert.Len(t, w.cluster.Probed, c.probes, name)
	}
}

func TestAStandbyStandsInOnlyWhileItDoesNotStream(t *testing.T) {
	for _, streams := range []bool{true, false} {
		w := newWorld(t)
		w.cluster.ClusterState.Counts = []crm.FailureMargin{{Resource: "pgsqld", Node: "a"}}
		for range 60 {
			w.now = w.now.Add(time.Second)
			w.agent.Leftovers.MonitorStandby(t.Context(), streams)
		}
		assert.Equal(t, !streams, len(w.cluster.Probed) == 1)
	}
}

func TestAStandbyThatKeepsFailingIsStartedLessAndLessOften(t *testing.T) {
	w := newWorld(t)
	for range 30 {
		w.cluster.ClusterState.Counts = []crm.FailureMargin{{Resource: "pgsqld", Node: "a"}}
		w.monitors(70 * time.Second)
		w.cluster.ClusterState.Counts = nil
		w.agent.Leftovers.MonitorPrimary(t.Context(), true)
	}
	assert.InDelta(t, 5, len(w.cluster.Probed), 1)

	w.cluster.Probed, w.cluster.ClusterState.Instances = nil, nil
	w.cluster.ClusterState.Counts = []crm.FailureMargin{{Resource: "pgsqld", Node: "a"}}
	w.monitors(45 * time.Second)
	assert.NotEmpty(t, w.cluster.Probed, "without a primary")
}

func TestPacemakerIsToldToForgetARemovedNodeUntilItHas(t *testing.T) {
	w := newWorld(t)
	w.cluster.Removed = []string{"d"}
	w.monitors(10 * time.Second)
	assert.Equal(t, []string{"d", "d"}, w.cluster.Forgotten)

	w.cluster.Removed = nil
	w.monitors(10 * time.Second)
	w.cluster.Removed = []string{"e"}
	w.monitors(time.Minute)
	assert.NotContains(t, w.cluster.Forgotten, "e", "no look is due")
	w.saved = w.now
	w.monitors(5 * time.Second)
	assert.Contains(t, w.cluster.Forgotten, "e")
}

func TestNoNodeIsForgottenBeforeItsFencingOrWithoutAQuorum(t *testing.T) {
	for name, spoil := range map[string]func(*crm.State){
		"unfenced":  func(s *crm.State) { s.Nodes = append(s.Nodes, crm.Node{Name: "d", Unclean: true}) },
		"no quorum": func(s *crm.State) { s.Quorum = false },
	} {
		w := newWorld(t)
		w.cluster.Removed = []string{"d"}
		spoil(&w.cluster.ClusterState)
		w.monitors(time.Minute)
		assert.Empty(t, w.cluster.Forgotten, name)
	}
}
