package switchover

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/text/console"
)

// The plan of each situation: whether a switchover is allowed, and what prevents it.
func TestSwitchoverPlanOfEachSituation(t *testing.T) {
	possible := []string{"healthy", "lagging", "demoted"}
	for name, f := range commandtest.Situations(t) {
		p := NewPlan(f, "")
		v := View{Plan: p, Resource: f.Resource.Clone}
		commandtest.Golden(t, "switchover/"+name+".txt", v.PlanText(console.Style{Columns: console.LeastColumns}))
		for _, one := range p.Checks {
			require.True(t, one.Level != diagnosis.LevelError || one.ToDo != "" && one.Expected != "",
				"%s: %v says what was expected, and what to do", name, one)
		}
		require.Equal(t, !slices.Contains(possible, name), p.Refused, name)
	}
}

// Each fault of the target's or the primary's instance refuses a switchover, with its advice.
func TestSwitchoverInstances(t *testing.T) {
	for check, node := range map[string]string{"target": "n2", "primary": "n1"} {
		cleanup, manage := "crm_resource --cleanup -r pgsqld --node "+node,
			"crm_resource --resource pgsqld-clone --meta --delete-parameter is-managed"
		for name, c := range map[string]struct {
			change func(*crm.Instance, *crm.Node)
			todo   string // empty where it is not refused
		}{
			"managed":   {func(*crm.Instance, *crm.Node) {}, ""},
			"unmanaged": {func(i *crm.Instance, _ *crm.Node) { i.Managed = false }, manage},
			"blocked":   {func(i *crm.Instance, _ *crm.Node) { i.Managed, i.Blocked = false, true }, cleanup},
			"failed":    {func(i *crm.Instance, _ *crm.Node) { i.Failed = true }, cleanup},
			"maintenance": {func(i *crm.Instance, n *crm.Node) {
				i.Managed, n.Maintenance = false, true
			}, "pcs node unmaintenance " + node},
			"standby": {func(_ *crm.Instance, n *crm.Node) { n.Standby = true }, "pcs node unstandby " + node},
			"leaving": {func(_ *crm.Instance, n *crm.Node) { n.Shutdown = true },
				"pgsqlms status, once it is back"},
			"lost": {func(_ *crm.Instance, n *crm.Node) { n.Unclean = true },
				"wait for the fencing: pcs stonith history show " + node},
		} {
			f := commandtest.Situation(t, "healthy")
			commandtest.Change(f.State, node, c.change)
			p := NewPlan(f, "n2")
			require.Equal(t, c.todo != "", p.Refused, "%s: %s", check, name)
			if c.todo == "" {
				continue
			}
			todos := map[string]bool{}
			for _, one := range p.Checks {
				if one.Check == check && one.Level == diagnosis.LevelError {
					todos[one.ToDo] = true
				}
			}
			require.Contains(t, todos, c.todo, "%s: %s", check, name)
		}
	}
	f := commandtest.Situation(t, "healthy")
	commandtest.Change(f.State, "n2", func(i *crm.Instance, _ *crm.Node) { *i = crm.Instance{} })
	require.True(t, NewPlan(f, "n2").Refused, "none runs there")
}

