package follow

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/wal"
)

// ID orders the changes. No two primaries have the same timeline.
type ID struct {
	Timeline wal.Timeline `json:"timeline"`
	Serial   int          `json:"serial"`
}

func (id ID) compare(other ID) int {
	return cmp.Or(cmp.Compare(id.Timeline, other.Timeline), cmp.Compare(id.Serial, other.Serial))
}

// Name identifies an item.
type Name struct {
	Kind conftext.Kind `json:"kind"`
	Key  string        `json:"key"`
}

// Item is a setting, a rule, or a line of pg_ident.conf or of an @file. Its line may hold a secret.
type Item struct {
	Name
	Value string         `json:"value,omitempty"`
	Line  string         `json:"line"`           // as it was typed
	File  string         `json:"file,omitempty"` // see files.portable
	Block conftext.Block `json:"block,omitempty"`

	Own     bool   `json:"own,omitempty"`     // no change of it is made or followed
	Beneath string `json:"beneath,omitempty"` // of a setting: the place of the line that it overrides
}

// place returns the file and the value of a setting's line.
func (i Item) place() string { return i.File + "\x00" + i.Value }

// Change is the change of one item on a primary. Users have stored it, so the keys never change.
type Change struct {
	ID     ID     `json:"id"`
	After  ID     `json:"after,omitzero"` // the last change of this item that the author knew
	Author string `json:"author"`
	Name
	From *Item `json:"from,omitempty"` // nil for a new item
	To   *Item `json:"to,omitempty"`   // nil for a removed one

	Via []conftext.Inclusion `json:"via,omitempty"` // how the file of To is included, from the outside in

	// Of a rule that is new or has moved: the keys of the rule above it, and of the next one that has stayed in place.
	Placed bool   `json:"placed,omitempty"`
	Below  string `json:"below,omitempty"`
	Above  string `json:"above,omitempty"`
}

// Heads has the last serial number of each timeline.
type Heads map[wal.Timeline]int

// mostHeads is how many timelines are announced, so that the text stays short.
const mostHeads = 16

// String returns the text for the CIB, as in "2:5 4:1".
func (h Heads) String() string {
	var words []string
	timelines := slices.Sorted(maps.Keys(h))
	for _, t := range timelines[max(0, len(timelines)-mostHeads):] {
		words = append(words, fmt.Sprintf("%d:%d", t, h[t]))
	}
	return strings.Join(words, " ")
}

// ParseHeads reads that text. It skips what it does not understand.
func ParseHeads(text string) Heads {
	h := Heads{}
	for word := range strings.FieldsSeq(text) {
		var id ID
		if _, err := fmt.Sscanf(word, "%d:%d", &id.Timeline, &id.Serial); err == nil {
			h[id.Timeline] = id.Serial
		}
	}
	return h
}

// With returns the heads of both.
func (h Heads) With(other Heads) Heads {
	both := Heads{}
	maps.Copy(both, h)
	for t, serial := range other {
		both[t] = max(both[t], serial)
	}
	return both
}

// Lacks reports whether other has a change that h has not.
func (h Heads) Lacks(other Heads) bool { return !maps.Equal(h.With(other), h) }

// Log holds changes in their order.
type Log struct {
	Heads   Heads    `json:"heads,omitempty"`
	Changes []Change `json:"changes,omitempty"`
}

// add gives changes their IDs, and appends them. announced may name changes that this node lacks. A restore can take
// the timeline back, and the new changes must be the last nevertheless.
func (l *Log) add(changes []Change, author string, t wal.Timeline, announced Heads) {
	known, last := l.Heads.With(announced), l.lastChanges()
	id := ID{Timeline: slices.Max(append(slices.Collect(maps.Keys(known)), t))}
	id.Serial = known[id.Timeline]
	for _, c := range changes {
		id.Serial++
		c.ID, c.After, c.Author = id, last[c.Name], author
		l.Changes, l.Heads = append(l.Changes, c), l.Heads.With(Heads{id.Timeline: id.Serial})
	}
	l.compact()
}

// merge takes over the changes of another node's log that this one lacks, and returns their IDs.
func (l *Log) merge(other Log) (added []ID) {
	for _, c := range other.Changes {
		if c.ID.Serial > l.Heads[c.ID.Timeline] {
			l.Changes, added = append(l.Changes, c), append(added, c.ID)
		}
	}
	slices.SortFunc(l.Changes, func(a, b Change) int { return a.ID.compare(b.ID) })
	l.Heads = l.Heads.With(other.Heads)
	return added
}

func (l *Log) lastChanges() map[Name]ID {
	last := map[Name]ID{}
	for _, c := range l.Changes {
		last[c.Name] = c.ID
	}
	return last
}

// recentChanges is how many changes stay although a later one has replaced them. A node that has missed more may find a
// conflict.
const recentChanges = 1000

func (l *Log) compact() {
	if len(l.Changes) <= recentChanges {
		return
	}
	last, recent := l.lastChanges(), l.Changes[len(l.Changes)-recentChanges].ID
	l.Changes = slices.DeleteFunc(l.Changes, func(c Change) bool {
		return c.ID.compare(recent) < 0 && c.ID != last[c.Name]
	})
}
