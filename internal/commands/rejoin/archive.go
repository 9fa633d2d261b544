package rejoin

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/text/console"
)

// archiveWait bounds the archiving that is done before the data are changed.
const archiveWait = 10 * time.Minute

// unarchived returns the WAL files that this node has not archived as the primary, split at the timeline fork. The new
// primary may lack the shared ones. The diverged ones must not be archived, because a restore would follow them.
func unarchived(f assess.Facts) (shared, diverged []string) {
	if !f.Archives {
		return nil, nil
	}
	return clusterWAL(f).Split(f.DataDirState.Unarchived)
}

func clusterWAL(f assess.Facts) datadir.ClusterWAL {
	log := datadir.ClusterWAL{History: f.Upstream.History, Segment: cmp.Or(f.Disk.Segment, f.DataDirState.Segment)}
	if d := cmp.Or(f.Upstream.Divergence, f.Asked.Divergence); d != nil {
		log.Left = d.Left
	}
	return log
}

// archive runs archive_command for the shared WAL files, and keeps the segments that it does not take. The agent
// archives those later. Half-changed data may have the primary's files, and its own were kept before the change.
func (r *rejoiner) archive(ctx context.Context) (err error) {
	r.runArchiveCommand(ctx)
	if r.found.DataDirState.Changed {
		return nil
	}
	if r.result.keptUnarchived, err = r.work.KeepUnarchived(ctx, clusterWAL(r.found)); err != nil {
		return fmt.Errorf("the WAL that this node has not archived cannot be kept, so the data was not changed; "+
			"repair the archive, or free disk space: %w", err)
	}
	if r.plan.NoCopy && r.plan.Way == assess.ByRewind {
		if err := r.work.MakeRoom(ctx, clusterWAL(r.found)); err != nil {
			r.say("the old WAL stays: %s", console.FirstLine(err))
		}
	}
	return nil
}

func (r *rejoiner) runArchiveCommand(ctx context.Context) {
	var left []string
	if left, r.result.Withheld = unarchived(r.found); len(left) == 0 {
		return
	}
	r.say("archive_command gets %s", filesNamed(left))
	ctx, cancel := context.WithTimeout(ctx, archiveWait)
	defer cancel()
	db := r.found.Instance.Instance
	refused, err := left, db.Withhold(clusterWAL(r.found))
	if err == nil {
		refused, err = db.Archive(ctx, left)
	}
	r.result.Archived, r.result.Unarchived = len(left)-len(refused), refused
	if err != nil {
		r.say("not archived: %s", console.FirstLine(err))
	}
}

func filesNamed(names []string) string {
	return console.Plural(len(names), "WAL file") + " that this node had not archived: " + firstToLast(names)
}

// withheldText describes the diverged WAL files, and why they are not archived.
func withheldText(names []string) string {
	return console.Plural(len(names), "WAL file") + " past the fork, which a restore would follow: " +
		firstToLast(names)
}

func firstToLast(names []string) string {
	if len(names) == 1 {
		return names[0]
	}
	return names[0] + " to " + names[len(names)-1]
}

// archiveText writes what became of the old data's unarchived WAL.
func (v View) archiveText(e *console.Ending) {
	if v.Archived > 0 {
		e.Line("the archive has got %s of this node's", console.Plural(v.Archived, "WAL file"))
	}
	if len(v.Unarchived) > 0 {
		e.Line("archive_command did not take %s; the archive may have them", filesNamed(v.Unarchived))
	}
	if v.keptUnarchived != "" {
		e.Line("unarchived WAL is kept in %s; the agent removes it when the archive has it", v.keptUnarchived)
	}
	if len(v.Withheld) > 0 {
		e.Line("the archive has not got %s", withheldText(v.Withheld))
	}
	switch {
	case v.Partial == "":
	case v.Kept == "":
		e.Line("the last WAL file of the old data was not complete, is in no archive, and is gone with it: %s",
			v.Partial)
	default:
		e.Line("the last WAL file of the old data is not complete, and in no archive: %s", v.Partial)
	}
}

// lastWALFile returns the path of the segment that contains the end of WAL.
func lastWALFile(end wal.Position, control datadir.ControlData) string {
	if end.IsZero() || control.Segment == 0 {
		return ""
	}
	return "pg_wal/" + end.SegmentFile(control.Segment)
}
