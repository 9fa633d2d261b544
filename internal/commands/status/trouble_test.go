package status

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
)

// texts formats remarks, each with its node and advice.
func texts(remarks []cli.Remark) (all []string) {
	for _, r := range remarks {
		all = append(all, r.Node+": "+r.Text+" ("+r.ToDo+")")
	}
	return all
}

// A role without pg_monitor makes the replication state unknown, not a problem.
func TestStatusWithoutPgMonitor(t *testing.T) {
	f := commandtest.Situation(t, "healthy")
	for _, node := range []string{"n1", "n3"} {
		other := f.Others[node]
		other.Report.UnprivilegedRole, other.Report.Receiver, other.Report.Standbys = "replicator", nil, nil
		f.Others[node] = other
	}
	v := Of(f)
	require.Empty(t, v.Problems)
	unknown := strings.Join(texts(v.Unknown), "\n")
	for _, node := range []string{"n1", "n3"} {
		require.Contains(t, unknown,
			node+": which standbys stream from it, and where it streams from: it was asked as replicator")
	}
	require.Contains(t, unknown, `-c "grant pg_monitor to replicator", as postgres, on n1`)
	states := map[string]diagnosis.State{}
	for _, n := range v.Nodes {
		states[n.Name] = n.State
	}
	require.Equal(t, map[string]diagnosis.State{"n1": diagnosis.StateRunning, "n2": diagnosis.StateStreaming,
		"n3": diagnosis.StateUnknown}, states)
}

// status covers colocated resources and fence devices.
func TestStatusOfWhatIsBesideTheInstances(t *testing.T) {
	vip := func(change func(*crm.Instance)) func(*survey.Survey) {
		return func(f *survey.Survey) { commandtest.EachInstance(f, "pgsql-vip", change) }
	}
	for name, c := range map[string]struct {
		change func(*survey.Survey)
		want   string // a problem; empty for none
		notice string
	}{
		"well": {func(*survey.Survey) {}, "", ""},
		"stopped": {vip(func(i *crm.Instance) {
			i.Role, i.Node = crm.RoleStopped, ""
		}), "n1: pgsql-vip runs nowhere, and is to run here, with the primary (crm_resource --why -r pgsql-vip)", ""},
		"starts": {vip(func(i *crm.Instance) {
			i.Role, i.Node, i.Pending = crm.RoleStopped, "", "Starting"
		}), "", "pgsql-vip: Starting"},
		"elsewhere": {vip(func(i *crm.Instance) { i.Node = "n3" }), "pgsql-vip runs on n3, and is to run here", ""},
		"elsewhere, and may": {func(f *survey.Survey) {
			vip(func(i *crm.Instance) { i.Node = "n3" })(f)
			f.CIB.Colocations = slices.Clone(f.CIB.Colocations)
			f.CIB.Colocations[0].Score = 10
		}, "", "would better be here"},
		"failed":    {vip(func(i *crm.Instance) { i.Failed = true }), "pgsql-vip has failed", ""},
		"unmanaged": {vip(func(i *crm.Instance) { i.Managed = false }), "", "pgsql-vip is unmanaged"},
		"nobody fences": {func(f *survey.Survey) {
			for n := range f.State.Instances {
				if i := &f.State.Instances[n]; strings.HasPrefix(i.Agent, "stonith:") {
					i.Role = crm.RoleStopped
				}
			}
		}, "no fence device runs", ""},
		"move of what follows": {func(f *survey.Survey) {
			f.CIB.Locations = []crm.Location{{ID: "cli-prefer-pgsql-vip", Resource: "pgsql-vip", Node: "n2",
				Score: crm.Infinity}}
		}, "", "n2: constraint cli-prefer-pgsql-vip of pgsql-vip, which runs with the primary, wants it on n2 " +
			"(INFINITY) (crm_resource --clear -r pgsql-vip --node n2)"},
		"ban of what follows": {func(f *survey.Survey) {
			f.CIB.Locations = []crm.Location{{ID: "mine", Resource: "pgsql-vip", Node: "n2", Score: -crm.Infinity}}
		}, "", "keeps it from n2"},
		"guard": {func(f *survey.Survey) { f.Resource.Params["sync_guard"] = "false" }, "", "sync_guard=false"},
	} {
		f := commandtest.Situation(t, "healthy")
		c.change(&f)
		v := Of(f)
		problems, notices := texts(v.Problems), texts(v.Notices)
		if c.want == "" {
			require.Empty(t, problems, name)
		} else {
			require.Len(t, problems, 1, name)
			require.Contains(t, problems[0], c.want, name)
		}
		if c.notice != "" {
			require.Contains(t, strings.Join(notices, "\n"), c.notice, name)
		}
	}
}

