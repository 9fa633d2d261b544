package archive

import (
	"context"
	"slices"
	"strings"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// attrArchived is a private node attribute: the last file of the log up to which the archive has all, told to every node by the primary.
const attrArchived = "archived"

// publishArchived lets every node know the last file up to which the archive has all.
func (ar *Keeper) publishArchived(ctx context.Context, last string) {
	m, scores := ar.state.Get(), ar.scores.Last()
	told := strings.Join(slices.Concat([]string{last}, scores.Nodes, scores.Ready), " ") // who was away has forgotten it
	if m.ArchivePublished == told && system.Within(ar.host, m.ArchivePublishedAt, timing.RepublishInterval) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.MonitorQueryTimeout)
	defer cancel()
	err := parallel.Each(scores.Nodes, func(node string) error { return ar.crm.SetPrivate(ctx, node, ar.req.Attribute(attrArchived), last) })
	if err != nil {
		ar.log.Debugf("the other nodes do not know how far the archive reaches: %v", err)
		return
	}
	ar.state.Update(func(m *State) { m.ArchivePublished, m.ArchivePublishedAt = told, ar.host.Now() })
}

// PublishAtShutdown is for a primary that was shut down: by then its archiver has come further than its monitors have told.
func (ar *Keeper) PublishAtShutdown(ctx context.Context, self string, t wal.Timeline) {
	h, err := ar.server.History(t)
	if err != nil {
		return
	}
	files, err := ar.db.WALFiles(h)
	if last, _ := reach(files, t); err == nil && last != "" && archives(files, t) {
		err = ar.crm.SetPrivate(ctx, self, ar.req.Attribute(attrArchived), last)
	}
	if err != nil {
		ar.log.Debugf("the other nodes do not know how far the archive reaches: %v", err)
	}
}

// archives says whether a primary on timeline t archives: then its own files have marks.
func archives(files []pg.WALFile, t wal.Timeline) bool {
	return slices.ContainsFunc(files, func(f pg.WALFile) bool { return f.Timeline() == t })
}

// furthest is the last of what was told that is on a history.
func furthest(told map[string]string, h wal.History) (last string) {
	for _, name := range told {
		if h.IsAncestor(pg.WALFile{Name: name}.Timeline()) {
			last = max(last, name)
		}
	}
	return last
}

// reach is the last file up to which the archive has all that a primary on timeline t has, empty if it is not known, and what
// it may lack of the timelines before.
func reach(files []pg.WALFile, t wal.Timeline) (last string, left []string) {
	complete := true
	for _, f := range files {
		complete = complete && f.Mark == pg.ArchiveDone
		switch {
		case complete && f.IsSegmentOrHistory():
			last = f.Name
		case f.Mark != pg.ArchiveDone && f.Timeline() < t:
			left = append(left, f.Name)
		}
	}
	return last, left
}
