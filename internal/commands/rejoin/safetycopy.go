package rejoin

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/newdata"
)

// errPrevented marks an obstacle that has come up since the plan was made. The next survey sees it, too, and waits.
var errPrevented = errors.New("nothing was changed")

// keepSafetyCopy copies the data before an automatic repair makes them unusable, unless two other nodes hold their WAL.
// It counts anew, because the plan may be hours old, and a standby may have come or gone.
func (r *rejoiner) keepSafetyCopy(ctx context.Context, work InPlaceWork) error {
	if !r.automatic || !r.plan.Destroys || work.SafetyCopy() != "" || work.Changed() {
		return nil
	}
	if now, err := r.look(ctx); err == nil && len(assess.StandbysWith(&now, r.found.Upstream, r.plan.Fork.LSN)) > 0 {
		return nil
	}
	if r.plan.NoSafetyCopy != "" {
		return fmt.Errorf("%s: %w", assess.NoSafetyCopyText(r.plan.NoSafetyCopy, r.plan.Primary), errPrevented)
	}
	r.say("copies the data as a way back, since no node but %s is known to hold its commits", r.plan.Primary)
	r.meter.Start("copied")
	total := r.found.DataDirState.Files.Bytes
	if err := work.KeepSafetyCopy(ctx, r.Call.Now(), r.plan.Fork, r.plan.SavedWAL,
		func(done uint64) { r.meter.Update(done, total) }); err != nil {
		return fmt.Errorf("the data cannot be copied as a way back: %w", err)
	}
	r.say("the way back is in %s", work.SafetyCopy())
	return nil
}

// putBack restores half-changed data from their safety copy, if they have one. After an interruption the next repair
// does that.
func (r *rejoiner) putBack(ctx context.Context, work InPlaceWork) error {
	back := work.SafetyCopy()
	if ctx.Err() != nil || back == "" {
		return nil
	}
	done, err := work.PutBack(ctx)
	if err != nil {
		return fmt.Errorf("the data cannot be put back from %s: %w", back, err)
	}
	if done {
		r.say("has put the data back from %s", back)
	}
	return nil
}

// verifyFiles has the primary open its files once more, just before pg_rewind's first change.
func (r *rejoiner) verifyFiles(ctx context.Context) error {
	all, _, err := r.trySourceFiles(ctx)
	if len(all) > 0 {
		return r.preventedBy(all)
	}
	return err
}

// trySourceFiles returns the obstacles among the primary's files. tried is false if the role may not open them.
func (r *rejoiner) trySourceFiles(ctx context.Context) (all []newdata.Obstacle, tried bool, err error) {
	if !r.found.MayTrySource() {
		return nil, false, nil
	}
	if all, err = r.tryFiles(ctx); err != nil {
		return nil, false, fmt.Errorf("the files of %s could not be tried: %w", r.plan.Primary, err)
	}
	return all, true, nil
}

func (r *rejoiner) preventedBy(all []newdata.Obstacle) error {
	return fmt.Errorf("%s: %w", diagnosis.SourceObstaclesText(all, r.plan.Primary, r.found.Instance.User.Name),
		errPrevented)
}

// sourcePolls is how many pauses of a wait lie between two questions of whileSourceLasts.
const sourcePolls = 4

// whileSourceLasts runs a program that fetches from the primary, and ends it when that is silent and Pacemaker has
// given it up. A node without power closes no connection, so the program would wait for an hour, with the data
// half-changed.
func (r *rejoiner) whileSourceLasts(ctx context.Context, run func(context.Context) error) error {
	running, end := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		slow := procedure.Runner{Every: sourcePolls * r.Every}
		for slow.Pause(running); running.Err() == nil; slow.Pause(running) {
			if _, silent := survey.Bounded(running, assess.SourceWait, r.askRewind); silent == nil {
				continue
			}
			if gone := r.checkSilentPrimary(running, nil, 0); gone != nil {
				end(fmt.Errorf("%w: %w", newdata.ErrConnectionLost, gone))
			}
		}
	})
	err := run(running)
	end(nil)
	watching.Wait()
	if cause := context.Cause(running); err != nil && errors.Is(cause, newdata.ErrConnectionLost) {
		return cause
	}
	return err
}