func TestSwitchoverTargets(t *testing.T) {
	f := commandtest.Situation(t, "healthy")
	p := NewPlan(f, "")
	require.Equal(t, []string{"n1", "n2"}, []string{p.From, p.Target}, "the best score")
	require.Equal(t, "crm_resource --move --resource pgsqld-clone --promoted --node n2 --lifetime PT1080S", p.Command)
	require.Equal(t, []string{"pgsql-vip"}, p.Followers)
	require.Equal(t, (120+30+4*60+40)*time.Second, p.Bound)
	require.True(t, NewPlan(f, "n1").Done)
	require.True(t, NewPlan(f, "n9").Refused)
	commandtest.Change(f.State, "n1", func(_ *crm.Instance, n *crm.Node) { n.Unclean = true })
	lost := NewPlan(f, "n1")
	require.Equal(t, [2]bool{true, false}, [2]bool{lost.Refused, lost.Done},
		"it is the primary by Pacemaker's word, and lost")
	f = commandtest.Situation(t, "healthy")
	f.State.Failures = []crm.Failure{{Operation: "x_monitor_0", Task: "monitor", Node: "n3"}}
	require.True(t, NewPlan(f, "n1").Done, "nothing of that takes the role away")
	f = commandtest.Situation(t, "healthy")
	f.State.Version = "2.0.3-4b1f869f0f"
	require.Contains(t, NewPlan(f, "n3").Command, "--master --node n3")

	lagging := commandtest.Situation(t, "lagging")
	require.True(t, NewPlan(lagging, "n3").Refused)

	broken := map[string]func(*survey.Survey){
		"quorum":        func(f *survey.Survey) { f.State.Quorum = false },
		"fence devices": func(f *survey.Survey) { f.State.Instances[0].Role = crm.RoleStopped },
		"fencing":       func(f *survey.Survey) { f.CIB.Properties["stonith-enabled"] = "false" },
		"maintenance":   func(f *survey.Survey) { f.CIB.Properties["maintenance-mode"] = "true" },
		"failed actions": func(f *survey.Survey) {
			f.State.Failures = []crm.Failure{{Operation: "x_monitor_0", Task: "monitor", Node: "n3"}}
		},
		"constraints": func(f *survey.Survey) {
			f.CIB.Locations = []crm.Location{{ID: "mine", Resource: "pgsqld-clone", Node: "n2", Score: -crm.Infinity}}
		},
		"transition": func(f *survey.Survey) { f.State.Instances[0].Pending = "Starting" },
	}
	for check, breaks := range broken {
		f := commandtest.Situation(t, "healthy")
		breaks(&f)
		p := NewPlan(f, "n2")
		require.True(t, p.Refused, check)
		for _, finding := range p.Checks {
			require.False(t, finding.Level == diagnosis.LevelError && finding.Check != check, "%s: %v", check, finding)
		}
	}
	f = commandtest.Situation(t, "healthy")
	f.CIB.Locations = []crm.Location{{ID: "mine", Resource: "pgsql-vip", Node: "n2", Score: -crm.Infinity}}
	require.True(t, NewPlan(f, "n2").Refused, "the address would run nowhere")
	require.False(t, NewPlan(f, "n3").Refused)
	commandtest.EachInstance(&f, "pgsql-vip", func(i *crm.Instance) { i.Role, i.Node = crm.RoleStopped, "" })
	require.False(t, NewPlan(f, "n2").Refused, "it is stopped on purpose")
	f = commandtest.Situation(t, "healthy")
	f.CIB.Colocations = append(slices.Clone(f.CIB.Colocations), crm.Colocation{
		ID: "again", Resource: "pgsql-vip", With: "pgsqld-clone", WithRole: crm.RolePromoted, Score: crm.Infinity,
	})
	f.CIB.Locations = []crm.Location{{ID: "ip", Resource: "pgsql-vip", Node: "n1", Score: 1}}
	require.Zero(t, NewPlan(f, "n2").Checks.Count(diagnosis.LevelWarning), "two colocations of one address count once")
	f = commandtest.Situation(t, "healthy")
	f.CIB.Colocations = append(slices.Clone(f.CIB.Colocations), crm.Colocation{
		ID: "site", Resource: "vip-b", With: "pgsqld-clone", WithRole: crm.RolePromoted, Score: crm.Infinity,
	})
	f.CIB.Locations = []crm.Location{
		{ID: "a", Resource: "pgsql-vip", Node: "n2", Score: -crm.Infinity},
		{ID: "b", Resource: "vip-b", Node: "n1", Score: -crm.Infinity},
	}
	require.False(t, NewPlan(f, "n2").Refused, "the other site's address comes up there")
	f.CIB.Locations = append(f.CIB.Locations, crm.Location{
		ID: "c", Resource: "vip-b", Node: "n2", Score: -crm.Infinity,
	})
	require.True(t, NewPlan(f, "n2").Refused)
	f = commandtest.Situation(t, "healthy")
	f.CIB.Locations = []crm.Location{{ID: "cli-prefer-pgsqld-clone", Resource: "pgsqld-clone", Node: "n3",
		Score: crm.Infinity}}
	require.True(t, NewPlan(f, "n2").Refused, "a move of somebody else's would be replaced")
	f.CIB.Locations[0].Rule, f.CIB.Locations[0].Until = true, time.Unix(1000, 0)
	f.State.Asked = time.Unix(999, 0)
	require.True(t, NewPlan(f, "n2").Refused, "its lifetime has not ended")
	f.State.Asked = time.Unix(1000, 0)
	require.False(t, NewPlan(f, "n2").Refused, "it is over, and a new move takes its place")
}

