package rolechanges

import (
	"slices"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
)

// Belonging says whether a promotion is in the cluster's history.
type Belonging int

// The possible answers on one node.
const (
	BelongingUnknown Belonging = iota
	InHistory
	NotInHistory
)

// lineage is the cluster's timeline history, as far as this node knows it.
type lineage struct {
	wal.History
	cut  bool // timelines before the first ancestor may be missing
	open bool // timelines after the last one may be missing
}

// lineage builds the history from the cluster's record, or else from the newest history file. A record names only the
// latest ancestors, so older ones come from the history files and from the records in the journal.
func (s Sources) lineage() lineage {
	var files []wal.History
	for _, f := range s.Files {
		if f.Err == nil && !f.Skipped {
			files = append(files, f.History)
		}
	}
	r, err := s.Record()
	if err != nil {
		if len(files) == 0 {
			return lineage{open: true}
		}
		return lineage{History: files[len(files)-1], open: true}
	}
	l := lineage{History: r.History, cut: isCut(r.History), open: len(r.Next) > 0 || len(s.State.Nodes) == 0}
	for _, h := range files {
		l.extend(h, false)
	}
	for _, e := range slices.Backward(s.Journal) {
		if earlier, err := election.ParseRecord(e.Record); err == nil {
			l.extend(earlier.History, isCut(earlier.History))
		}
	}
	return l
}

// isCut reports whether a record's history may lack ancestors. Timeline 1 has none.
func isCut(h wal.History) bool {
	return len(h.Ancestors) >= election.MaxAncestors && h.Ancestors[0].Timeline != 1
}

// extend adds older ancestors from another history, if that contains the oldest promotion known so far.
func (l *lineage) extend(other wal.History, cut bool) {
	if !l.cut {
		return
	}
	if n := slices.Index(beginnings(other), beginnings(l.History)[0]); n >= 0 {
		l.Ancestors = slices.Concat(other.Ancestors[:n], l.Ancestors)
		l.cut = cut
	}
}

func beginnings(h wal.History) (all []beginning) {
	eachBeginning(h, func(b beginning) { all = append(all, b) })
	return all
}

// has returns whether a promotion is in the history.
func (l *lineage) has(p Promotion) Belonging {
	switch {
	case p.Skipped:
		return NotInHistory
	case slices.Contains(beginnings(l.History), beginning{p.Timeline, p.Parent}):
		return InHistory
	case l.cut && p.Timeline <= l.Ancestors[0].Timeline, l.open && p.Parent.Timeline >= l.Timeline:
		return BelongingUnknown
	}
	return NotInHistory
}
