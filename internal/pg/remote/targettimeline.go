package remote

import (
	"time"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

// StaleTargetTimeline returns the recovery target timeline of a standby if the primary's history does not contain it
// and a restart would help; otherwise 0. files are its history files in ascending order, and started is when it was
// started.
//
// At startup a standby targets the last timeline in the unbroken run of history files in pg_wal (findNewestTimeLine in
// PostgreSQL's timeline.c). Later it switches only to descendants of that one (rescanLatestTimeLine in xlogrecovery.c,
// in xlog.c until 14). That timeline may never have begun: a node that loses power during its promotion leaves the
// history file behind without any WAL. The primary's timeline does not descend from it, so the standby never requests
// its WAL.
//
// So the target is the last file that was there at the start, or one that arrived later. Which of them is not known,
// because that depends on when PostgreSQL looked. Any that the primary's history lacks counts, even if a later one is
// in that history.
//
// A restart targets the primary's timeline if its history file is the last one and arrived after the current start.
func StaleTargetTimeline(
	files []datadir.HistoryFile, replayed wal.Timeline, started time.Time, theirs wal.History,
) wal.Timeline {
	var stale datadir.HistoryFile
	newest := datadir.HistoryFile{History: wal.History{Timeline: replayed}}
	for _, file := range files {
		t := file.History.Timeline
		if t != newest.History.Timeline+1 {
			continue
		}
		switch newest = file; {
		case t >= theirs.Timeline, !file.History.IsAncestor(replayed):
		case !theirs.IsAncestor(t):
			stale = file
		case !file.Modified.After(started):
			stale = datadir.HistoryFile{} // the start has passed over the earlier files
		}
	}
	if newest.History.Timeline != theirs.Timeline || started.IsZero() || !newest.Modified.After(started) ||
		stale.Modified.After(newest.Modified) {
		return 0
	}
	return stale.History.Timeline
}

// staleTargetTimeline applies StaleTargetTimeline to this standby. Nothing can be concluded until replay has reached
// the end of the WAL that pg_wal and the archive held at its start.
func (cl *Client) staleTargetTimeline(f StandbyState, theirs wal.History) (wal.Timeline, error) {
	if !f.Complete {
		return 0, nil
	}
	files, err := cl.dir.HistoryFiles()
	if err != nil {
		return 0, err
	}
	return StaleTargetTimeline(files, f.Replayed.Timeline, f.Started, theirs), nil
}
