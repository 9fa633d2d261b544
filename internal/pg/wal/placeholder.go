package wal

import "slices"

// Placeholder is the history file of a timeline number that a promotion has skipped. PostgreSQL's search for the latest
// timeline ends at the first number without a file (findNewestTimeLine in timeline.c), so every number needs one.
//
// Backup tools parse each history file, and Barman fails on one without a parent. So this one has a parent, but leaves
// it before any WAL was written: no standby can follow it, and no backup leads to it. The LSN is not 0/0, which
// PostgreSQL reads as "never left". The text is the same on all nodes, because an archive may accept a file twice only
// if it is unchanged.
const Placeholder = "1\t0/1\tpgsqlms has skipped this timeline number, because another node may have used it\n"

// placeholderParent is the only ancestor in Placeholder.
var placeholderParent = Ancestor{Timeline: 1, End: 1}

// IsPlaceholder reports whether h was parsed from the file of a skipped number. That is Placeholder, or a file without
// a parent, which a full disk leaves, and which data directories and archives may already hold.
func (h History) IsPlaceholder() bool { return h.Timeline > 1 && len(h.Ancestors) == 0 }

// Skipped returns the numbers between h's ancestors, and between its parent and its timeline, from the highest down.
func (h History) Skipped() (skipped []Timeline) {
	next := h.Timeline
	for _, a := range slices.Backward(h.Ancestors) {
		for t := next - 1; t > a.Timeline; t-- {
			skipped = append(skipped, t)
		}
		next = a.Timeline
	}
	return skipped
}
