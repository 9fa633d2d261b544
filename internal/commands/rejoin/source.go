package rejoin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
)

// stillPrimary returns an error unless the planned primary is still the only promoted node, by the same rule that chose
// it.
func (r *rejoiner) stillPrimary(state crm.State) error {
	now := r.found.Survey
	now.State = state
	if assess.SourceNode(&now) != r.plan.Primary {
		who := assess.WhoIsPromoted(diagnosis.Of(now))
		return sourceError{fmt.Errorf("%s is no longer the primary: promoted is %s", r.plan.Primary, who)}
	}
	return nil
}

// sourceError is an error that lies with the primary, and says nothing of this node.
type sourceError struct{ error }

func (e sourceError) Unwrap() error { return e.error }

// isSourceLost reports whether a rejoin has failed because the primary was gone, or was replaced.
func isSourceLost(err error) bool {
	return errors.As(err, new(sourceError)) || errors.Is(err, newdata.ErrConnectionLost)
}

// verifySource returns an error unless the planned primary is reachable and unchanged. It is called before old data are
// modified or removed.
func (r *rejoiner) verifySource(ctx context.Context) error {
	state, err := r.state(ctx)
	if err == nil {
		err = r.stillPrimary(state)
	}
	if err != nil {
		return err
	}
	s, err := survey.Bounded(ctx, assess.SourceWait, r.askSource)
	was := r.found.Upstream
	switch {
	case err != nil:
		return sourceError{fmt.Errorf("%s cannot be asked any more: %w", r.plan.Primary, err)}
	case s.Standby:
		return fmt.Errorf("%s is a standby now", r.plan.Primary)
	case s.System != was.System:
		return fmt.Errorf("%s has system identifier %s, expected %s", r.plan.Primary, s.System, was.System)
	case s.End.Timeline != was.End.Timeline:
		return r.promotedAgain(s.End.Timeline)
	}
	return nil
}

// checkpointStage is how far the primary's first checkpoint on its current timeline has come.
type checkpointStage int

const (
	checkpointUnknown   checkpointStage = iota
	checkpointSpread                    // it may take minutes
	checkpointRequested                 // the primary's agent is asked to complete it at once
	checkpointComplete
)

// awaitCheckpoint waits until the primary's checkpoint has reached a stage. It gives up if the primary changes
// or stops answering for a while, because this node is kept down meanwhile.
func (r *rejoiner) awaitCheckpoint(ctx context.Context, stage checkpointStage) error {
	answered := r.Call.Now()
	var check procedure.Condition
	check = func(ctx context.Context) (missing, fatal error) {
		switch source, err := survey.Bounded(ctx, assess.SourceWait, r.askRewind); {
		case err != nil:
			return err, r.checkSilentPrimary(ctx, err, r.Call.Now().Sub(answered))
		case source.Timeline != r.found.Upstream.End.Timeline:
			return nil, r.promotedAgain(source.Timeline)
		case source.CheckpointedOnTimeline():
			return nil, nil
		case r.stage == checkpointUnknown:
			r.stage = checkpointSpread
			complete, err := r.askCheckpoint(ctx, source)
			if err != nil {
				return nil, err
			}
			if complete { // there is no need to pause
				return check(ctx)
			}
		}
		if answered = r.Call.Now(); r.stage >= stage {
			return nil, nil
		}
		return procedure.ErrNotYet, nil
	}
	wait := r.checkpointWait()
	missing, err := r.Eagerly().Await(ctx, wait, check)
	if missing != nil {
		return r.withCheckpointHint(fmt.Errorf("%s has made no checkpoint on its timeline within %s", r.plan.Primary,
			console.Duration(wait)))
	}
	return err
}

// promotedAgain returns the error for a primary that is on another timeline than in the plan.
func (r *rejoiner) promotedAgain(timeline wal.Timeline) error {
	return fmt.Errorf("%s writes timeline %d, expected %d: it was promoted again", r.plan.Primary, timeline,
		r.found.Upstream.End.Timeline)
}

// checkpointWait returns the timeout for the primary's checkpoint. One may be running, and the next begins after it;
// each is spread over checkpoint_timeout at most.
func (r *rejoiner) checkpointWait() time.Duration {
	return max(minCheckpointWait, 2*r.found.Upstream.CheckpointTimeout+checkpointEnd)
}

// copyStall returns how long pg_basebackup may report no progress. It waits for a checkpoint first.
func (r *rejoiner) copyStall() time.Duration {
	if r.checkpoint {
		return stallWait
	}
	return max(stallWait, r.checkpointWait())
}

// withCheckpointHint adds checkpointHint to an error, unless --checkpoint was given.
func (r *rejoiner) withCheckpointHint(err error) error {
	if r.checkpoint {
		return err
	}
	return fmt.Errorf("%w (%s)", err, checkpointHint)
}

// checkSilentPrimary decides about a primary that has not answered for some time. It returns nil to keep waiting.
func (r *rejoiner) checkSilentPrimary(ctx context.Context, why error, since time.Duration) error {
	if state, err := r.state(ctx); err == nil {
		if err := r.stillPrimary(state); err != nil {
			return err
		}
	}
	if since < primaryWait || ctx.Err() != nil {
		return nil
	}
	return sourceError{fmt.Errorf("%s has not answered for %s: %w", r.plan.Primary, console.Duration(primaryWait), why)}
}

// askCheckpoint has the primary make a checkpoint if --checkpoint was given, and reports whether that is complete. A
// role without the right to do so asks the primary's agent.
//
// Before PostgreSQL 15 only a superuser has that right, and later also a role with pg_checkpoint. A rejoin in place
// runs its crash recovery while the agent's checkpoint runs.
func (r *rejoiner) askCheckpoint(ctx context.Context, source remote.RewindSource) (complete bool, err error) {
	hint := checkpointHint
	switch {
	case r.checkpoint && source.MayCheckpoint:
		r.say("asks %s for a checkpoint", r.plan.Primary)
		return true, r.queries().CheckpointAt(ctx, r.found.From)
	case r.checkpoint && r.found.Site.Host != "":
		hint = "the role in primary_conninfo may not ask for it"
	case r.checkpoint:
		ctx, cancel := runner.WithTimeout(ctx, cli.ConstraintWait)
		defer cancel()
		if err := r.crm.SetPrivate(ctx, r.plan.Node, crm.CheckpointAttribute(r.found.Resource.Name),
			source.Timeline.String()); err != nil {
			hint = "the agent there cannot be asked for it: " + console.FirstLine(err)
			break
		}
		r.stage, hint = checkpointRequested, "the agent there is asked for it"
	}
	r.say("waits for %s's first checkpoint on timeline %d (%s)", r.plan.Primary, source.Timeline, hint)
	return false, nil
}
