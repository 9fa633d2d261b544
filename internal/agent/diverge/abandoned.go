package diverge

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

// RemoveAbandonedTimelines removes the history files that keep a stopped standby from starting although it has not
// diverged.
//
// Example: n2 begins timeline 6 at LSN 200. n3 has replayed timeline 5 up to LSN 300, and its WAL receiver fetches the
// history file of timeline 6 before it finds that it cannot follow. n2 is fenced, and n1 begins timeline 7 at LSN 400
// of timeline 5, so n3 could follow n1. But at the next start of n3, PostgreSQL targets the newest file, and gives up
// ("requested timeline is not a child of this server's history"). So n3 never fetches the history of timeline 7.
//
// Without the file the instance is as if it had never met n2, so this comes before the checks for a divergence. A
// failure is only logged: PostgreSQL's refusal then says what is wrong.
func (d *Detector) RemoveAbandonedTimelines(ctx context.Context, control datadir.ControlData) {
	refused := d.refusedTimelines(control)
	if len(refused) == 0 || d.Server.MayBeBackup() {
		return
	}
	var facts Facts
	follows := d.decide(ctx, RefusedTimeline, &facts).Outcome == Follows

	// The record must be on a later timeline than the files. A record of an earlier timeline may be outdated: in the
	// example, timeline 6 could still be the cluster's, and the file would rightly keep n3 from starting. Nor may the
	// record's timeline have the file's number: n1 and n2 would both be primaries of a timeline 6, and
	// RefuseOldPrimary, which compares the numbers, could not tell that n2 has been replaced.
	if !follows || facts.Local.Record.History.Timeline <= refused[0] {
		d.Log.Infof("PostgreSQL refuses the timeline of pg_wal/%s. The file stays: it is not shown that the cluster "+
			"is on a later timeline, and that this node has not diverged from it", refused[0].HistoryFile())
		return
	}
	for _, timeline := range refused {
		if err := d.DB.RemoveHistory(ctx, timeline); err != nil {
			d.Log.Warnf("the history file of an abandoned timeline cannot be removed: %v", err)
			return
		}
		d.Log.Warnf("removed pg_wal/%s, with which PostgreSQL does not start: this node has no WAL of timeline %d, "+
			"and the cluster has gone on to timeline %d without it",
			timeline.HistoryFile(), timeline, facts.Local.Record.History.Timeline)
	}
}

// refusedTimelines returns the timelines whose history does not contain the point that the instance has replayed, from
// the timeline that PostgreSQL would target down to the first that it can follow. The target is the last of a run of
// history files without a gap (findNewestTimeLine in timeline.c).
func (d *Detector) refusedTimelines(control datadir.ControlData) (refused []wal.Timeline) {
	replayed := control.Replayed()
	replayed.LSN = max(replayed.LSN, control.Checkpoint+1) // the checkpoint record must begin before a switch point
	for timeline := control.LatestTimeline() + 1; ; timeline++ {
		switch history, err := d.DB.History(timeline); {
		case errors.Is(err, fs.ErrNotExist):
			return refused
		case err != nil:
			return nil
		case history.IsPlaceholder(): // which no start targets
		case history.Contains(replayed):
			refused = nil
		default:
			refused = slices.Insert(refused, 0, timeline)
		}
	}
}
