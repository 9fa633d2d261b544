package status

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/readiness"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
)

// The Prometheus and Nagios output of each situation.
func TestStatusForMonitoring(t *testing.T) {
	var lines strings.Builder
	all := commandtest.Situations(t)
	lagging := all["lagging"] // after a failover, commits would wait for its paused standby
	commandtest.ChangeReport(&lagging, "n2", func(r *query.Report) {
		r.SynchronousStandbyNames = lagging.Local.Report.SynchronousStandbyNames
	})
	all["lagging"] = lagging
	for _, name := range []string{
		"healthy", "lagging", "diverged", "primary-down", "maintenance", "no-pacemaker", "nothing",
	} {
		f, found := all[name]
		require.True(t, found, name)
		d := diagnosis.Of(f)
		v := ViewOf(d)
		commandtest.Golden(t, "status/"+name+".prom", PrometheusText(d, v, "1.2.3"))
		c := cli.Call{Stdout: &lines}
		code, said := NagiosVerdict(d, v)
		lines.WriteString(name + ", " + string('0'+rune(code)) + ": ")
		c.NagiosLine(code, said, nagiosPerfData(d, v))
	}
	commandtest.Golden(t, "status/nagios.txt", lines.String())
}

// The format's rules: a metric has its HELP and TYPE before it, and no two of its values have the same labels.
func TestPrometheusFormat(t *testing.T) {
	value := regexp.MustCompile(`^(pgsqlms_[a-z_]+)(\{(?:[a-z]+="(?:[^"\\\n]|\\["\\n])*",?)*\}) -?[0-9.]+$`)
	for name, f := range commandtest.Situations(t) {
		f.Resource.Name = "a\"b\\c\nd"
		d := diagnosis.Of(f)
		seen, metric := map[string]bool{}, ""
		for line := range strings.Lines(PrometheusText(d, ViewOf(d), "1")) {
			line = strings.TrimSuffix(line, "\n")
			if rest, found := strings.CutPrefix(line, "# HELP "); found {
				metric, _, _ = strings.Cut(rest, " ")
				continue
			}
			if line == "# TYPE "+metric+" gauge" {
				continue
			}
			parts := value.FindStringSubmatch(line)
			require.NotNil(t, parts, "%s: %s", name, line)
			require.Equal(t, metric, parts[1], "%s: %s", name, line)
			require.False(t, seen[parts[1]+parts[2]], "%s: %s", name, line)
			seen[parts[1]+parts[2]] = true
		}
	}
}

// A waiting election is reported with the nodes that it waits for.
func TestElectionForPrometheus(t *testing.T) {
	f := commandtest.Captured(t, "guard", "n3")
	record, err := election.ParseRecord(f.CIB.Record(f.Resource.Name))
	require.NoError(t, err)
	vote := election.Vote{
		Node: "n3", Position: commandtest.At(4, 0x1774488), History: record.History, Serial: record.Serial,
	}
	f.Votes = maybe.Answered(map[string]string{"n3": vote.Ballot()})
	d := diagnosis.Of(f)
	text := PrometheusText(d, ViewOf(d), "1")
	for _, line := range []string{
		`pgsqlms_election_waits{resource="pgsqld"} 1`, `pgsqlms_election_awaited{resource="pgsqld",node="n1"} 1`,
		`pgsqlms_election_awaited{resource="pgsqld",node="n2"} 1`, `pgsqlms_writable{resource="pgsqld"} 0`,
	} {
		require.Contains(t, text, line+"\n")
	}
	require.NotContains(t, text, `awaited{resource="pgsqld",node="n3"}`)
}

