package archive

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/wal"
)

// publishArchived sets the attribute on every node, if the file or the nodes have changed, or it has not been set for a
// while.
func (ar *Keeper) publishArchived(ctx context.Context, last string) {
	ctx, cancel := context.WithTimeout(ctx, timing.MonitorQueryTimeout)
	defer cancel()
	scores := ar.Scores.Last()
	if err := ar.Attributes.PublishOn(ctx, attribute.Archived, last, scores.Nodes, scores.Ready); err != nil {
		ar.Log.Debugf("the other nodes do not know how far the archive reaches: %v", err)
	}
}

// PublishAtShutdown publishes the last archived file after a primary's shutdown, during which its archiver has made
// more progress.
func (ar *Keeper) PublishAtShutdown(ctx context.Context, t wal.Timeline) {
	h, err := ar.Server.History(t)
	if err != nil {
		return
	}
	files, err := ar.DB.WALFiles(h)
	if last, _ := progress(files, t); err == nil && last != "" && isArchiving(files, t) {
		err = ar.Attributes.Write(ctx, attribute.Archived, last)
	}
	if err != nil {
		ar.Log.Debugf("the other nodes do not know how far the archive reaches: %v", err)
	}
}

// isArchiving reports whether a primary on timeline t archives. If it does, its own files have marks.
func isArchiving(files []datadir.WALFile, t wal.Timeline) bool {
	return slices.ContainsFunc(files, func(f datadir.WALFile) bool { return f.Timeline() == t })
}

// lastPublished returns the latest of the published files that belong to an ancestor of h.
func lastPublished(published map[string]string, h wal.History) (last string) {
	for _, name := range published {
		if h.IsAncestor(datadir.WALFile{Name: name}.Timeline()) {
			last = max(last, name)
		}
	}
	return last
}

// progress returns the file up to which the archive has all WAL of a primary on timeline t, or "" if that is unknown.
// pending are the files of earlier timelines that the archive may lack.
func progress(files []datadir.WALFile, t wal.Timeline) (last string, pending []string) {
	complete := true
	for _, f := range files {
		complete = complete && f.Mark == datadir.ArchiveDone
		switch {
		case complete && f.IsSegmentOrHistory():
			last = f.Name
		case f.Mark != datadir.ArchiveDone && f.Timeline() < t:
			pending = append(pending, f.Name)
		}
	}
	return last, pending
}
