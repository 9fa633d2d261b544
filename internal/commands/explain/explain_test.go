package explain

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/status"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
)

// capturedWithJournal returns a survey from the lab, with the journal of the node on which it was made.
func capturedWithJournal(t *testing.T, name, node, journal string) Facts {
	t.Helper()
	f := Facts{Survey: commandtest.Captured(t, name, node), FilesErr: errors.New("pg_wal was not captured")}
	f.Taken = f.State.LastChange.Add(30 * time.Second)
	if journal != "" {
		loadJournal(t, &f, journal)
		f.Taken = f.Journal[len(f.Journal)-1].End().Add(5 * time.Second)
	}
	return f
}

// explanations returns the situations for the golden files of explain.
func explanations(t *testing.T) map[string]Facts {
	t.Helper()
	switchover := capturedWithJournal(t, "switchover", "n2", "switchover-n2")
	failover := capturedWithJournal(t, "failover", "n1", "failover-n1")
	elsewhere := capturedWithJournal(t, "failover", "n3", "failover-n3")
	fencing := capturedWithJournal(t, "fencefail", "n1", "fencefail-n1")
	guard := capturedWithJournal(t, "guard", "n3", "guard-n3")
	guardElsewhere := capturedWithJournal(t, "guard", "n2", "guard-n2")
	// As Pacemaker shows it between the failed promotion and the demotion that follows.
	refused := capturedWithJournal(t, "guard", "n3", "guard-n3")
	for n := range refused.State.Instances {
		if i := &refused.State.Instances[n]; i.Resource == "pgsqld" && i.Node == "n3" {
			i.Role = crm.RolePromoted
		}
	}
	limit := capturedWithJournal(t, "guard", "n3", "guard-n3")
	limit.CIB = commandtest.CIBWith(t, "guard",
		"waits for n1 or n2; for a commit n1 needs 1 of n2, n3, and only n3 votes; the furthest is n3 at 0/1774488 "+
			"on timeline 4",
		"no standby is current: n3 could be promoted, but has a promotion score of -1000 from when there was a "+
			"primary")
	recovered := capturedWithJournal(t, "killpg2", "n1", "killpg-n1")
	banned := capturedWithJournal(t, "roleban", "n1", "")
	diverged := capturedWithJournal(t, "diverged", "n1", "n1-diverged")

	down := Facts{Survey: commandtest.OnDisk(t, "n3"), JournalErr: os.ErrPermission}
	down.Local, down.Control.State = commandtest.NoAnswer(commandtest.ErrConnRefused), datadir.StateShutDownRecovery
	down.Others["n2"] = commandtest.PrimaryAt(commandtest.At(4, 0x175EB40), commandtest.StreamingAt("n1", 0x175EB40))
	down.Others["n1"] = commandtest.StandbyAt(commandtest.At(4, 0x175EB40))

	stopped := capturedWithJournal(t, "healthy", "n1", "")
	stopped.Resource.Meta["target-role"] = "Unpromoted"
	for n := range stopped.State.Instances {
		if stopped.State.Instances[n].Role == crm.RolePromoted {
			stopped.State.Instances[n].Role = crm.RoleUnpromoted
		}
	}
	return map[string]Facts{
		"switchover": switchover, "failover": failover, "failover-elsewhere": elsewhere, "fencing-fails": fencing,
		"guard": guard, "beyond-maxlag": limit, "promotion-failed": refused, "guard-elsewhere": guardElsewhere,
		"recovered": recovered, "role-banned": banned, "diverged": diverged,
		"no-pacemaker": down, "no-quorum": withoutQuorum(t), "target-role": stopped,
	}
}

func withoutQuorum(t *testing.T) Facts {
	f := capturedWithJournal(t, "lost", "n2", "")
	f.State.Quorum = false
	for n := range f.State.Instances {
		f.State.Instances[n].Role = crm.RoleUnpromoted
	}
	return f
}

