package archive

import (
	"context"
	"errors"
	"slices"
	"strings"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

// span is the segments from one LSN up to another.
type span struct{ from, to wal.LSN }

func (r span) isEmpty() bool { return r.from >= r.to }

// rangeOf returns the segments of a gap. It is not valid if they are not of this history, as after a restore to an
// earlier time.
func (s segments) rangeOf(g crm.ArchiveGap) (r span, valid bool) {
	to, err := wal.ParseSegmentFile(g.To, uint64(s.size))
	r.from, valid = s.start(g.From)
	r.to = min(to.LSN, s.first())
	return r, valid && err == nil && !r.isEmpty()
}

// gap returns the note for a span that the primary of timeline t has found.
func (s segments) gap(t uint32, r span) crm.ArchiveGap {
	if r.isEmpty() {
		return crm.ArchiveGap{FoundOn: t}
	}
	return crm.ArchiveGap{FoundOn: t, From: s.name(r.from), To: s.name(r.to)}
}

// isInGap reports whether a segment is in a gap that is noted.
func (v *view) isInGap(name string) bool {
	start, own := v.start(name)
	return own && slices.ContainsFunc(v.gaps, func(g crm.ArchiveGap) bool {
		r, valid := v.rangeOf(g)
		return valid && r.from <= start && start < r.to
	})
}

// holdsEdgeOf reports whether this node can make a gap smaller.
func (v *view) holdsEdgeOf(r span) bool { return v.holds(r.from) || v.holds(r.to-v.size) }

// worksOn reports whether a gap is this node's business. Only the primary sees a backup, and knows for sure that a gap
// is not of its history. A standby that has yet to reach the timeline on which it was found sees only a part of it.
func (v *view) worksOn(g crm.ArchiveGap) bool {
	r, valid := v.rangeOf(g)
	return v.primary || valid && wal.Timeline(g.FoundOn) <= v.Timeline && v.holdsEdgeOf(r)
}

// hasBackupAfter reports whether a later backup makes the segments needless. A backup from a primary leaves a backup
// history file, whose name begins with that of the backup's first segment. So does the copy for a new or a repaired
// node, which isUsers tells apart.
func (v *view) hasBackupAfter(r span, isUsers func(name string) bool) bool {
	return slices.ContainsFunc(v.files, func(f datadir.WALFile) bool {
		segment, _, _ := strings.Cut(f.Name, ".")
		start, own := v.start(segment)
		return strings.HasSuffix(f.Name, ".backup") && f.Mark == datadir.ArchiveDone && own && start >= r.to &&
			isUsers(f.Name)
	})
}

// noteGap notes the segments that a new primary lacks, as far as the archive does not turn out to have them. It may
// have them, because the archive's end is published only once in checkInterval.
func (ar *Backfiller) noteGap(ctx context.Context, v *view, r span) error {
	for !r.isEmpty() && v.isInGap(v.name(r.from)) { // an earlier primary has noted it
		r.from += v.size
	}
	if r = ar.narrow(ctx, v, r); r.isEmpty() {
		return nil
	}
	g := v.gap(uint32(v.Timeline), r)
	ar.Log.Warnf("the archive has a gap from %s to before %s: this WAL is not known to be archived, and the new "+
		"primary does not have it", g.From, g.To)
	ar.State.Save(func(st *State) { st.ArchiveGaps = append(slices.Clone(v.gaps), g) })
	return ar.CRM.SetArchiveGap(ctx, v.cib, ar.Req.Instance, g)
}

// restoreGaps writes back the notes that the CIB has lost, as when an administrator has pushed an older copy of it.
func (ar *Backfiller) restoreGaps(ctx context.Context, v *view) (err error) {
	for _, g := range ar.State.Get().ArchiveGaps {
		if _, isNoted := v.cib.Properties[g.Property(ar.Req.Instance)]; !isNoted {
			v.gaps = append(v.gaps, g)
			err = errors.Join(err, ar.CRM.SetArchiveGap(ctx, v.cib, ar.Req.Instance, g))
		}
	}
	ar.State.Update(func(st *State) { st.ArchiveGaps = v.gaps })
	return err
}

// closeGaps makes each gap as small as this node can.
func (ar *Backfiller) closeGaps(ctx context.Context, v *view) error {
	for _, g := range v.gaps {
		if !v.worksOn(g) {
			continue
		}
		var rest span
		if r, valid := v.rangeOf(g); valid && !v.hasBackupAfter(r, ar.DB.IsUsersBackup) {
			if rest = ar.narrow(ctx, v, r); rest == r {
				continue
			}
		}
		// Another node may have been quicker, or an administrator may have closed the gap.
		cib, err := ar.CRM.CIB(ctx)
		if err != nil {
			return err
		}
		if !rest.isEmpty() && !slices.Contains(cib.ArchiveGaps(ar.Req.Instance), g) {
			continue
		}
		if err := ar.CRM.SetArchiveGap(ctx, cib, ar.Req.Instance, v.gap(g.FoundOn, rest)); err != nil {
			return err
		}
		if rest.isEmpty() {
			ar.Log.Infof("the archive's gap from %s to before %s is closed, or lies before the latest backup",
				g.From, g.To)
		}
	}
	return nil
}

// narrow returns what is left of a gap without the segments at its edges that the archive has, or takes now. It stops
// after narrowTime, so that its progress is noted.
func (ar *Backfiller) narrow(ctx context.Context, v *view, r span) span {
	began := ar.Host.Now()
	delivers := func(start wal.LSN) bool {
		return !r.isEmpty() && ar.Host.Now().Sub(began) < narrowTime && ar.deliver(ctx, v, start) == nil
	}
	for delivers(r.from) {
		r.from += v.size
	}
	for r.to-v.size > r.from && delivers(r.to-v.size) {
		r.to -= v.size
	}
	return r
}