// A failover needs votes that tell where every acknowledged commit is, and a way to fence.
func TestFailoverReady(t *testing.T) {
	for name, c := range map[string]struct {
		want   bool
		change func(*survey.Survey)
	}{
		"healthy":     {true, func(*survey.Survey) {}},
		"no fencing":  {false, func(f *survey.Survey) { f.CIB.Properties["stonith-enabled"] = "false" }},
		"maintenance": {false, func(f *survey.Survey) { f.CIB.Properties["maintenance-mode"] = "true" }},
		"a paused standby that commits need": {false, func(f *survey.Survey) {
			f.Local.Report.SynchronousStandbyNames = f.Others["n1"].Report.SynchronousStandbyNames
			commandtest.ChangeReport(f, "n3", func(r *query.Report) { r.ReplayPaused = true })
		}},
		"no quorum": {false, func(f *survey.Survey) { f.State.Quorum = false }},
		"one standby is gone, and may hold the last commit alone": {false, func(f *survey.Survey) { withoutN3(f) }},
		"the same, and the guard is off": {true, func(f *survey.Survey) {
			withoutN3(f)
			f.Resource.Params = map[string]string{"sync_guard": "false"}
		}},
	} {
		f := commandtest.Situation(t, "healthy")
		c.change(&f)
		require.Equal(t, c.want, failoverReady(diagnosis.Of(f)), name)
	}
}

// Without a quorum the nodes that are left neither fence nor promote.
func TestFailoverNeedsQuorum(t *testing.T) {
	for name, c := range map[string]struct {
		nodes         int // of which n1 and n2 are online
		total, needed int // Corosync's votes; zero if it does not answer
		policy        string
		want          bool
	}{
		"two of three":                  {3, 2, 2, "stop", false},
		"two of three, Corosync silent": {3, 0, 0, "stop", false},
		"two of three, ignored":         {3, 2, 2, "ignore", true},
		"the third runs Corosync alone": {3, 3, 2, "stop", true},
		"two":                           {2, 2, 2, "stop", false},
		"two, ignored":                  {2, 2, 2, "ignore", true},
		"two_node":                      {2, 2, 1, "stop", true},
		"two and a qdevice":             {2, 3, 2, "stop", true},
		"two, Corosync silent":          {2, 0, 0, "stop", true},
	} {
		f := commandtest.Situation(t, "healthy")
		withoutN3(&f)
		f.Resource.Params, f.CIB.Properties[crm.NoQuorumProperty] = map[string]string{"sync_guard": "false"}, c.policy
		f.State.Nodes = []crm.Node{{Name: "n1", Online: true}, {Name: "n2", Online: true}, {Name: "n3"}}[:c.nodes]
		w := commandtest.NewFakeCluster(t)
		w.Tool("corosync-quorumtool",
			fmt.Sprintf(`printf 'Total votes: %d\nQuorum: %d\nFlags: Quorate\n'`, c.total, c.needed))
		w.Call.UID = func() int { return 0 }
		AskForMetrics(t.Context(), w.Call, survey.NewSurveyor(w.Call.Environ, ""), &f)
		d := diagnosis.Of(f)
		text := PrometheusText(d, ViewOf(d), "v1")
		require.Contains(t, text, fmt.Sprintf(`pgsqlms_failover_ready{resource="pgsqld"} %v`, boolValue(c.want)), name)
		_, said := NagiosVerdict(d, ViewOf(d))
		require.Equal(t, !c.want, strings.Contains(said, "without n1 the other nodes have no quorum"), name)
	}
}

func withoutN3(f *survey.Survey) {
	f.Others = map[string]survey.Answer{
		"n1": commandtest.PrimaryAt(commandtest.At(2, 0x1742228), commandtest.StreamingAt("n2", 0x1742228)),
		"n3": commandtest.NoAnswer(commandtest.ErrConnRefused),
	}
	commandtest.EachInstance(f, "pgsqld", func(i *crm.Instance) {
		if i.Node == "n3" {
			i.Role = crm.RoleStopped
		}
	})
}