func TestExplainEachSituation(t *testing.T) {
	for name, f := range explanations(t) {
		t.Run(name, func(t *testing.T) {
			v := ViewOf(f, "", 3)
			v.verbose = true
			text := v.text(console.Style{Columns: console.LeastColumns})
			commandtest.Golden(t, "explain/"+name+".txt", text)
			for line := range strings.Lines(text) {
				require.LessOrEqual(t, utf8.RuneCountInString(strings.TrimRight(line, "\n")), console.MostColumns, line)
			}
			require.NotContains(t, text, "\x1b")
		})
	}
}

func TestExplainAsJSON(t *testing.T) {
	var out bytes.Buffer
	v := ViewOf(explanations(t)["failover"], "", 1)
	require.NoError(t, cli.WriteJSON(&cli.Call{Stdout: &out}, v))
	commandtest.Golden(t, "explain/failover.json", out.String())
	require.True(t, json.Valid(out.Bytes()))
	for _, list := range []string{"because", "nodes", "changes", "spent", "steps", "why_there", "unknown", "notes"} {
		require.NotContains(t, out.String(), `"`+list+`": null`)
	}
}

// History files that came with new data, or while this node was down, have only their arrival time and no node name.
// They are not shown as role changes.
func TestExplainWithHistoryFiles(t *testing.T) {
	f := capturedWithJournal(t, "guard", "n2", "guard-n2")
	f.CIB.Properties[crm.PropertyName("pgsqld")] =
		"serial=7 timeline=6 node=n1 from=5@0/1784488,4@0/1774488,3@0/1742430,2@0/1742318,1@0/1742110 sync=n1:1:n2,n3"
	came := f.Taken.Add(-20 * time.Second).Format(time.DateTime)
	f.FilesErr = nil
	f.Files = historyFiles(t, 6,
		"1\t0/1742110\tx\n2\t0/1742318\tx\n3\t0/1742430\tx\n4\t0/1774488\tx\n5\t0/1784488\tx\n", came, came,
		came, came, came)
	for _, c := range ViewOf(f, "", 9).Changes[1:] {
		require.NotEmpty(t, c.To, "%+v", c)
	}
}

// Before a new primary's first monitor the record knows only of its earlier promotion, whose reason is another.
func TestExplainBeforeThePromotionIsRecorded(t *testing.T) {
	f := capturedWithJournal(t, "failover", "n1", "failover-n1")
	op, _ := f.CIB.Last("pgsqld", "n1", "promote")
	f.Journal = slices.DeleteFunc(f.Journal, func(e journal.Entry) bool {
		return e.Time.After(op.At.Add(-20 * time.Second))
	})
	f.CIB.Properties[crm.PropertyName(
		"pgsqld")] = "serial=4 timeline=3 node=n2 from=2@0/1742318,1@0/1742110 sync=n2:1:n1,n3"
	v := ViewOf(f, "", 0)
	require.Equal(t, "n1", v.Primary)
	require.NotContains(t, v.Verdict, "there was no primary")
}

// A standby that has just died still has its promotion score.
func TestExplainOfADeadStandby(t *testing.T) {
	for name, c := range map[string]struct {
		answer survey.Answer
		could  bool
	}{"alive": {commandtest.StandbyAt(commandtest.At(2, 0x1760000)), true},
		"dead": {commandtest.NoAnswer(commandtest.ErrConnRefused), false}} {
		f := capturedWithJournal(t, "healthy", "n1", "")
		f.Local = commandtest.PrimaryAt(commandtest.At(2, 0x1760000), commandtest.StreamingAt("n2", 0x1760000))
		if c.could {
			f.Local.Report.Standbys = append(f.Local.Report.Standbys, commandtest.StreamingAt("n3", 0x1760000))
		}
		f.Others["n2"], f.Others["n3"] = commandtest.StandbyAt(commandtest.At(2, 0x1760000)), c.answer
		v := ViewOf(f, "n3", 0)
		require.Equal(t, c.could, v.Nodes[0].Could, name)
		require.Equal(t, c.could, v.exitCode(true) == cli.ExitWell, name)
	}
}

