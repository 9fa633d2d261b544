package archive

import (
	"context"
	"errors"

	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/wal"
)

// Each node stores the archive's end on its disk, because attrd forgets it when all nodes restart. The position has the
// timeline of the primary that has vouched for it. So a primary finds its own timeline there only once it has reviewed
// the marks that it has set as a standby, and has noted what it lacks.

// advance stores and publishes the archive's end on a primary that has made that review.
func (ar *Keeper) advance(ctx context.Context, v *view) error {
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
func (ar *Keeper) publishArchived(ctx context.Context, last string) error {
	scores := ar.Scores.Last()
	return ar.Attributes.PublishOn(ctx, attribute.Archived, last, scores.Nodes, scores.Ready)
}

// follow stores the archive's end on a standby.
func (ar *Keeper) follow(ctx context.Context, v *view) error {
	published, err := ar.published(ctx)
	if err != nil {
		return err
	}
	end := v.reachOfLatest(v.end, published)
	return ar.storeEnd(ctx, v, wal.Position{Timeline: v.At(end), LSN: end})
}

func (ar *Keeper) published(ctx context.Context) (map[string]string, error) {
	return ar.CRM.PrivateOfAll(ctx, ar.Req.Attribute(attribute.Archived.Name))
}

// storeEnd stores the archive's end, if that has advanced.
func (ar *Keeper) storeEnd(ctx context.Context, v *view, end wal.Position) error {
	if end.LSN <= v.reach(v.end) {
		return nil
	}
	v.end = end
	return ar.DB.NoteArchiveEnd(ctx, end)
}

// forgetEnd is for a node that has nothing to archive. What it knows would later look like the beginning of a gap.
func (ar *Keeper) forgetEnd(ctx context.Context, v *view) error {
	if v.end.IsZero() {
		return nil
	}
	if err := ar.Attributes.Write(ctx, attribute.Archived, ""); err != nil {
		return err
	}
	return ar.DB.NoteArchiveEnd(ctx, wal.Position{})
}

// PublishAtShutdown publishes the last archived segment after a primary's shutdown, since its archiver has made
// progress after the last monitor.
func (ar *Keeper) PublishAtShutdown(ctx context.Context, t wal.Timeline) {
	if end, _ := ar.DB.ArchiveEnd(); end.Timeline != t { // it does not archive, or its marks are in doubt
		return
	}
	h, historyErr := ar.Server.History(t)
	files, err := ar.DB.WALFiles(h)
	if last := lastArchived(files); historyErr == nil && err == nil && last != "" && !lacksHistory(files) {
		err = ar.Attributes.Write(ctx, attribute.Archived, last)
	}
	if err := errors.Join(historyErr, err); err != nil {
		ar.Log.Debugf("the other nodes do not know how far the archive reaches: %v", err)
	}
}

// lastArchived returns the last segment before the first one that is not marked as done; empty if there is none.
func lastArchived(files []datadir.WALFile) (last string) {
	for _, f := range files {
		switch {
		case !f.IsSegment():
		case f.Mark != datadir.ArchiveDone:
			return last
		default:
			last = f.Name
		}
	}
	return last
}
