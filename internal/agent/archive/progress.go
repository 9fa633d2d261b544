package archive

import (
	"context"
	"slices"
	"strings"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/wal"
)

// attrArchived is the private attribute that names the WAL file up to which the archive is complete. The primary sets it on every node.
const attrArchived = "archived"

// publishArchived sets the attribute on every node, if the file or the nodes have changed, or it has not been set for a while.
func (ar *Keeper) publishArchived(ctx context.Context, last string) {
	st, scores := ar.State.Get(), ar.Scores.Last()
	// The nodes are part of what is compared, because one that was away has lost the attribute.
	published := strings.Join(slices.Concat([]string{last}, scores.Nodes, scores.Ready), " ")
	if st.ArchivePublished == published && system.Within(ar.Host, st.ArchivePublishedAt, timing.RepublishInterval) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.MonitorQueryTimeout)
	defer cancel()
	err := parallel.Each(scores.Nodes, func(node string) error {
		return ar.CRM.SetPrivate(ctx, node, ar.Req.Attribute(attrArchived), last)
	})
	if err != nil {
		ar.Log.Debugf("the other nodes do not know how far the archive reaches: %v", err)
		return
	}
	ar.State.Update(func(st *State) { st.ArchivePublished, st.ArchivePublishedAt = published, ar.Host.Now() })
}

// PublishAtShutdown publishes the last archived file after a primary's shutdown, during which its archiver has made more progress.
func (ar *Keeper) PublishAtShutdown(ctx context.Context, self string, t wal.Timeline) {
	h, err := ar.Server.History(t)
	if err != nil {
		return
	}
	files, err := ar.DB.WALFiles(h)
	if last, _ := progress(files, t); err == nil && last != "" && isArchiving(files, t) {
		err = ar.CRM.SetPrivate(ctx, self, ar.Req.Attribute(attrArchived), last)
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

// progress returns the file up to which the archive has all WAL of a primary on timeline t, or "" if that is unknown. pending are
// the files of earlier timelines that the archive may lack.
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
