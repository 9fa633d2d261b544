package explain

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/status"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/text/console"
)

func TestTheFirstFiveLinesSayWhatToDo(t *testing.T) {
	style := console.Style{Columns: console.LeastColumns}
	for _, name := range []string{"fencing-fails", "guard", "beyond-maxlag", "diverged", "no-quorum", "target-role"} {
		f := explanations(t)[name]
		brief := ViewOf(f, "", 3).text(style)
		commandtest.Golden(t, "explain/"+name+"-brief.txt", brief)
		afterTable := strings.SplitAfterN(status.Of(f.Survey).Text(style), "\n", 4+len(f.NodeNames()))
		for _, text := range []string{brief, afterTable[len(afterTable)-1]} {
			assert.Contains(t, strings.Join(strings.Split(text, "\n")[:5], "\n"), "to do: ", name)
		}
	}
}

// Pacemaker has sent its notification only after the fencing.
func TestExplainIncludesTheWaitForTheWatchdog(t *testing.T) {
	f := explanations(t)["diverged"]
	f.CIB.Properties["have-watchdog"], f.CIB.Properties["stonith-watchdog-timeout"] = "true", "20"
	assert.NotContains(t, ViewOf(f, "", 1).text(console.Style{Columns: 100}), "watchdog", "a device may have fenced it")
	f.CIB.FenceDevices = nil
	assert.Contains(t, ViewOf(f, "", 1).text(console.Style{Columns: 100}), "fencing (the wait for the watchdog) 20.0 s")
}

func TestAFencingOfUnknownAgeHasNoDuration(t *testing.T) {
	f := capturedWithJournal(t, "lost", "n2", "")
	f.Taken = f.Taken.Add(time.Hour)
	f.State.Fencings = []crm.Fencing{{Target: "n3", Action: "reboot", Status: "pending"}}
	assert.Contains(t, ViewOf(f, "", 1).text(console.Style{Columns: 100}),
		"Without a primary\n  since when is not known")
}

func TestHistoryNamesWhatAPersonDid(t *testing.T) {
	f := Facts{Survey: commandtest.Captured(t, "healthy", "n1")}
	r, err := election.ParseRecord("serial=9 timeline=7 node=n1 from=5@0/50,4@0/40,3@0/30,2@0/20,1@0/10 sync=n1:0")
	require.NoError(t, err)
	r.Past = []election.Promotion{
		{Timeline: 7, From: "n3", To: "n1", Cause: election.CauseFailed, Subject: "promote"},
		{Timeline: 5, To: "n2", Cause: election.CauseNoPrimary},
		{Timeline: 4, From: "n2", To: "n3", Cause: election.CauseShutdown},
		{Timeline: 3, From: "n1", To: "n2", Cause: election.CauseMoved, Subject: "cli-prefer-x", Command: "restart"},
	}
	f.CIB.Properties[crm.PropertyName("pgsqld")] = r.String()
	f.Files = []datadir.HistoryFile{{History: wal.History{Timeline: 6}, Skipped: true}}
	v := HistoryOf(f)
	text := strings.Join(strings.Fields(v.Text(console.Style{Columns: 120})), " ")
	for _, row := range []string{
		"n1 n2 0/20 pgsqlms restart", "n2 was shut down or rebooted", "n3 n2 0/40 the primary had been down",
		"n2 n1 0/50 promote of n3 failed",
	} {
		assert.Contains(t, text, row)
	}
	assert.Equal(t, "moved by constraint cli-prefer-x", v.Promotions[1].Reason, "the value in JSON stays")
	assert.NotContains(t, text, "left out")
	v.verbose = true
	assert.Contains(t, v.Text(console.Style{Columns: 120}), "left out")
}

func TestExplainNamesTheBansOfAllNodes(t *testing.T) {
	f := explanations(t)["guard"]
	commandtest.BanRole(&f.Survey, "n1", "n2", "n3")
	style := console.Style{Columns: 200}
	for _, text := range []string{ViewOf(f, "", 0).text(style), status.Of(f.Survey).Text(style)} {
		assert.Contains(t, text, "no node can be promoted: n1 (banned by constraint never-n1)")
		assert.NotContains(t, text, "pgsqlms failover")
	}
}

func TestAPromotionOfFormerDataIsNotTheLast(t *testing.T) {
	now, earlier, yes, no := time.Now(), time.Now().Add(-time.Hour), true, false
	e := explainer{past: HistoryView{Promotions: []promotionView{
		{To: "n1", Timeline: 4, At: &now, Lineage: &yes},
		{To: "n1", Timeline: 6, At: &earlier, Lineage: &no},
	}}}
	assert.Equal(t, wal.Timeline(4), e.lastPromotionOf("n1").Timeline)
}