// The constraint outlasts the command on any clock within the margin, and on that of a DC that is further ahead.
func TestSwitchoverLifetime(t *testing.T) {
	const all, bound = 20*time.Second + time.Minute + 30*time.Second, time.Minute
	for ahead, want := range map[time.Duration]time.Duration{
		0: all + 10*time.Minute, -time.Hour: all + 10*time.Minute, time.Minute: all + 10*time.Minute,
		time.Hour: all + 10*time.Minute + time.Hour,
	} {
		require.Equal(t, want, moveLifetime(bound, ahead), ahead)
	}
}

// A preference for another node would take the role back once the switchover's constraint is removed.
func TestSwitchoverAgainstAPreference(t *testing.T) {
	prefer := func(id, node string, score int, role crm.Role) crm.Location {
		return crm.Location{ID: id, Resource: "pgsqld-clone", Node: node, Score: score, Role: role}
	}
	for name, c := range map[string]struct {
		locations []crm.Location
		want      diagnosis.Level // of the constraints that are named
		named     []string
	}{
		"none": {nil, diagnosis.LevelOK, []string{"none in the way"}},
		"as much as the lead": {[]crm.Location{prefer("home", "n1", 1, crm.RolePromoted)}, diagnosis.LevelOK,
			[]string{"none in the way"}},
		"more than the lead": {[]crm.Location{prefer("home", "n1", 2, crm.RolePromoted)},
			diagnosis.LevelWarning, []string{"home"}},
		"of any role": {[]crm.Location{prefer("home", "n1", 2, "")}, diagnosis.LevelWarning,
			[]string{"home"}},
		"of a third node": {[]crm.Location{prefer("home", "n3", 50, crm.RolePromoted)},
			diagnosis.LevelWarning, []string{"home"}},
		"of the target": {[]crm.Location{prefer("home", "n2", 50, crm.RolePromoted)}, diagnosis.LevelOK,
			[]string{"none in the way"}},
		"made up for by the target's": {[]crm.Location{prefer("home", "n1", 50, crm.RolePromoted),
			prefer("there", "n2", 49, "")}, diagnosis.LevelOK, []string{"none in the way"}},
		"two that are too much": {[]crm.Location{prefer("a", "n1", 1, crm.RolePromoted),
			prefer("b", "n1", 1, "")}, diagnosis.LevelWarning, []string{"a", "b"}},
		"against the target": {[]crm.Location{prefer("not", "n2", -2, crm.RolePromoted)},
			diagnosis.LevelWarning, []string{"not"}},
		"a little against the target": {[]crm.Location{prefer("not", "n2", -1, crm.RolePromoted)}, diagnosis.LevelOK,
			[]string{"none in the way"}},
		"for ever": {[]crm.Location{prefer("home", "n1", crm.Infinity, crm.RolePromoted)},
			diagnosis.LevelError, []string{"home"}},
		"of what moves along": {[]crm.Location{{ID: "ip", Resource: "pgsql-vip", Node: "n1", Score: 50}},
			diagnosis.LevelWarning, []string{"ip"}},
		"its old move": {[]crm.Location{{ID: "cli-prefer-pgsql-vip", Resource: "pgsql-vip", Node: "n1",
			Score: crm.Infinity}}, diagnosis.LevelError, []string{"cli-prefer-pgsql-vip"}},
		"of another resource": {[]crm.Location{{ID: "other", Resource: "other", Node: "n1", Score: 50}},
			diagnosis.LevelOK, []string{"none in the way"}},
		"of nobody that is told": {[]crm.Location{{ID: "r", Resource: "pgsqld-clone", Rule: true, Score: 100}},
			diagnosis.LevelOK, []string{"none in the way"}},
	} {
		f := commandtest.Situation(t, "healthy")
		f.CIB.Locations = c.locations
		p := NewPlan(f, "n2")
		require.Equal(t, c.want == diagnosis.LevelError, p.Refused, name)
		var named []string
		for _, one := range p.Checks {
			if one.Check == "constraints" {
				require.Equal(t, c.want, one.Level, name)
				require.Equal(t, c.want == diagnosis.LevelOK, one.ToDo == "", name)
				id, _, _ := strings.Cut(one.Found, " ")
				if c.want == diagnosis.LevelOK {
					id = one.Found
				}
				named = append(named, id)
			}
		}
		require.Equal(t, c.named, named, name)
	}
}