// The current votes are counted while no node is promoted; one from before the last promotion is not.
func TestExplainCountsVotes(t *testing.T) {
	f := capturedWithJournal(t, "guard", "n3", "")
	record, err := election.ParseRecord(f.CIB.Record(f.Resource.Name))
	require.NoError(t, err)
	vote := election.Vote{
		Node: "n3", Position: commandtest.At(4, 0x1774488), History: record.History, Serial: record.Serial,
	}
	f.Votes = maybe.Answered(map[string]string{"n3": vote.Ballot()})
	verdictOf := func() nodeVerdict { return ViewOf(f, "n3", 0).Nodes[0] }
	require.Equal(t, "0/1774488 on timeline 4", verdictOf().Vote)

	e := explainer{facts: f, Diagnosis: diagnosis.Of(f.Survey)}
	require.Contains(t, diagnosis.Nominate(e.Diagnosis).Reason, "waits for n1 or n2")

	vote.Serial--
	commandtest.AnswerOf(t, f.Votes)["n3"] = vote.Ballot()
	require.Empty(t, verdictOf().Vote)
	commandtest.AnswerOf(t, f.Votes)["n3"] = "no ballot"
	require.Empty(t, verdictOf().Vote)
}

// A connectivity rule, as in the manuals of pcs and crmsh, is a reason only on nodes where it applies.
func TestExplainRules(t *testing.T) {
	const rule = `<rsc_location id="net" rsc="pgsqld-clone"><rule id="net-rule" score="-INFINITY" role="Promoted" ` +
		`boolean-op="or"><expression id="net-1" attribute="pingd" operation="lt" value="1"/><expression id="net-2" ` +
		`attribute="pingd" operation="not_defined"/></rule></rsc_location>`
	f := Facts{Survey: commandtest.Situation(t, "healthy"), FilesErr: survey.ErrNotAsked}
	f.CIB = commandtest.CIBWith(t, "healthy", "</constraints>", rule+"</constraints>")
	v := ViewOf(f, "n3", 0)
	require.Empty(t, v.Nodes[0].Because)
	require.Equal(t, cli.ExitWell, v.exitCode(true))
	require.Contains(t, status.Of(f.Survey).Constraints[0].Text, "by a rule that holds for no node now")
	require.Empty(t, status.Of(f.Survey).Notices)
	require.False(t, switchover.NewPlan(f.Survey, "n3").Refused)

	f.State.Bans = []crm.Ban{{ID: "net", Resource: "pgsqld-clone", Node: "n3", Score: -crm.Infinity, Promoted: true}}
	v = ViewOf(f, "n3", 0)
	require.Contains(t, v.Nodes[0].Because[0].Text, "constraint net keeps the role Promoted from n3")
	require.Equal(t, cli.ExitWrong, v.exitCode(true))
	require.Equal(t, cli.ExitWell, ViewOf(f, "n2", 0).exitCode(true))
	require.True(t, switchover.NewPlan(f.Survey, "n3").Refused)
}

// A location preference of the primary's address also attracts the primary.
func TestExplainWhatDrawsThePrimary(t *testing.T) {
	f := Facts{Survey: commandtest.Situation(t, "healthy"), FilesErr: survey.ErrNotAsked}
	require.Empty(t, ViewOf(f, "", 0).Because)
	f.CIB.Locations = []crm.Location{{ID: "cli-prefer-pgsql-vip", Resource: "pgsql-vip", Node: "n2",
		Score: crm.Infinity}}
	because := ViewOf(f, "", 0).Because
	require.Len(t, because, 1)
	require.Contains(t, because[0].Text, "constraint cli-prefer-pgsql-vip of pgsql-vip, which runs with the primary, "+
		"wants it on n2 (INFINITY): the primary moves to that node")
	require.Equal(t, "crm_resource --clear -r pgsql-vip --node n2", because[0].ToDo)
}

