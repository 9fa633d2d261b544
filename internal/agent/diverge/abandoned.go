package diverge

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/wal"
)

// RemoveAbandonedTimelines removes the history files that keep a stopped standby from starting although it has not diverged.
//
// A WAL receiver fetches a primary's history files before it finds that it cannot follow. If that primary was fenced, the cluster
// may go on without its timeline. At the next start PostgreSQL targets the newest file, and gives up ("requested timeline is not a
// child of this server's history"), so it never fetches the cluster's. Without the file the instance is as if it had not met that
// primary, so this comes before all checks of a start. A failure is only logged: PostgreSQL's refusal then says what is wrong.
func (j *Judge) RemoveAbandonedTimelines(ctx context.Context, control datadir.ControlData) {
	refused := j.refusedTimelines(control)
	if len(refused) == 0 || j.Server.MayBeBackup() {
		return
	}
	var f Facts
	follows := j.decide(ctx, RefusedTimeline, &f).Outcome == Follows
	// A record of an earlier timeline may be outdated. With the same number, RefuseOldPrimary could not tell the two primaries apart.
	if !follows || f.Local.Record.History.Timeline <= refused[0] {
		j.Log.Infof("PostgreSQL refuses the timeline of pg_wal/%s. The file stays: it is not shown that the cluster is on a later "+
			"timeline, and that this node has not diverged from it", refused[0].HistoryFile())
		return
	}
	for _, t := range refused {
		if err := j.DB.RemoveHistory(ctx, t); err != nil {
			j.Log.Warnf("the history file of an abandoned timeline cannot be removed: %v", err)
			return
		}
		j.Log.Warnf("removed pg_wal/%s, with which PostgreSQL does not start: this node has no WAL of timeline %d, and the cluster "+
			"has gone on to timeline %d without it", t.HistoryFile(), t, f.Local.Record.History.Timeline)
	}
}

// refusedTimelines returns the timelines whose history does not contain the point that the instance has replayed, from the one that
// PostgreSQL would target down to the first that it can follow. The target is the last of an unbroken run of history files
// (findNewestTimeLine in timeline.c).
func (j *Judge) refusedTimelines(control datadir.ControlData) (refused []wal.Timeline) {
	replayed := control.Replayed()
	replayed.LSN = max(replayed.LSN, control.Checkpoint+1) // the checkpoint record has to begin before a switch point
	for t := control.LatestTimeline() + 1; ; t++ {
		switch h, err := j.DB.History(t); {
		case errors.Is(err, fs.ErrNotExist):
			return refused
		case err != nil:
			return nil
		case h.IsPlaceholder(): // which no start targets
		case h.Contains(replayed):
			refused = nil
		default:
			refused = slices.Insert(refused, 0, t)
		}
	}
}