// Every metric on the dashboard exists, and the dashboard mentions every metric.
func TestDashboard(t *testing.T) {
	text, err := os.ReadFile(commandtest.FromCommands("../../packaging/pgsqlms-grafana.json"))
	require.NoError(t, err)
	var board struct {
		Title, UID string
		Panels     []struct {
			ID      int
			Title   string
			Targets []struct{ Expr string }
		}
	}
	require.NoError(t, json.Unmarshal(text, &board))
	require.NotEmpty(t, board.Title)
	var known, shown []string
	for _, m := range Metrics() {
		known = append(known, m.Name)
	}
	ids := map[int]bool{}
	for _, p := range board.Panels {
		require.False(t, ids[p.ID], "two panels with id %d", p.ID)
		ids[p.ID] = true
		require.NotEmpty(t, p.Targets, p.Title)
		for _, target := range p.Targets {
			for _, name := range regexp.MustCompile(`pgsqlms_\w+`).FindAllString(target.Expr, -1) {
				require.Contains(t, known, name, p.Title)
				shown = append(shown, name)
			}
		}
	}
	for _, name := range known {
		require.True(t, slices.Contains(shown, name) || strings.Contains(string(text), name),
			"%s is not on the dashboard", name)
	}
}

func TestNagiosAndFailoverReadyLookAhead(t *testing.T) {
	free := func(node string, bytes uint64) func(*survey.Survey) {
		return func(f *survey.Survey) {
			low := readiness.SelfTest{LowSpace: []datadir.Space{{Path: "/srv/tables", Free: bytes, Total: 100 << 30}}}
			f.Readiness.Published = maybe.Answered(map[string]nodereport.SelfTest{node: {SelfTest: low}})
		}
	}
	for name, c := range map[string]struct {
		change func(*survey.Survey)
		code   cli.ExitCode
		says   string
		ready  bool
	}{
		"a paused standby that commits do not need": {func(f *survey.Survey) {
			for _, node := range f.NodeNames() {
				commandtest.ChangeReport(f, node, func(r *query.Report) {
					r.SynchronousStandbyNames, r.ReplayPaused = "", node == "n3"
				})
			}
			f.Resource.Params["sync"] = "prefer"
		}, cli.NagiosWarning, "replay is paused", true},
		"no self-test yet": {func(f *survey.Survey) {
			f.Readiness.Published = maybe.Answered(map[string]nodereport.SelfTest{})
		}, cli.NagiosOK, "n1 is the primary", true},
		"sync_guard off": {func(f *survey.Survey) {
			f.Resource.Params["sync_guard"] = "false"
		}, cli.NagiosWarning, "sync_guard=false", true},
		"a gap in the archive": {func(f *survey.Survey) {
			f.CIB.Properties["pgsqlms.archive-gap-2-pgsqld"] = "000000010000000000000017 00000002000000000000001A"
		}, cli.NagiosWarning, "the archive has a gap", true},
		"unarchived WAL is at risk": {func(f *survey.Survey) {
			primary := f.Others["n1"]
			primary.Report.Backlog = maybe.Answered(query.Backlog{
				Files: 1, Since: time.Second, Fails: true, Oldest: "000000020000000000000017",
			})
			f.Others["n1"] = primary
		}, cli.NagiosWarning, "no standby is known to keep it", true},
		"the archive has failed since before a failover": {func(f *survey.Survey) {
			primary := f.Others["n1"]
			primary.Report.Backlog = maybe.Answered(query.Backlog{
				Files: 1, Since: time.Second, Age: time.Hour, Fails: true,
			})
			f.Others["n1"] = primary
		}, cli.NagiosWarning, "archive_command fails", true},
		"low":                 {free("n3", 10<<30), cli.NagiosWarning, "n3: disk space is low", true},
		"nearly full":         {free("n3", 1<<30), cli.NagiosWarning, "n3: a volume is nearly full", true},
		"full on a standby":   {free("n3", 0), cli.NagiosCritical, "/srv/tables", false},
		"full on the primary": {free("n1", 0), cli.NagiosCritical, "clients cannot write", true},
	} {
		f := commandtest.FullSurvey(t)
		c.change(&f)
		d := diagnosis.Of(f)
		code, said := NagiosVerdict(d, ViewOf(d))
		assert.Equal(t, c.code, code, name)
		assert.Contains(t, said, c.says, name)
		assert.Equal(t, c.ready, failoverReady(d), name)
		assert.NotContains(t, ViewOf(d).Text(console.Style{}), "all is well", name)
	}
}