// A remote node is neither a candidate nor an awaited voter. It is recognized by Pacemaker's state or, without
// Pacemaker, by its entry in the CIB.
func TestRemoteNodes(t *testing.T) {
	f := commandtest.OnDisk(t, "n3")
	disk, err := os.ReadFile(commandtest.CapturePath("disk.cib.xml"))
	require.NoError(t, err)
	f.CIB, err = crm.ParseCIB(
		strings.Replace(string(disk), "</nodes>", `<node id="far" uname="far" type="remote"/></nodes>`, 1))
	require.NoError(t, err)
	require.Len(t, status.Of(f).Nodes, 3)
	require.Equal(t, []string{"n1", "n2"}, f.QueryableNodes())

	guest := capturedWithJournal(t, "guard", "n3", "")
	guest.CIB.NodeNames = append(slices.Clone(guest.CIB.NodeNames), "far")
	guest.State.Nodes = append(slices.Clone(guest.State.Nodes), crm.Node{Name: "far", Online: true, Remote: true})
	require.Len(t, ViewOf(guest, "", 0).Nodes, 3)
	require.NotContains(t, guest.QueryableNodes(), "far")
	require.True(t, slices.ContainsFunc(switchover.NewPlan(guest.Survey, "far").Checks,
		func(one diagnosis.Finding) bool { return one.Expected == "one of n1, n2, n3" }))

	guest.CIB.Properties = map[string]string{}
	vote := election.Vote{Node: "n3", Position: commandtest.At(4, 0x1774488), History: wal.History{Timeline: 4}}
	guest.Votes = maybe.Answered(map[string]string{"n3": vote.Ballot()})
	e := explainer{facts: guest, Diagnosis: diagnosis.Of(guest.Survey)}
	require.NotContains(t, diagnosis.Nominate(e.Diagnosis).Reason, "far")
	require.NotEmpty(t, diagnosis.Nominate(e.Diagnosis).Reason)
}

// The message about a lost quorum follows no-quorum-policy. With ignore it is no reason for a missing primary, but a
// switchover and a rejoin are still refused.
func TestWithoutQuorum(t *testing.T) {
	for policy, says := range map[string]string{
		"stop": "so Pacemaker stops what runs in it", "freeze": "so Pacemaker leaves what runs",
		"demote": "so Pacemaker demotes the primary", "ignore": "and Pacemaker goes on all the same",
		"fence": "so Pacemaker fences its nodes", "suicide": "so Pacemaker fences its nodes",
	} {
		f := withoutQuorum(t)
		f.CIB.Properties[crm.NoQuorumProperty] = policy
		var told []string
		for _, one := range status.Of(f.Survey).Problems {
			told = append(told, one.Text)
		}
		text := "this part of the cluster has no quorum, " + says
		require.Contains(t, strings.Join(told, "\n"), text)
		require.Equal(t, policy != "ignore", strings.Contains(ViewOf(f, "", 0).Verdict, text), policy)

		refused := func(checks diagnosis.Findings) diagnosis.Finding {
			n := slices.IndexFunc(checks, func(one diagnosis.Finding) bool {
				return one.Check == "quorum" && one.Level == diagnosis.LevelError
			})
			require.GreaterOrEqual(t, n, 0, policy)
			return checks[n]
		}
		require.Equal(t, policy == "ignore", strings.Contains(refused(switchover.NewPlan(f.Survey, "n1").Checks).Found,
			"no-quorum-policy=ignore"), policy)
		f.State.Nodes = f.State.Nodes[:2]
		rejoin := refused(assess.Of(assess.Facts{Survey: f.Survey}, assess.Options{}).Checks)
		require.Equal(t, policy == "ignore", strings.HasPrefix(rejoin.ToDo,
			"two_node: 1: docs/two-nodes.md; then pcs property set no-quorum-policy=stop"), rejoin)
	}
}

