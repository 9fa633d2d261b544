package journal

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/crm"
)

// A node notes its latest repairs in the CIB, where every node sees them and they outlive its disk:
//
//	node=n1 time=2026-11-21T12:00:00Z way=rewind ended=true streams=true diverged=2#24388136#162472
//	  kept=/data.old; node=n1 ...
//
// This is not JSON, because Pacemaker's tools and shells differ in how they treat quotes. A newer agent may add fields.

// Limits that keep the notes small: every node holds the whole CIB, and Pacemaker reads it for each transition.
const (
	notedRepairs = 5
	notedReason  = 200 // bytes
)

// KnownRepairs returns the repairs of all nodes in the CIB and this node's journal, each once and the oldest first.
func KnownRepairs(cib crm.CIB, resource string, journal []Entry) []Entry {
	all := Repairs(journal) // first, because it has the whole reason
	for name, value := range cib.Properties {
		if !strings.HasPrefix(name, crm.RepairsProperty(resource, "")) {
			continue
		}
		for note := range strings.SplitSeq(value, ";") {
			// Another resource's property may have the same prefix.
			if e, ok := parseRepairNote(note); ok && name == crm.RepairsProperty(resource, e.Node) {
				all = append(all, e)
			}
		}
	}
	order := func(a, b Entry) int { return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Node, b.Node)) }
	slices.SortStableFunc(all, order)
	return slices.CompactFunc(all, func(a, b Entry) bool { return order(a, b) == 0 })
}

// RepairNotes returns the value of a node's property: its latest repairs among known.
func RepairNotes(known []Entry, node string) string {
	var notes []string
	for _, e := range known {
		if e.Node == node {
			notes = append(notes, repairNote(e))
		}
	}
	return strings.Join(notes[max(0, len(notes)-notedRepairs):], "; ")
}

// readable undoes the escapes that the notes do not need.
var readable = strings.NewReplacer("%2F", "/", "%3A", ":", "%23", "#")

func repairNote(e Entry) string {
	var fields []string
	add := func(name, value string) {
		if value != "" {
			fields = append(fields, name+"="+readable.Replace(url.QueryEscape(value)))
		}
	}
	add("node", e.Node)
	add("time", e.Time.UTC().Format(time.RFC3339Nano))
	add("way", e.Repair.Way)
	add("ended", strconv.FormatBool(e.Repair.Ended))
	add("streams", strconv.FormatBool(e.Repair.Streams))
	if e.Diverged != nil {
		add("diverged", e.Diverged.String())
	}
	add("kept", e.Repair.Kept)
	if e.Repair.OnlyWAL {
		add("only_wal", "true")
	}
	add("reason", strings.ToValidUTF8(e.Text[:min(len(e.Text), notedReason)], ""))
	return strings.Join(fields, " ")
}

func noteFields(note string) (url.Values, error) {
	return url.ParseQuery(strings.Join(strings.Fields(note), "&"))
}

func parseRepairNote(note string) (Entry, bool) {
	fields, err := noteFields(note)
	if err != nil {
		return Entry{}, false
	}
	e := Entry{Node: fields.Get("node"), Action: RepairAction, Text: fields.Get("reason"), Repair: &Repair{
		Way: fields.Get("way"), Ended: fields.Get("ended") == "true", Streams: fields.Get("streams") == "true",
		Kept: fields.Get("kept"), OnlyWAL: fields.Get("only_wal") == "true",
	}}
	if d, ok := ParseDivergence(fields.Get("diverged")); ok {
		e.Diverged = &d
	}
	e.Time, err = time.Parse(time.RFC3339Nano, fields.Get("time"))
	return e, err == nil
}
