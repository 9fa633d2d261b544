package journal

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"
)

// A primary that is restarted in place begins no timeline, so neither the record nor a history file shows it. Its node
// writes a journal entry, and sets an attribute with the latest crashes on every node. The attribute lasts until that
// node leaves the cluster:
//
//	node=n1 time=2026-11-21T12:00:00.125Z took=1.25s; node=...
//
// A newer agent may add fields.

// CrashAction is the Action of journal entries for a crash.
const CrashAction = "crash"

// NotedCrashes is how many crashes the attribute holds.
const NotedCrashes = 10

// Crash is the death of a primary's postmaster, after which the agent restarted PostgreSQL in place.
type Crash struct {
	Node string
	Time time.Time     // when the postmaster ended
	Took time.Duration // until PostgreSQL accepted connections
}

// Entry returns the journal entry for the crash.
func (c Crash) Entry() Entry {
	return Entry{Time: c.Time, Took: c.Took, Node: c.Node, Action: CrashAction}
}

// KnownCrashes returns the crashes in the nodes' attributes and this node's journal, each once and the oldest first.
func KnownCrashes(told map[string]string, journal []Entry) (all []Crash) {
	for _, e := range journal {
		if e.Action == CrashAction {
			all = append(all, Crash{e.Node, e.Time, e.Took})
		}
	}
	for _, notes := range told {
		for note := range strings.SplitSeq(notes, ";") {
			if c, ok := parseCrashNote(note); ok {
				all = append(all, c)
			}
		}
	}
	order := func(a, b Crash) int { return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Node, b.Node)) }
	slices.SortStableFunc(all, order)
	return slices.CompactFunc(all, func(a, b Crash) bool { return order(a, b) == 0 })
}

// CrashNotes returns the attribute's value with one more crash added.
func CrashNotes(told map[string]string, last Crash) string {
	var notes []string
	for _, c := range KnownCrashes(told, []Entry{last.Entry()}) {
		notes = append(notes, fmt.Sprintf("node=%s time=%s took=%s", url.QueryEscape(c.Node),
			c.Time.UTC().Format(time.RFC3339Nano), c.Took))
	}
	return strings.Join(notes[max(0, len(notes)-NotedCrashes):], "; ")
}

func parseCrashNote(note string) (Crash, bool) {
	fields, _ := url.ParseQuery(strings.Join(strings.Fields(note), "&")) // keep the fields that can be parsed
	took, _ := time.ParseDuration(fields.Get("took"))
	at, err := time.Parse(time.RFC3339Nano, fields.Get("time"))
	return Crash{fields.Get("node"), at, took}, err == nil
}
