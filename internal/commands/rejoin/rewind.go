package rejoin

import (
	"context"
	"errors"
	"fmt"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/text/console"
)

// beforeRewind waits for the primary's checkpoint and, if the data were shut down cleanly, makes a dry run of
// pg_rewind. If that fails, it falls back to a new copy.
//
// It waits even on PostgreSQL 16 and later, where pg_rewind finds the timeline without that checkpoint. The rewound
// data would replay from the primary's last restartpoint. A checkpoint that ends during the rewind can remove that WAL,
// and pg_rewind then removes it from the target, too.
func (r *rejoiner) beforeRewind(ctx context.Context) error {
	if err := r.awaitCheckpoint(ctx, checkpointComplete); err != nil {
		return err
	}
	if err := r.readClean(ctx); err != nil || !r.clean {
		return err
	}
	if err := r.rewindable(ctx); err != nil {
		return r.cloneInstead(ctx, err)
	}
	return nil
}

// readClean finds out whether pg_rewind can take the stopped data as they are.
//
// All WAL must have been replayed, because pg_rewind sees none past the minimum recovery point.
func (r *rejoiner) readClean(ctx context.Context) error {
	control, err := r.queries().RejoinControl(ctx)
	r.clean = err == nil && !control.NeedsRecovery() && !r.plan.Unreplayed
	return err
}

func (r *rejoiner) rewindable(ctx context.Context) error {
	r.say("pg_rewind checks whether it is possible")
	return r.work.Rewindable(ctx, r.found.From, stallWait)
}

// cloneInstead switches the plan to a new copy after pg_rewind has failed, if a copy is allowed. It does not for a
// primary that is unreachable or stalled: the data are no worse than before, and a copy would have no source.
func (r *rejoiner) cloneInstead(ctx context.Context, why error) error {
	if ctx.Err() != nil || errors.Is(why, newdata.ErrConnectionLost) || errors.Is(why, newdata.ErrStalled) ||
		errors.Is(why, errPrevented) {
		return why
	}
	if r.plan.NoClone != "" {
		return fmt.Errorf("%w; and a new copy cannot take its place: %s", why, r.plan.NoClone)
	}
	if err := r.verifySource(ctx); err != nil {
		return fmt.Errorf("%w; and no new copy takes its place: %w", why, err)
	}
	r.say("pg_rewind cannot: %s", console.FirstLine(why))
	r.plan.Way, r.plan.WhyClone, r.plan.NoCopy = assess.ByClone, console.FirstLine(why), r.plan.InPlace
	return nil
}

// rewind runs pg_rewind on a copy of the data, or on the data themselves.
func (r *rejoiner) rewind(ctx context.Context) error {
	prepare := r.copyToRewind
	if r.plan.NoCopy {
		prepare = r.takeToRewind
	}
	if err := prepare(ctx); err != nil {
		return err
	}
	return r.runRewind(func() error { return r.work.Beside().Rewind(ctx, r.found.From, stallWait, r.meter.Update) })
}

// runRewind shows the progress of pg_rewind, and notes what it has fetched.
func (r *rejoiner) runRewind(run func() error) error {
	r.say("pg_rewind makes the data follow %s", r.plan.Primary)
	r.meter.Start("rewound")
	if err := run(); err != nil {
		return err
	}
	r.result.Copied += r.meter.Done
	r.meter.End()
	return nil
}

func (r *rejoiner) copyToRewind(ctx context.Context) error {
	r.say("copies the data to %s", r.work.Dir())
	r.meter.Start("copied")
	total := r.found.DataDirState.Size
	if err := r.work.Beside().Copy(ctx, func(done uint64) { r.meter.Update(done, total) }); err != nil {
		return err
	}
	r.result.Copied += r.meter.Done
	r.meter.End()
	return r.recover(ctx, r.work.Beside().Recover)
}

// takeToRewind prepares a rewind in place. It renames the data directory last, so that earlier failures leave it where
// it belongs.
func (r *rejoiner) takeToRewind(ctx context.Context) error {
	if !r.clean {
		if err := r.recover(ctx, r.work.RecoverInPlace); err != nil {
			return err
		}
		if err := r.rewindable(ctx); err != nil {
			return err
		}
	}
	if err := r.verifySource(ctx); err != nil {
		return err
	}
	if err := r.verifyFiles(ctx); err != nil {
		return err
	}
	return r.work.Beside().Take()
}

// recover runs the crash recovery, if the data need one.
func (r *rejoiner) recover(ctx context.Context, work func(context.Context) error) error {
	if r.clean {
		return nil
	}
	bounded, cancel := context.WithTimeout(ctx, recoverWait)
	defer cancel()
	r.say("PostgreSQL completes the crash recovery of the data")
	return work(bounded)
}
