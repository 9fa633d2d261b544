package rejoin

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/rejoin/repair"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/text/console"
)

// What the repair process does with the data between its attempts. None of it counts as one.

// putBack restores the data that an interrupted repair has left half-changed, and reports whether it did. It needs no
// primary: the data may be the last copy. With one, they can be rewound again, which costs less than a re-clone.
func (r *repairer) putBack(ctx context.Context, found repairSurvey) bool {
	if !repair.CanPutBack(found.Situation) {
		return false
	}
	found.lock.release()
	lock, err := r.s.Node.Lock(found.Instance)
	if err != nil {
		return false // a manual rejoin has taken over
	}
	defer lock.Close()
	work, back := lock.InPlace(), found.DataDirState.SafetyCopy
	done, err := work.PutBack(ctx)
	if done {
		r.log.Infof("repair: has put the data back from %s", back)
		_, err = work.Abandon()
	}
	if err != nil {
		r.log.Infof("repair: putting the data back from %s has failed: %v", back, err)
	}
	return done
}

// clearUp ends an interrupted repair that has not changed the data, or has only to put this node's own files back. It
// reports whether it did, and needs no primary.
func (r *repairer) clearUp(found repairSurvey) bool {
	if !repair.CanClearUp(found.Situation) {
		return false
	}
	lock, err := r.s.Node.Lock(found.Instance)
	if err != nil {
		return false // a manual rejoin has taken over
	}
	defer lock.Close()
	work := lock.InPlace()
	if found.DataDirState.Filled {
		err = r.finish(found, work)
	}
	unfinished, left := work.Abandon()
	if err = errors.Join(err, left); err != nil || unfinished {
		r.log.Infof("repair: %s stays: %v", lock.Dir(), cmp.Or(err, errors.New("the data are not whole")))
		return false
	}
	r.log.Infof("repair: has removed %s, so that PostgreSQL can be started without a primary", lock.Dir())
	return true
}

// finish completes the new data of the last repair, and adds to its entry what is kept of the old data.
func (r *repairer) finish(found repairSurvey, work InPlaceWork) error {
	all, hasSafetyCopy := journal.Repairs(found.Journal), work.SafetyCopy() != ""
	kept, err := work.Finish(r.c.Now())
	if last := all[len(all)-1]; kept != "" {
		last.Repair.Kept, last.Repair.OnlyWAL = kept, !hasSafetyCopy
		err = errors.Join(err, r.journal.Append(last))
	}
	return err
}

// lastingFailure returns why the planned repair would fail as the last one did; "" if there is no sign of that.
func (r *repairer) lastingFailure(ctx context.Context, found repairSurvey) string {
	if found.plan.Way == assess.ByClone {
		return r.lastingCloneFailure(ctx, found)
	}
	return r.lastingRewindFailure(ctx, found)
}

// lastingCloneFailure reads a whole base backup after a failure, and returns why that fails. Only a role without
// pg_rewind's rights needs it: with them, the plan has tried the primary's files.
func (r *repairer) lastingCloneFailure(ctx context.Context, found repairSurvey) string {
	if found.MayTrySource() || !repair.LastRunFailed(found.Journal) {
		return ""
	}
	found.lock.release()
	if err := r.rejoin(found).readBackup(ctx); err != nil {
		return "pg_basebackup would fail: " + console.FirstLine(err)
	}
	return ""
}

// lastingRewindFailure returns why the last rewind has failed, if a dry run still fails for that cause and no re-clone
// can take its place.
func (r *repairer) lastingRewindFailure(ctx context.Context, found repairSurvey) string {
	failure := repair.LastFailure(found.Journal)
	onlyRewind := found.plan.Way == assess.ByRewind && found.plan.NoClone != ""
	if failure == "" || !onlyRewind || !found.Stopped() || found.Disk.NeedsRecovery() || found.plan.Unreplayed {
		return ""
	}
	found.lock.release()
	lock, err := r.s.Node.Lock(found.Instance)
	if err != nil {
		return ""
	}
	defer lock.Close()
	var again *newdata.ToolError
	if err = lock.Rewindable(ctx, found.From, stallWait); !errors.As(err, &again) || again.Cause() == "" ||
		!strings.Contains(failure, again.Cause()) {
		return ""
	}
	return "pg_rewind would fail as it did before: " + again.Cause()
}

// releaseSafetyCopies cuts the copies that repairs have kept down to their diverged WAL, and corrects the entry of the
// last repair. Call it only when this node is consistent: it holds the WAL up to the fork itself then.
func (r *repairer) releaseSafetyCopies(found repairSurvey, last *journal.Repair) (corrected bool) {
	hasWAL, err := r.s.Node.OldData(found.Instance).ReleaseSafetyCopies(found.Upstream.History)
	if err != nil {
		r.log.Infof("repair: a copy of the old data stays: %s", console.FirstLine(err))
	}
	for back := range hasWAL {
		r.log.Infof("repair: the way back in %s is no longer needed: only its diverged WAL stays, if it has any", back)
		if !last.Ended { // a power loss has kept the repair from naming it
			last.Kept = max(last.Kept, back)
		}
	}
	left, released := hasWAL[last.Kept]
	if !released {
		return false
	}
	if last.OnlyWAL = left; !left {
		last.Kept = ""
	}
	return true
}

// releaseLate is releaseSafetyCopies for data that have become consistent after their repair had ended. They may need
// another repair by now, which would wait for the disk space of the copy.
func (r *repairer) releaseLate(ctx context.Context, found repairSurvey) {
	all := journal.Repairs(found.Journal)
	consistent := found.plan.Nothing || found.plan.Proved && found.Consistent()
	if len(all) == 0 || !consistent || found.FromErr != nil || found.DataDirState.Unfinished {
		return
	}
	if last := all[len(all)-1]; r.releaseSafetyCopies(found, last.Repair) {
		r.record(ctx, found, last)
	}
}