// The primary's connection to a node that is gone lives on until wal_sender_timeout: that node
// does not stream, and no commit is acknowledged by it.
func TestStatusOfANodeThatIsGone(t *testing.T) {
	gone := func(f *survey.Survey, how func(*crm.Node)) {
		for n := range f.State.Nodes {
			if f.State.Nodes[n].Name == "n3" {
				how(&f.State.Nodes[n])
			}
		}
		f.Others["n3"] = commandtest.NoAnswer(commandtest.ErrSlow)
		primary := f.Others["n1"]
		primary.Report.SynchronousStandbyNames = "ANY 2 (n1, n2, n3)"
		f.Others["n1"] = primary
	}
	state := func(v View) diagnosis.State { return v.Nodes[2].State }
	for want, how := range map[diagnosis.State]func(*crm.Node){
		diagnosis.StateUnclean: func(n *crm.Node) { n.Online, n.Unclean = false, true },
		diagnosis.StateOffline: func(n *crm.Node) { n.Online = false },
	} {
		f := commandtest.Situation(t, "healthy")
		gone(&f, how)
		v := Of(f)
		require.Equal(t, want, state(v))
		problems := strings.Join(texts(v.Problems), "\n")
		require.Contains(t, problems, "n3: the node is ")
		require.Contains(t, problems, "commits hang: they wait for 2 of n2, n3, and 1 of these are connected; the "+
			"connections of n3 are dead, and end after wal_sender_timeout")
	}
	for name, left := range map[string]func(*survey.Survey){
		"all":          func(f *survey.Survey) { f.CIB.Properties["maintenance-mode"] = "true" },
		"the node":     func(f *survey.Survey) { gone(f, func(n *crm.Node) { n.Maintenance = true }) },
		"the resource": func(f *survey.Survey) { f.Resource.Meta["is-managed"] = "false" },
	} {
		f := commandtest.Situation(t, "healthy")
		gone(&f, func(n *crm.Node) { n.Online = false })
		left(&f)
		v := Of(f)
		require.Equal(t, diagnosis.StateStreaming, state(v),
			"PostgreSQL runs on without Pacemaker, which leaves alone %s", name)
		require.NotContains(t, strings.Join(texts(v.Problems), "\n"), "commits hang", name)
	}
	f := commandtest.Situation(t, "healthy")
	answers := f.Others["n3"]
	gone(&f, func(n *crm.Node) { n.Unclean = true })
	f.Others["n3"] = answers
	require.Equal(t, diagnosis.StateStreaming, state(Of(f)), "it says so itself")
	f = commandtest.Situation(t, "healthy")
	gone(&f, func(n *crm.Node) { n.Online = false })
	primary := f.Others["n1"]
	primary.Report.Standbys[1].ApplicationName = "N3"
	require.Contains(t, strings.Join(texts(Of(f).Problems), "\n"), "the connections of N3 are dead",
		"PostgreSQL takes no notice of case there")

	f = commandtest.Situation(t, "healthy")
	for n := range f.State.Nodes {
		if f.State.Nodes[n].Name == "n1" { // its instance answers, by whatever way
			f.State.Nodes[n].Unclean = true
		}
	}
	require.Contains(t, strings.Join(texts(Of(f).Problems), "\n"), "n1: the node is lost and not fenced yet")
}

// A standby of a standby does not count, and is not a candidate.
func TestStatusOfAStandbyOfAStandby(t *testing.T) {
	text, err := os.ReadFile(commandtest.CapturePath("healthy.cib.xml"))
	require.NoError(t, err)
	f := commandtest.Situation(t, "healthy")
	f.CIB, err = crm.ParseCIB(strings.Replace(string(text), `name="master-pgsqld" value="990"`,
		`name="master-pgsqld" value="-1000"`, 1))
	require.NoError(t, err)
	notices := strings.Join(texts(Of(f).Notices), "\n")
	require.Contains(t, notices, "the next monitor checks again", "it streams from the primary")
	f.Others["n1"] = commandtest.PrimaryAt(commandtest.At(2, 0x1742228), commandtest.StreamingAt("n2", 0x1742228))
	f.Local.Report.Standbys = []query.StandbyReport{commandtest.StreamingAt("n3", 0x1742228)}
	require.Contains(t, strings.Join(texts(Of(f).Problems), "\n"),
		"n3: promotion score -1000: it streams from n2, and n1 is the primary")
	// nobody has a row of it: its receiver says an address
	f.Local.Report.Standbys, f.Others["n1"] = nil, commandtest.NoAnswer(commandtest.ErrPgHba)
	require.NotContains(t, strings.Join(texts(Of(f).Problems), "\n"), "is the primary: no commit waits")
}

