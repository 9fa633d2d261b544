package explain

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/text/console"
)

// historyFiles returns a node's history files for a timeline and its ancestors, with the times at which they were
// written.
func historyFiles(t *testing.T, last wal.Timeline, text string, written ...string) (found []datadir.HistoryFile) {
	t.Helper()
	h, err := wal.ParseHistory(last, text)
	require.NoError(t, err)
	for n, a := range written {
		at, err := time.Parse(time.DateTime, a)
		require.NoError(t, err)
		one := wal.History{Timeline: last, Ancestors: h.Ancestors[:n+1]}
		if n+1 < len(h.Ancestors) {
			one.Timeline = h.Ancestors[n+1].Timeline
		}
		found = append(found, datadir.HistoryFile{History: one, Modified: at})
	}
	return found
}

// loadJournal adds a journal from the lab to a survey.
func loadJournal(t *testing.T, f *Facts, name string) {
	t.Helper()
	var err error
	f.Journal, err = journal.Read(commandtest.FromCommands("testdata/journals/"+name+".journal"), "")
	require.NoError(t, err)
	require.NotEmpty(t, f.Journal)
	f.JournalPath = journal.Path(journal.DefaultDir, "pgsqld")
}

// historySituations returns the situations for the golden files of history.
func historySituations(t *testing.T) map[string]Facts {
	t.Helper()
	// n1 was promoted, crashed, was recovered; then its node died and n2 was promoted.
	const three = "1\t0/1742110\tno recovery target specified\n\n2\t0/175E9C0\tno recovery target " +
		"specified\n\n3\t0/175EAA0\tx\n"
	full := Facts{Survey: commandtest.Captured(t, "after", "n2")}
	full.Files = historyFiles(t, 4, three, "2026-11-21 14:03:31", "2026-11-21 14:04:37", "2026-11-21 14:04:53")
	loadJournal(t, &full, "n2")

	// Right after an upgrade.
	noJournal := Facts{
		Survey: commandtest.Captured(t, "after", "n2"), JournalPath: journal.Path(journal.DefaultDir, "pgsqld"),
	}
	noJournal.Files = full.Files

	// Asked on n1, which was cut off and has come back diverged.
	diverged := Facts{Survey: commandtest.Captured(t, "diverged", "n1")}
	diverged.Files = historyFiles(t, 3, "1\t0/1742110\tx\n2\t0/1742228\tx\n", "2026-11-21 14:23:28",
		"2026-11-21 14:24:18")
	loadJournal(t, &diverged, "n1-diverged")

	// A number that was left out, a timeline begun by hand, a file that is damaged.
	odd := Facts{Survey: commandtest.OnDisk(t, "n3")}
	odd.Files = append(historyFiles(t, 4, three, "2026-11-21 14:03:31", "2026-11-21 14:04:37", "2026-11-21 14:04:53"),
		datadir.HistoryFile{History: wal.History{Timeline: 5}, Skipped: true, Modified: odd.Taken},
		datadir.HistoryFile{
			History:  wal.History{Timeline: 6, Ancestors: []wal.Ancestor{{Timeline: 2, End: 0x1750000}}},
			Modified: odd.Taken,
		},
		datadir.HistoryFile{History: wal.History{Timeline: 7}, Err: errors.New("not a regular file")})

	empty := Facts{
		Survey: commandtest.Captured(t, "healthy", "n1"), FilesErr: os.ErrPermission, JournalErr: os.ErrPermission,
	}
	empty.CIB.Properties = map[string]string{}

	return map[string]Facts{"full": full, "no-journal": noJournal, "diverged": diverged, "odd": odd, "nothing": empty}
}

func TestHistoryOfEachPast(t *testing.T) {
	for name, f := range historySituations(t) {
		t.Run(name, func(t *testing.T) {
			text := HistoryOf(f).Text(console.Style{Columns: console.LeastColumns})
			commandtest.Golden(t, "history/"+name+".txt", text)
			require.NotContains(t, text, "\x1b")
		})
	}
}

func TestHistoryAsJSON(t *testing.T) {
	var out bytes.Buffer
	require.NoError(t,
		cli.WriteJSON(&cli.Call{Stdout: &out}, HistoryOf(historySituations(t)["full"])))
	commandtest.Golden(t, "history/full.json", out.String())
	require.True(t, json.Valid(out.Bytes()))
}

// What a node does not know is null, and the text claims nothing about it.
func TestHistoryThatIsUnknown(t *testing.T) {
	f := historySituations(t)["odd"]
	f.Files = historyFiles(t, 5, "1\t0/1742110\tx\n2\t0/175E9C0\tx\n3\t0/175EAA0\tx\n4\t0/175F000\tx\n",
		"2026-11-21 14:03:31", "2026-11-21 14:04:37", "2026-11-21 14:04:53", "2026-11-21 14:09:00")
	v := HistoryOf(f)
	require.Nil(t, v.Promotions[3].Lineage)
	text := v.Text(console.Style{Columns: console.MostColumns})
	require.NotContains(t, text, "not in the cluster's history")
	require.Contains(t, text, "cannot tell whether these timelines are in the cluster's history: 5")
}

// Another node's diverged WAL is known from what that node publishes.
func TestHistoryOfWhatOthersLost(t *testing.T) {
	f := historySituations(t)["full"]
	lost := journal.Divergence{Left: wal.Position{Timeline: 3, LSN: 0x175EAA0}, Bytes: 40}
	told, ok := journal.ParseDivergence(lost.String())
	require.True(t, ok)
	f.Diverged = map[string]journal.Divergence{"n1": told}
	last := HistoryOf(f).Promotions[2]
	require.Equal(t, "n1", last.LostOn)
	require.Equal(t, uint64(40), *last.LostBytes)
	_, ok = journal.ParseDivergence("3#1#x")
	require.False(t, ok)
}

func TestHistoryNamesTheCommandsThatGiveUpData(t *testing.T) {
	const record = "serial=3 timeline=4 node=n1 from=3@0/175EAA0,2@0/175E9C0,1@0/1742110 " +
		"past=4:2000:%:n1:noprimary:%:?-,3:1000:n1:n2:fenced:%:?-:forced"
	f := historySituations(t)["no-journal"]
	f.CIB.Properties[crm.PropertyName("pgsqld")] = record
	f.CIB.Properties[crm.AdoptionsProperty("pgsqld")] = journal.AdoptionNotes(
		[]journal.Adoption{{Node: "n1", Time: time.Unix(1990, 0)}})
	text := HistoryOf(f).Text(console.Style{Columns: console.MostColumns})
	require.Regexp(t, `(?m)^ 3 .* forced by pgsqlms failover +commits at risk$`, text)
	require.Regexp(t, `(?m)^ 4 .* pgsqlms adopt +see the notes$`, text)
	require.Contains(t, text, "pgsqlms adopt made the data of n1 the cluster's")
}
