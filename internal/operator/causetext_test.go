package operator

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/console"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/election"
	"pgsqlms/internal/nodereport"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/readiness"
	"pgsqlms/internal/probe"
	"pgsqlms/internal/survey"
	"pgsqlms/internal/wal"
)

func TestTheFirstFiveLinesSayWhatToDo(t *testing.T) {
	style := console.Style{Columns: console.LeastColumns}
	for _, name := range []string{"fencing-fails", "guard", "beyond-maxlag", "diverged", "no-quorum", "target-role"} {
		f := explanations(t)[name]
		brief := explainAll(f, "", 3).text(style)
		golden(t, "explain/"+name+"-brief.txt", brief)
		afterTable := strings.SplitAfterN(assess(f.Survey).text(style), "\n", 4+len(f.NodeNames()))
		for _, text := range []string{brief, afterTable[len(afterTable)-1]} {
			assert.Contains(t, strings.Join(strings.Split(text, "\n")[:5], "\n"), "to do: ", name)
		}
	}
}

func TestNagiosAndFailoverReadyLookAhead(t *testing.T) {
	free := func(node string, bytes uint64) func(*survey.Survey) {
		return func(f *survey.Survey) {
			low := readiness.SelfTest{LowSpace: []pg.Space{{Path: "/srv/tables", Free: bytes, Total: 100 << 30}}}
			f.Readiness.Published = probe.Answered(map[string]nodereport.SelfTest{node: {SelfTest: low}})
		}
	}
	for name, c := range map[string]struct {
		change func(*survey.Survey)
		code   ExitCode
		says   string
		ready  bool
	}{
		"sync_guard off":      {func(f *survey.Survey) { f.Resource.Params["sync_guard"] = "false" }, nagiosWarning, "sync_guard=false", true},
		"low":                 {free("n3", 10<<30), nagiosWarning, "n3: disk space is low", true},
		"nearly full":         {free("n3", 1<<30), nagiosWarning, "n3: a volume is nearly full", true},
		"full on a standby":   {free("n3", 0), nagiosCritical, "/srv/tables", false},
		"full on the primary": {free("n1", 0), nagiosCritical, "clients cannot write", true},
	} {
		f := fullSurvey(t)
		c.change(&f)
		d := diagnosis.Of(f)
		code, said := nagiosVerdict(d, viewStatus(d))
		assert.Equal(t, c.code, code, name)
		assert.Contains(t, said, c.says, name)
		assert.Equal(t, c.ready, failoverReady(d), name)
		assert.NotContains(t, viewStatus(d).text(console.Style{}), "all is well", name)
	}
}

// Pacemaker has sent its notification only after the fencing.
func TestExplainIncludesTheWaitForTheWatchdog(t *testing.T) {
	f := explanations(t)["diverged"]
	f.CIB.Properties["have-watchdog"], f.CIB.Properties["stonith-watchdog-timeout"] = "true", "20"
	assert.NotContains(t, explainAll(f, "", 1).text(console.Style{Columns: 100}), "watchdog", "a device may have fenced it")
	f.CIB.FenceDevices = nil
	assert.Contains(t, explainAll(f, "", 1).text(console.Style{Columns: 100}), "fencing (the wait for the watchdog) 20.0 s")
}

func TestAFencingOfUnknownAgeHasNoDuration(t *testing.T) {
	f := capturedWithJournal(t, "lost", "n2", "")
	f.Taken = f.Taken.Add(time.Hour)
	f.State.Fencings = []crm.Fencing{{Target: "n3", Action: "reboot", Status: "pending"}}
	assert.Contains(t, explainAll(f, "", 1).text(console.Style{Columns: 100}), "Without a primary\n  since when is not known")
}

func TestHistoryNamesWhatAPersonDid(t *testing.T) {
	f := survey.Past{Survey: captured(t, "healthy", "n1")}
	r, err := election.ParseRecord("serial=9 timeline=7 node=n1 from=5@0/50,4@0/40,3@0/30,2@0/20,1@0/10 sync=n1:0")
	require.NoError(t, err)
	r.Past = []election.Promotion{
		{Timeline: 7, From: "n3", To: "n1", Cause: election.CauseFailed, Subject: "promote"},
		{Timeline: 5, To: "n2", Cause: election.CauseNoPrimary},
		{Timeline: 4, From: "n2", To: "n3", Cause: election.CauseShutdown},
		{Timeline: 3, From: "n1", To: "n2", Cause: election.CauseMoved, Subject: "cli-prefer-x", Command: "restart"},
	}
	f.CIB.Properties[crm.PropertyName("pgsqld")] = r.String()
	f.Files = []pg.HistoryFile{{History: wal.History{Timeline: 6}, Skipped: true}}
	v := historyOf(f)
	text := strings.Join(strings.Fields(v.text(console.Style{Columns: 120})), " ")
	for _, row := range []string{"n1 n2 0/20 pgsqlms restart", "n2 was shut down or rebooted", "n3 n2 0/40 the primary had been down", "n2 n1 0/50 promote of n3 failed"} {
		assert.Contains(t, text, row)
	}
	assert.Equal(t, "moved by constraint cli-prefer-x", v.Promotions[1].Reason, "the value in JSON stays")
	assert.NotContains(t, text, "left out")
	v.verbose = true
	assert.Contains(t, v.text(console.Style{Columns: 120}), "left out")
}

func TestASwitchoverEndsWhenACommitIsPossible(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, v := &gap{}, switchoverView{Outcome: outcomeDone}
		answer := func(old bool, standbys ...pg.StandbyReport) {
			g.once(t.Context(), func(context.Context) (pg.Report, error) {
				return pg.Report{SynchronousStandbyNames: "ANY 1 (n1)", Standbys: standbys}, nil
			}, old)
			time.Sleep(time.Second)
		}
		answer(true)
		answer(false)
		v.measureCommits(g, progress{})
		assert.Contains(t, v.endText(console.Style{Columns: 100}), "commits still wait")
		answer(false, streamingAt("n1", 1))
		v.measureCommits(g, progress{})
		assert.Contains(t, v.endText(console.Style{Columns: 100}), "no commit was possible for at most 2.0 s")
		v.measureCommits(g, progress{followed: time.Now()})
		assert.Contains(t, v.endText(console.Style{Columns: 100}), "no commit was possible for at most 3.0 s")
	})
}