// If the resource was stopped on purpose, that is given as the reason, rather than that no instance runs.
func TestStatusOfWhatWasToldToStop(t *testing.T) {
	for name, change := range map[string]func(*survey.Survey){
		"its target-role is Stopped": func(f *survey.Survey) { f.Resource.Meta["target-role"] = "Stopped" },
		"stop-all-resources":         func(f *survey.Survey) { f.CIB.Properties["stop-all-resources"] = "true" },
	} {
		f := commandtest.Situation(t, "healthy")
		f.Local, f.Others = commandtest.NoAnswer(commandtest.ErrConnRefused), map[string]survey.Answer{
			"n1": commandtest.NoAnswer(commandtest.ErrConnRefused),
			"n3": commandtest.NoAnswer(commandtest.ErrConnRefused),
		}
		f.State.Instances = slices.DeleteFunc(f.State.Instances, func(i crm.Instance) bool {
			return i.Resource == "pgsqld" || i.Resource == "pgsql-vip"
		})
		change(&f)
		found := strings.Join(texts(Of(f).Problems), "\n")
		require.Contains(t, found, name)
		require.Contains(t, found, "no node is promoted")
		require.NotContains(t, found, "PostgreSQL does not run there")
	}
}

// A terminal of 80 columns is wide enough, and one of few rows shows the table.
func TestStatusOnASmallTerminal(t *testing.T) {
	for name, f := range commandtest.Situations(t) {
		text := Of(f).Text(
			cli.Process{Terminal: true, Columns: console.NarrowColumns, Environ: []string{"NO_COLOR=1"}}.Style())
		table := strings.Join(strings.Split(text, "\n\n")[:2], "\n")
		for line := range strings.Lines(table) {
			require.LessOrEqual(t, len([]rune(strings.TrimRight(line, "\n"))), console.NarrowColumns,
				"%s: %s", name, line)
		}
	}
	s := console.Style{Moves: true}
	text := "1\n2\n3\n4\n"
	require.Equal(t, "\x1b[H\x1b[J"+text, s.Redraw(text, 5, "pgsqlms status"))
	require.Equal(t, "\x1b[H\x1b[J1\n2\n... 2 lines more: pgsqlms status", s.Redraw(text, 4, "pgsqlms status"))
	require.Equal(t, text, console.Style{}.Redraw(text, 3, "pgsqlms status"), "a terminal that knows no way to its top")
	require.False(t, cli.Process{Terminal: true, Environ: []string{"TERM=dumb"}}.Style().Moves)
}

// After a cleanup Pacemaker knows no instance on the node until it has probed it. That is not a manual promotion.
func TestStatusAfterACleanup(t *testing.T) {
	text, err := os.ReadFile(commandtest.CapturePath("healthy.cib.xml"))
	require.NoError(t, err)
	f := commandtest.Situation(t, "healthy")
	commandtest.EachInstance(&f, "pgsqld", func(i *crm.Instance) {
		if i.Node == "n1" {
			i.Role, i.Node = crm.RoleStopped, ""
		}
	})
	require.Contains(t, strings.Join(texts(Of(f).Problems), "\n"),
		"n1: PostgreSQL is a primary there, and Pacemaker has not promoted it")
	before, after, _ := strings.Cut(string(text), `<node_state id="1" uname="n1"`)
	history := regexp.MustCompile(`(?s)<lrm_resource id="pgsqld".*?</lrm_resource>`)
	end := strings.Index(after, "</node_state>")
	f.CIB, err = crm.ParseCIB(before + `<node_state id="1" uname="n1"` + history.ReplaceAllString(after[:end], "") +
		after[end:])
	require.NoError(t, err)
	v := Of(f)
	require.NotContains(t, strings.Join(texts(v.Problems), "\n"), "Pacemaker has not promoted it")
	require.Contains(t, strings.Join(texts(v.Notices), "\n"), "n1: Pacemaker probes the instance again")
}

