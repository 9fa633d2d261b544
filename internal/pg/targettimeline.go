package pg

import (
	"time"

	"pgsqlms/internal/wal"
)

// StaleTargetTimeline returns the recovery target timeline of a standby if the primary's history does not contain it and a
// restart would help; otherwise 0. files are its history files in ascending order, and started is when it was started.
//
// At startup a standby targets the last timeline in the unbroken run of history files in pg_wal (findNewestTimeLine in
// PostgreSQL's timeline.c). Later it switches only to descendants of that one (rescanLatestTimeLine in xlogrecovery.c, in
// xlog.c until 14). That timeline may never have begun: a node that loses power during its promotion leaves the history file
// behind without any WAL. The primary's timeline does not descend from it, so the standby never requests its WAL.
//
// A restart targets the primary's timeline if its history file is the last one and arrived after the current start.
func StaleTargetTimeline(files []HistoryFile, replayed wal.Timeline, started time.Time, theirs wal.History) wal.Timeline {
	var target HistoryFile
	newest := HistoryFile{History: wal.History{Timeline: replayed}}
	for _, file := range files {
		if file.History.Timeline != newest.History.Timeline+1 {
			continue
		}
		if newest = file; file.History.IsAncestor(replayed) && file.History.Timeline < theirs.Timeline {
			target = file
		}
	}
	switch t := target.History.Timeline; {
	case newest.History.Timeline != theirs.Timeline, started.IsZero(), !newest.Modified.After(started):
		return 0
	case t == 0, theirs.IsAncestor(t), target.Modified.After(newest.Modified):
		return 0
	default:
		return t
	}
}

// staleTargetTimeline applies StaleTargetTimeline to this standby. Nothing can be concluded until replay has reached the end of
// the WAL that pg_wal and the archive held at its start.
func (i *Instance) staleTargetTimeline(f standbyState, theirs wal.History) (wal.Timeline, error) {
	if !f.complete {
		return 0, nil
	}
	files, err := i.HistoryFiles()
	if err != nil {
		return 0, err
	}
	return StaleTargetTimeline(files, f.replayed.Timeline, f.started, theirs), nil
}
