package history

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/past"
)

// What an action leaves behind is no step of a role change, but what it decided is.
func TestStepsOfTheJournal(t *testing.T) {
	nominated := entry("await-replay", 3*time.Minute)
	nominated.Nominated = "n2"
	s := Sources{Node: "n1", Resource: crm.Resource{Name: "pgsqld"}, Journal: []past.Entry{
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
	var all []past.Crash
	var journal []past.Entry
	for n := range past.NotedCrashes + 2 {
		c := past.Crash{Node: "n 1;", Time: noon.Add(time.Duration(n)*time.Hour + 123), Took: 1500 * time.Millisecond}
		all, journal = append(all, c), append(journal, c.Entry())
		told["n1"] = past.CrashNotes(told, c)
		told["n2"] = told["n1"]
	}
	require.Equal(t, all, past.KnownCrashes(told, journal))
	require.Equal(t, all[2:], past.KnownCrashes(told, nil))
	require.Equal(t, []past.Crash{{Node: "n2", Time: noon, Took: 2 * time.Second}},
		past.KnownCrashes(map[string]string{"n3": "time=x; node=n2 time=2026-11-21T12:00:00Z took=2s newer=field"},
			nil))
	require.Empty(t, Sources{Journal: journal}.journaled(), "a crash is no step of a role change")
}
