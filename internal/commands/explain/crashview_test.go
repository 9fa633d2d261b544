package explain

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/text/console"
)

// A crash that was recovered in place is shown, also on another node, and counts neither as a promotion nor as a role
// change.
func TestCrashesAreShown(t *testing.T) {
	f := capturedWithJournal(t, "switchover", "n2", "switchover-n2")
	promotions, changes := HistoryOf(f).Promotions, ViewOf(f, "", 3).Changes
	elsewhere := journal.Crash{
		Node: "n1", Time: time.Date(2026, 11, 21, 17, 47, 30, 0, time.UTC), Took: 1500 * time.Millisecond,
	}
	here := journal.Crash{Node: "n2", Time: f.Taken.Add(-time.Second), Took: 300 * time.Millisecond}
	f.Crashes = map[string]string{"n2": journal.CrashNotes(nil, elsewhere)}
	f.Journal = append(f.Journal, here.Entry())

	history, explanation := HistoryOf(f), ViewOf(f, "", 3)
	first, second := crashView{elsewhere.Time, "n1", 1.5}, crashView{here.Time, "n2", 0.3}
	require.Equal(t, []crashView{first, second}, history.Crashes)
	require.Equal(t, []crashView{second, first}, explanation.Crashes)
	require.Equal(t, []crashView{second}, ViewOf(f, "", 1).Crashes)
	require.Equal(t, promotions, history.Promotions)
	require.Equal(t, changes, explanation.Changes)
	const told = "n1: 2026-11-21 17:47:30 UTC: the postmaster was killed; PostgreSQL accepted connections again " +
		"after 1.5 s"
	require.Contains(t, history.Text(console.Style{Columns: console.MostColumns}), told)
	explanation.verbose = true
	require.Contains(t, explanation.text(console.Style{Columns: console.MostColumns}), told)
}
