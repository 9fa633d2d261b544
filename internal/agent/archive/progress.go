package archive

import (
	"context"

	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/pg/wal"
)

// Each node stores the archive's end on its disk, because attrd forgets it when all nodes restart. The position has the
// timeline of the primary that has published it. So a primary finds its own timeline there only once it has reviewed
// the marks that it has set as a standby, and has noted what it lacks.

// advance stores and publishes the archive's end on a primary that has made that review.
func (ar *Backfiller) advance(ctx context.Context, v *view) error {
	if err := ar.storeEnd(ctx, v, wal.Position{Timeline: v.Timeline, LSN: v.archivedByMarks(v.files)}); err != nil {
		return err
	}
	if v.end.LSN < v.size {
		return nil
	}
	return ar.publishArchived(ctx, v.name(v.end.LSN-v.size))
}

// publishArchived sets the attribute on every node, if the file or the nodes have changed, or it has not been set for a
// while.
func (ar *Backfiller) publishArchived(ctx context.Context, last string) error {
	scores := ar.Scores.Last()
	return ar.Attributes.PublishOn(ctx, attribute.Archived, last, scores.Nodes, scores.Ready)
}

// follow stores the archive's end on a standby.
func (ar *Backfiller) follow(ctx context.Context, v *view) error {
	published, err := ar.published(ctx)
	if err != nil {
		return err
	}
	end := v.reachOfLatest(v.end, published)
	return ar.storeEnd(ctx, v, wal.Position{Timeline: v.At(end), LSN: end})
}

func (ar *Backfiller) published(ctx context.Context) (map[string]string, error) {
	return ar.CRM.PrivateOfAll(ctx, ar.Req.Attribute(attribute.Archived.Name))
}

// storeEnd stores the archive's end, if that has advanced.
func (ar *Backfiller) storeEnd(ctx context.Context, v *view, end wal.Position) error {
	if end.LSN <= v.reach(v.end) {
		return nil
	}
	v.end = end
	return ar.DB.NoteArchiveEnd(ctx, end)
}

// forgetEnd is for a node that has nothing to archive. What it knows would later look like the beginning of a gap.
func (ar *Backfiller) forgetEnd(ctx context.Context, v *view) error {
	if v.end.IsZero() {
		return nil
	}
	if err := ar.Attributes.Write(ctx, attribute.Archived, ""); err != nil {
		return err
	}
	return ar.DB.NoteArchiveEnd(ctx, wal.Position{})
}

// PublishStopped publishes what a stopped instance knows of the archive's end, for the next primary. After a restart of
// all nodes attrd knows nothing, and the promoted node may be too new to have stored anything. The marks of a former
// primary also show what it has archived since its last monitor.
func (ar *Backfiller) PublishStopped(ctx context.Context) {
	if err := ar.publishStopped(ctx); err != nil {
		ar.Log.Debugf("the other nodes do not know how far the archive reaches: %v", err)
	}
}

func (ar *Backfiller) publishStopped(ctx context.Context) error {
	end, err := ar.DB.ArchiveEnd()
	if err != nil || end.IsZero() {
		return err
	}
	control, err := ar.DB.Control(ctx)
	if err != nil || control.Segment == 0 {
		return err
	}
	s := segments{size: wal.LSN(control.Segment)}
	if s.History, err = ar.Server.History(end.Timeline); err != nil {
		return err
	}
	if ar.Server.WasPrimary(control.State) && control.Timeline == end.Timeline { // so it has reviewed its marks
		files, err := ar.DB.WALFiles(s.History)
		if err != nil {
			return err
		}
		end.LSN = max(end.LSN, s.archivedByMarks(files))
	}
	if end.LSN < s.size {
		return nil
	}
	return ar.publishOwn(ctx, s.name(end.LSN-s.size))
}

// publishOwn sets the attribute on this node only.
func (ar *Backfiller) publishOwn(ctx context.Context, last string) error {
	return ar.Attributes.Write(ctx, attribute.Archived, last)
}