// If the nodes allow each other only replication connections, only the primary's node knows the lag of its standbys.
func TestSwitchoverWithoutSQL(t *testing.T) {
	f := commandtest.Situation(t, "healthy")
	for node := range f.Others {
		f.Others[node] = commandtest.NoAnswer(commandtest.ErrPgHba)
	}
	f.ByAddress = commandtest.NoAnswer(commandtest.ErrPgHba)
	for _, target := range []string{"", "n2", "n3"} {
		p := NewPlan(f, target)
		require.True(t, p.Refused)
		n := 0
		for _, one := range p.Checks {
			if one.Level == diagnosis.LevelError {
				require.Contains(t, one.ToDo, "run the command on n1, the primary's node", one)
				n++
			}
		}
		require.NotZero(t, n)
	}
}

// Fencing that causes no problem does not prevent a switchover.
func TestSwitchoverFencing(t *testing.T) {
	failed := crm.Fencing{Target: "n3", Status: "failed", Completed: time.Unix(100, 0)}
	noDevice := func(f *survey.Survey) { f.State.Instances[0].Role = crm.RoleStopped }
	offline := func(f *survey.Survey) {
		for n := range f.State.Nodes {
			if f.State.Nodes[n].Name == "n3" {
				f.State.Nodes[n].Online = false
			}
		}
	}
	for name, c := range map[string]struct {
		change func(*survey.Survey)
		todo   string // of the error; empty for none
	}{
		"failed, and the node is back": {func(f *survey.Survey) { f.State.Fencings = []crm.Fencing{failed} }, ""},
		"failed, and then worked": {func(f *survey.Survey) {
			offline(f)
			f.State.Fencings = []crm.Fencing{failed, {Target: "n3", Status: "success", Completed: time.Unix(200, 0)}}
		}, ""},
		"failed": {func(f *survey.Survey) {
			offline(f)
			f.State.Fencings = []crm.Fencing{failed}
		}, "pcs stonith history cleanup n3"},
		"under way": {func(f *survey.Survey) {
			f.State.Fencings = []crm.Fencing{{Target: "n3", Status: "pending"}}
		}, "pcs stonith history show n3"},
		"watchdogs": {func(f *survey.Survey) {
			noDevice(f)
			f.CIB.Properties["stonith-watchdog-timeout"], f.CIB.Properties["have-watchdog"] = "10s", "true"
		}, ""},
		"watchdogs, time by Pacemaker": {func(f *survey.Survey) {
			noDevice(f)
			f.CIB.Properties["stonith-watchdog-timeout"], f.CIB.Properties["have-watchdog"] = "-1", "true"
		}, ""},
		"watchdogs that nobody waits for": {func(f *survey.Survey) {
			noDevice(f)
			f.CIB.Properties["stonith-watchdog-timeout"], f.CIB.Properties["have-watchdog"] = "0", "true"
		}, "docs/fencing.md"},
		"no watchdog": {func(f *survey.Survey) {
			noDevice(f)
			f.CIB.Properties["stonith-watchdog-timeout"], f.CIB.Properties["have-watchdog"] = "10s", "false"
		}, "docs/fencing.md (/usr/share/doc/pgsqlms)"},
	} {
		f := commandtest.Situation(t, "healthy")
		c.change(&f)
		p := NewPlan(f, "n2")
		require.Equal(t, c.todo != "", p.Refused, name)
		for _, one := range p.Checks {
			if one.Level == diagnosis.LevelError {
				require.Contains(t, one.ToDo, c.todo, name)
			}
		}
	}
}
