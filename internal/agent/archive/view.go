package archive

import (
	"context"
	"slices"
	"strings"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// view is what a primary, or a standby that streams, knows of the archive.
type view struct {
	segments
	archiving query.Archiving
	primary   bool

	// ownsArchive means that a primary of this cluster archives for all nodes. At a standby site none does.
	ownsArchive bool

	end   wal.Position // as this node has stored it
	kept  []string     // see kept.go
	taken []string     // the segments that the archive was seen to have since the view was read

	// These are read only with archive_mode=on.
	files []datadir.WALFile // in pg_wal
	cib   crm.CIB
	gaps  []crm.ArchiveGap
}

// look reads the view of an instance.
func (ar *Backfiller) look(ctx context.Context, status query.Status) (*view, error) {
	conn, err := ar.DB.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	v := &view{primary: !status.InRecovery}
	if v.archiving, err = conn.Archiving(ctx); err != nil {
		return nil, err
	}
	v.size, v.ownsArchive = wal.LSN(v.archiving.Segment), v.archiving.On && ar.Conf.RemotePrimary == ""
	t := status.Current.Timeline
	if status.InRecovery {
		t = status.Receiver.Timeline
	}
	if v.History, err = ar.Server.History(t); err != nil {
		return nil, err
	}
	return v, ar.lookAtFiles(ctx, v, v.archiving.On)
}

// lookAtFiles completes a view that has its history. It reads the marks and the gaps only for an instance that
// archives.
func (ar *Backfiller) lookAtFiles(ctx context.Context, v *view, archives bool) (err error) {
	if v.end, err = ar.DB.ArchiveEnd(); err != nil {
		return err
	}
	if v.kept, err = ar.DB.KeptSegments(); err != nil || !archives {
		return err
	}
	if v.files, err = ar.DB.WALFiles(v.History); err != nil {
		return err
	}
	v.cib, err = ar.CRM.CIB(ctx)
	v.gaps = v.cib.ArchiveGaps(ar.Req.Instance)
	return err
}

// isReviewed reports whether a primary has reviewed its marks; see progress.go.
func (v *view) isReviewed() bool { return v.end.Timeline == v.Timeline }

// holds reports whether this node has the segment that begins at an LSN.
func (v *view) holds(start wal.LSN) bool { return v.keeps(v.name(start)) || v.hasInWAL(v.name(start)) }

// heldFrom returns from where on pg_wal has every segment up to the primary's own timeline.
func (v *view) heldFrom() wal.LSN {
	from := v.first()
	for from > 0 && v.hasInWAL(v.name(from-v.size)) {
		from -= v.size
	}
	return from
}

func (v *view) keeps(name string) bool {
	_, found := slices.BinarySearch(v.kept, name)
	return found
}

func (v *view) hasInWAL(name string) bool {
	_, found := v.markOf(name)
	return found
}

func (v *view) markOf(name string) (mark datadir.ArchiveMark, found bool) {
	n, found := slices.BinarySearchFunc(v.files, name, func(f datadir.WALFile, name string) int {
		return strings.Compare(f.Name, name)
	})
	if found {
		mark = v.files[n].Mark
	}
	return mark, found
}