// A dead or hung primary is not reported as healthy while Pacemaker has not noticed it.
func TestExplainOfAPrimaryThatDoesNotAnswer(t *testing.T) {
	f := Facts{Survey: commandtest.Situation(t, "healthy"), FilesErr: survey.ErrNotAsked}
	require.Equal(t, cli.ExitWell, ViewOf(f, "", 0).exitCode(true))
	f.Others["n1"], f.ByAddress = commandtest.NoAnswer(commandtest.ErrSlow),
		commandtest.NoAnswer(commandtest.ErrSlow)
	v := ViewOf(f, "", 0)
	require.Contains(t, v.Verdict, "n1 is the primary (says Pacemaker; its PostgreSQL does not answer)")
	require.Contains(t, v.Because[0].Text, "its instance does not answer, though Pacemaker says that it runs")
	require.Equal(t, cli.ExitWrong, v.exitCode(true))
	require.Equal(t, cli.ExitWrong, ViewOf(f, "n1", 0).exitCode(true))
	f.Others["n1"] = commandtest.NoAnswer(commandtest.ErrPgHba)
	require.Equal(t, cli.ExitWell, ViewOf(f, "", 0).exitCode(true), "it is there, and does not let this node ask")

	own := Facts{Survey: commandtest.Situation(t, "healthy"), FilesErr: survey.ErrNotAsked}
	own.Node, own.Local = "n1", commandtest.NoAnswer(commandtest.ErrConnRefused)
	require.Equal(t, cli.ExitWrong, ViewOf(own, "", 0).exitCode(true))
}

// No node of the old names can be started, so neither command advises that.
func TestRenamedNodesAreNamedAsTheCause(t *testing.T) {
	f := commandtest.Situation(t, "primary-down")
	f.State = commandtest.Captured(t, "healthy", "n2").State
	commandtest.EachInstance(&f, "pgsqld", func(i *crm.Instance) { i.Role = crm.RoleUnpromoted })
	f.CIB.Properties[crm.PropertyName("pgsqld")] = "serial=1 timeline=2 node=a from=1@0/1742110 sync=a:1:b,c"
	for _, said := range [][]cli.Remark{status.Of(f).Problems, (&explainer{Diagnosis: diagnosis.Of(f)}).causes()} {
		n := slices.IndexFunc(said, func(one cli.Remark) bool {
			return strings.Contains(one.Text, "a, b or c, but the cluster has no such node")
		})
		require.GreaterOrEqual(t, n, 0, said)
		require.Contains(t, said[n].ToDo, "pgsqlms failover")
	}
}

func TestExplainShowsAScoreOnceAndOnlyWhereItCounts(t *testing.T) {
	times := func(f survey.Survey) int {
		return strings.Count(ViewOf(Facts{Survey: f}, "n3", 0).text(console.Style{Columns: 200}), "promotion score")
	}
	f := commandtest.Situation(t, "healthy")
	assert.Equal(t, 1, times(f))
	f.CIB = commandtest.CIBWith(t, "healthy", `name="master-pgsqld" value="990"`,
		`name="master-pgsqld" value="-1000000"`)
	assert.Equal(t, 1, times(f), "refused")
	commandtest.BanRole(&f, "n3")
	assert.Zero(t, times(f), "never the primary")
}

func TestAWaitThatNoAgentHasReported(t *testing.T) {
	for _, ballot := range []string{"", "serial=5 lsn=0/1774488 timeline=4 from=3@0/1742430,2@0/1742318,1@0/1742110"} {
		f := capturedWithJournal(t, "guard", "n3", "")
		record := f.CIB.Record("pgsqld")
		f.CIB = commandtest.Captured(t, "healthy", "n3").CIB // with scores, and without a status
		f.CIB.Properties[crm.PropertyName("pgsqld")] = record
		f.Votes = maybe.Answered(map[string]string{"n3": ballot})
		require.False(t, diagnosis.Of(f.Survey).Has(diagnosis.ElectionWaits))
		assert.Regexp(t, "(?s)waits.*pcs node unstandby n2.*pgsqlms failover", ViewOf(f, "", 0).text(console.Style{
			Columns: 200,
		}))
	}
}

func TestAForcedPromotionIsNotCreditedToTheVotes(t *testing.T) {
	f := explanations(t)["failover"]
	r, err := election.ParseRecord(f.CIB.Record("pgsqld"))
	require.NoError(t, err)
	r.Past = []election.Promotion{{Timeline: r.History.Timeline, To: r.Node, Forced: true}}
	f.CIB.Properties[crm.PropertyName("pgsqld")] = r.String()
	why := ViewOf(f, "", 1).Changes[0].Why
	require.Len(t, why, 1)
	assert.Contains(t, why[0], "pgsqlms failover forced it")
}
