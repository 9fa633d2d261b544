package rolechanges

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/store/journal"
)

// What an action leaves behind is no step of a role change, but what it decided is.
func TestStepsOfTheJournal(t *testing.T) {
	nominated := entry("await-replay", 3*time.Minute)
	nominated.Nominated = "n2"
	s := Sources{Node: "n1", Resource: crm.Resource{Name: "pgsqld"}, Journal: []journal.Entry{
		entry("promote", 0), entry("follow-new-primary", time.Minute), entry("monitor", 2*time.Minute), nominated,
	}}
	var kinds []Kind
	for _, step := range s.journaled() {
		kinds = append(kinds, step.Kind)
	}
	require.Equal(t, []Kind{KindOperation, KindNominated}, kinds)
}

// The attributes have the last crashes of all nodes, and a node's journal all of its own.
func TestKnownCrashes(t *testing.T) {
	told := map[string]string{}
	var all []journal.Crash
	var entries []journal.Entry
	for n := range journal.NotedCrashes + 2 {
		c := journal.Crash{Node: "n 1;", Time: noon.Add(time.Duration(n)*time.Hour + 123), Took: 1500 * time.Millisecond}
		all, entries = append(all, c), append(entries, c.Entry())
		told["n1"] = journal.CrashNotes(told, c)
		told["n2"] = told["n1"]
	}
	require.Equal(t, all, journal.KnownCrashes(told, entries))
	require.Equal(t, all[2:], journal.KnownCrashes(told, nil))
	require.Equal(t, []journal.Crash{{Node: "n2", Time: noon, Took: 2 * time.Second}},
		journal.KnownCrashes(map[string]string{"n3": "time=x; node=n2 time=2026-11-21T12:00:00Z took=2s newer=field"},
			nil))
	require.Empty(t, Sources{Journal: entries}.journaled(), "a crash is no step of a role change")
}
