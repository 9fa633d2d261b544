package rejoin

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/text/console"
)

// rebuild makes the new data and moves them into place. A failure leaves either the old data unchanged, or a work
// directory that prevents a start.
func (r *rejoiner) rebuild(ctx context.Context) error {
	if err := r.awaitStopped(ctx); err != nil {
		return err
	}
	if r.plan.Way != assess.BySweep {
		if err := r.awaitOffList(ctx); err != nil {
			return err
		}
	}
	if r.begun = true; r.plan.InPlace {
		return r.rebuildInPlace(ctx)
	}
	if err := r.rebuildBeside(ctx); err != nil {
		return r.cleanUp(err, r.work.Beside().Abandon)
	}
	r.ready = true
	return nil
}

func (r *rejoiner) rebuildBeside(ctx context.Context) (err error) {
	if err := r.work.TakeBack(); err != nil {
		return err
	}
	if r.plan.Way != assess.BySweep {
		if err := r.archive(ctx); err != nil {
			return err
		}
	}
	switch r.plan.Way {
	case assess.BySweep:
		r.say("removes %s", r.work.Dir())
		unfinished, err := r.work.Beside().Abandon()
		if err == nil && unfinished {
			err = errNotWhole
		}
		return err
	case assess.ByRewind:
		if err := r.beforeRewind(ctx); err != nil {
			return err
		}
	}
	if err := r.work.Beside().Begin(ctx); err != nil {
		return err
	}
	if err := r.makeData(ctx); err != nil {
		return err
	}
	r.say("puts the new data in place, with this node's own files")
	if r.result.Kept, err = r.work.Beside().Finish(r.plan.Keep, r.Call.Now()); (err == nil || r.result.Kept != "") &&
		r.found.Archives {
		r.result.Partial = lastWALFile(r.found.End, r.found.Disk.ControlData)
	}
	return err
}

var errNotWhole = errors.New("the data are not whole, and what was put aside of them stays")

// cleanUp removes what a rebuild that ended with err has left, as far as it is of no use. It returns nil if the data
// are ready.
func (r *rejoiner) cleanUp(err error, abandon func() (unfinished bool, err error)) error {
	unfinished, left := abandon()
	switch {
	case unfinished || left != nil:
		r.result.HalfDone, r.result.Placed = r.work.Dir(), r.work.Placed()
		return cmp.Or(errors.Join(err, left), errNotWhole)
		// Once the new data is placed, only the cleanup can have failed, and that has succeeded now.
	case err != nil && !r.work.Placed():
		return err
	}
	r.ready = true
	return nil
}

// makeData makes the new data as planned, and falls back to a new copy if pg_rewind fails.
func (r *rejoiner) makeData(ctx context.Context) error {
	if r.plan.Way == assess.ByRewind {
		err := r.rewind(ctx)
		if err == nil {
			r.result.Used = assess.ByRewind
			return nil
		}
		if err := r.cloneInstead(ctx, err); err != nil {
			return err
		}
		if err := r.work.Beside().Discard(); err != nil {
			return err
		}
	}
	if r.plan.Backup != "" {
		return r.restore(ctx)
	}
	if r.plan.NoRoom {
		if err := r.drop(ctx); err != nil {
			return err
		}
	}
	return r.runBaseBackup(r.work.Dir(), func() error { return r.work.Beside().Clone(ctx, r.clone()) })
}

func (r *rejoiner) clone() newdata.Clone {
	return newdata.Clone{
		From: r.found.From, Fast: r.checkpoint, MaxRate: r.plan.MaxRate, Stall: r.copyStall(), Told: r.meter.Update,
	}
}

// runBaseBackup shows the progress of a pg_basebackup into dir, and notes its result.
func (r *rejoiner) runBaseBackup(dir string, run func() error) error {
	r.say("pg_basebackup copies %s to %s%s%s", r.plan.Primary, dir, console.RateLimit(r.plan.MaxRate),
		r.checkpointText())
	r.meter.Start("fetched")
	if err := run(); err != nil {
		if errors.Is(err, newdata.ErrStalled) && r.meter.Done == 0 {
			return r.withCheckpointHint(err)
		}
		return err
	}
	r.result.Used, r.result.Copied = assess.ByClone, r.meter.Done
	r.meter.End()
	return nil
}

// restore makes the new data from a backup. Later WAL comes from the archive, and then from the primary.
func (r *rejoiner) restore(ctx context.Context) error {
	if err := r.verifySource(ctx); err != nil {
		return err
	}
	r.plan.FromBackup.System = r.found.Upstream.System
	if err := r.beforeRestore(ctx); err != nil {
		return err
	}
	r.say("%s restores its last backup to %s", r.plan.Backup, r.work.Dir())
	if err := r.work.Beside().Restore(ctx, r.plan.FromBackup, r.plan.Node, stallWait); err != nil {
		return err
	}
	r.result.Used = assess.ByClone
	return nil
}

// beforeRestore hands the old data to a delta restore, or removes them if there is no room for both.
func (r *rejoiner) beforeRestore(ctx context.Context) error {
	switch {
	case r.plan.DeltaRestore:
		return r.work.Beside().Take()
	case !r.plan.NoRoom:
		return nil
	}
	if err := r.work.Beside().FindBackup(ctx, r.plan.FromBackup); err != nil {
		return err
	}
	r.say("removes the old data")
	return r.work.Beside().Drop()
}

// drop removes the old data to make room.
func (r *rejoiner) drop(ctx context.Context) error {
	if err := r.verifyBackup(ctx); err != nil {
		return err
	}
	r.say("removes the old data")
	return r.work.Beside().Drop()
}

// verifyBackup checks, as far as possible, that pg_basebackup would succeed.
func (r *rejoiner) verifyBackup(ctx context.Context) error {
	if err := r.verifySource(ctx); err != nil {
		return err
	}
	d := r.found.DataDirState
	all, err := newdata.CloneTrial{
		Connect: r.tryBackup, ConnectWait: assess.SourceWait, Files: r.trySourceFiles, Backup: r.readTrialBackup,
		HasData: d.Exists && !d.Changed && !r.found.Damaged(),
	}.Run(ctx)
	if len(all) > 0 {
		err = r.preventedBy(all)
	}
	if err != nil {
		return fmt.Errorf("%s would not give pg_basebackup what it needs, and the old data were not removed for it: %w",
			r.plan.Primary, err)
	}
	return nil
}

// readTrialBackup reads a whole base backup, and throws it away.
func (r *rejoiner) readTrialBackup(ctx context.Context) error {
	r.say("reads a base backup of %s as a trial, since the role in primary_conninfo may not try its files",
		r.plan.Primary)
	if err := r.readBackup(ctx); err != nil {
		return fmt.Errorf("%w: %w", err, errPrevented)
	}
	return nil
}

// checkpointText describes the checkpoint for which pg_basebackup waits without any output.
func (r *rejoiner) checkpointText() string {
	if r.checkpoint {
		return ""
	}
	return fmt.Sprintf("; it waits for a checkpoint of %s first, some minutes (%s)", r.plan.Primary, checkpointHint)
}