// A hung WAL receiver still reports streaming after the primary has dropped it. It is not taken to follow another
// server.
func TestStatusOfAReceiverThatHangs(t *testing.T) {
	of := func(silent time.Duration) diagnosis.Node {
		f := commandtest.Situation(t, "healthy")
		f.Others["n1"] = commandtest.PrimaryAt(commandtest.At(2, 0x1742228),
			commandtest.StreamingAt("n2", 0x1742228))
		f.Others["n3"].Report.Receiver.Silent = &silent
		v := Of(f)
		if silent > 30*time.Second {
			require.Contains(t, strings.Join(texts(v.Problems), "\n"),
				"its WAL receiver got nothing from 10.77.0.100 for 1 m 10 s")
		}
		return v.Nodes[2]
	}
	require.Equal(t, diagnosis.StateNotStreaming, of(70*time.Second).State)
}

// After a failover a standby may still show its connection to the lost primary.
func TestStatusTakesNoOwnAddressForAnOutsideServer(t *testing.T) {
	for host, want := range map[string]diagnosis.State{
		"10.77.0.100": diagnosis.StateNotStreaming, "N1": diagnosis.StateNotStreaming,
		"198.51.100.10": diagnosis.StateFollowsAnother,
	} {
		f := commandtest.Situation(t, "healthy")
		f.Others["n1"] = commandtest.PrimaryAt(commandtest.At(2, 0x1742228),
			commandtest.StreamingAt("n2", 0x1742228))
		f.Others["n3"].Report.Receiver.Host = host
		v := Of(f)
		require.Equal(t, want, v.Nodes[2].State, host)
		require.Len(t, v.Problems, 1, host)
		require.Contains(t, v.Problems[0].Text, host)
		require.Equal(t, want == diagnosis.StateFollowsAnother, strings.Contains(v.Problems[0].Text, "outside"), host)
		require.Contains(t, v.Text(console.Style{Columns: 120}), " "+string(want)+" ", "the state is not cut")
	}
}

// Pacemaker starts an instance on a remote node, too, unless it is kept off.
func TestStatusOfARemoteNode(t *testing.T) {
	f := commandtest.Situation(t, "healthy")
	f.State.Nodes = append(slices.Clone(f.State.Nodes), crm.Node{Name: "far", Online: true, Remote: true})
	require.Contains(t, strings.Join(texts(Of(f).Notices), "\n"),
		"far: a remote node, and nothing keeps pgsqld from it")
	require.Len(t, f.OpenRemotes(), 1)
	f.State.Instances = append(slices.Clone(f.State.Instances), crm.Instance{
		Resource: "pgsqld", Clone: "pgsqld-clone", Node: "far", Role: crm.RoleUnpromoted, Managed: true,
	})
	require.Equal(t, "far", Of(f).Nodes[3].Name)
	f.State.Bans = []crm.Ban{{ID: "off", Resource: "pgsqld-clone", Node: "far", Score: -crm.Infinity}}
	require.Empty(t, f.OpenRemotes())
}

func TestTheFirstLineNamesTheDirectoryOfATablespace(t *testing.T) {
	f := commandtest.Situation(t, "healthy")
	f.Readiness.Published = maybe.Answered(map[string]nodereport.SelfTest{
		"n3": {Failure: nodereport.Failure{Text: "no directory", Tablespace: "/srv/space"}},
	})
	firstLine := func() string {
		line, _, _ := strings.Cut(Of(f).Text(console.Style{Columns: 100}), "\n")
		return line
	}
	require.NotContains(t, firstLine(), "/srv/space", "that standby runs again")

	f.Others["n3"] = commandtest.NoAnswer(commandtest.ErrConnRefused)
	commandtest.ChangeReport(&f, "n1", func(r *query.Report) { r.Standbys = nil })
	commandtest.Change(f.State, "n3", func(i *crm.Instance, _ *crm.Node) { i.Role = crm.RoleStopped })
	f.State.Failures = []crm.Failure{{Node: "n3", Operation: f.Resource.Name + "_start_0", Task: "start", Reason: "no directory"}}
	require.Regexp(t, `problems? \(the tablespace directory /srv/space is needed on n3\)$`, firstLine())
}
