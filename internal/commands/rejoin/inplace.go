package rejoin

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"pgsqlms/internal/commands/rejoin/assess"
)

// rebuildInPlace repairs the data directory where it is. A failure leaves either the old data, or a work directory that
// prevents a start.
func (r *rejoiner) rebuildInPlace(ctx context.Context) error {
	work := r.work.InPlace()
	err := r.changeInPlace(ctx, work)
	if err == nil && (r.plan.Way != assess.BySweep || r.found.DataDirState.Filled) {
		r.say("puts this node's own files back")
		kept := &r.result.KeptWAL
		if r.result.keptSafetyCopy = work.SafetyCopy() != ""; r.result.keptSafetyCopy {
			kept = &r.result.Kept
		}
		*kept, err = work.Finish(r.Call.Now())
	} else if err != nil {
		err = errors.Join(err, r.putBack(ctx, work))
	}
	return r.cleanUp(err, work.Abandon)
}

// changeInPlace saves what only this node has, and runs pg_rewind, or pg_basebackup if that is planned or pg_rewind
// fails.
func (r *rejoiner) changeInPlace(ctx context.Context, work InPlaceWork) error {
	if r.plan.Way == assess.BySweep {
		return nil
	}
	if r.found.DataDirState.Aside != "" {
		if err := r.work.TakeBack(); err != nil {
			return err
		}
	}
	if err := r.archive(ctx); err != nil {
		return err
	}
	if r.plan.Way == assess.ByRewind {
		if err := r.awaitCheckpoint(ctx, checkpointRequested); err != nil { // it runs during the crash recovery
			return err
		}
	}
	save := r.plan.SavedWAL
	if save.Diverged {
		r.say("saves this node's own files and WAL")
	}
	if err := work.Begin(ctx, save, r.found.UpstreamSQL.Locations); err != nil {
		return err
	}
	if r.plan.Way == assess.ByRewind {
		if err := r.rewindInPlace(ctx, work); err != nil || r.result.Used == assess.ByRewind {
			return err
		}
	}
	return r.cloneInPlace(ctx, work)
}

// rewindInPlace runs pg_rewind, and switches the plan to a new copy if the data do not allow that. A primary that
// cannot be verified says nothing of the data, so they are not removed for it.
func (r *rejoiner) rewindInPlace(ctx context.Context, work InPlaceWork) error {
	if err := r.readClean(ctx); err != nil {
		return err
	}
	if err := r.recover(ctx, r.work.RecoverInPlace); err != nil {
		return r.cloneInstead(ctx, err)
	}
	if err := r.awaitCheckpoint(ctx, checkpointComplete); err != nil {
		return err
	}
	if err := r.keepSafetyCopy(ctx, work); err != nil {
		return err
	}
	if err := r.verifySource(ctx); err != nil {
		return err
	}
	if err := r.verifyFiles(ctx); err != nil {
		return err
	}
	var clearing sync.WaitGroup
	clearing.Go(func() { r.clearFailuresEarly(ctx) })
	defer clearing.Wait()
	rewind := func(ctx context.Context) error { return work.Rewind(ctx, r.found.From, stallWait, r.meter.Update) }
	if err := r.runRewind(func() error { return r.whileSourceLasts(ctx, rewind) }); err != nil {
		if r.plan.cloneFinishes && work.Changed() {
			// with the data put back, the next rewind would fail at the same place
			r.plan.NoClone = ""
		}
		return r.cloneInstead(ctx, err)
	}
	r.result.Used = assess.ByRewind
	return nil
}

func (r *rejoiner) cloneInPlace(ctx context.Context, work InPlaceWork) error {
	if err := r.keepSafetyCopy(ctx, work); err != nil {
		return err
	}
	if err := r.verifyBackup(ctx); err != nil {
		return err
	}
	r.say("removes the old data")
	clone := func(ctx context.Context) error { return work.Clone(ctx, r.clone(), r.found.UpstreamSQL.Locations) }
	return r.runBaseBackup(r.found.DataDirState.DataDir, func() error { return r.whileSourceLasts(ctx, clone) })
}

// inPlaceSteps are the steps that a plan shows for new data in place.
func (p rejoinSteps) inPlaceSteps(add func(string, ...any)) {
	dir := p.DataDirState.DataDir
	if p.SavedWAL.Diverged {
		add("the WAL that only this node has is saved, and kept as %s.before-rejoin-TIME/pg_wal", dir)
	}
	clone := fmt.Sprintf("the data in %s is removed, and pg_basebackup copies %s there%s", dir, p.Source, p.limit)
	if p.Way == assess.ByClone {
		add("%s%s, because %s", clone, p.sizeText(" (about %s)"), p.WhyClone)
		return
	}
	p.checkpointStep(add)
	add("pg_rewind removes what %s does not have, in the data directory itself; the old data is not kept", p.Source)
	if p.NoClone == "" {
		add("if pg_rewind fails, %s", clone)
	} else {
		add("if pg_rewind fails after its first change, the data is unusable until the next rejoin has re-cloned it "+
			"from %s", p.Source)
	}
}
