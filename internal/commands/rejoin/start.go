package rejoin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// clearFailuresEarly clears the resource's failures during a rewind in place, while the constraint still prevents a
// start. Pacemaker then takes over a second to probe the node, and does that during the rewind instead of after it.
// Call it after the crash recovery, which the probe would take for a running server. An error is left to bringUp, which
// clears them again.
func (r *rejoiner) clearFailuresEarly(ctx context.Context) {
	// Beside a person's rejoin, the probe would start the repair process.
	if !r.automatic && survey.Parameters(r.found.Resource).Repair != metadata.RepairOff {
		return
	}
	ctx, cancel := runner.WithTimeout(ctx, survey.ToolWait)
	defer cancel()
	_ = r.crm.Cleanup(ctx, r.found.Resource.Name, r.plan.Node)
}

// bringUp clears the resource's failures on this node, and waits until the instance streams. It clears them even after
// ctx has ended, because they would prevent the start.
func (r *rejoiner) bringUp(ctx context.Context) error {
	resource := r.found.Resource
	bounded, cancel := runner.WithTimeout(context.WithoutCancel(ctx), cli.ConstraintWait)
	err := r.crm.Cleanup(bounded, resource.Name, r.plan.Node)
	cancel()
	if err != nil {
		//nolint:staticcheck // a name
		return fmt.Errorf("Pacemaker did not forget the failures of %s here: %w; to do: %s", resource.Name, err,
			diagnosis.Cleanup(resource.Name, r.plan.Node))
	}
	r.say("Pacemaker clears the failures here, and starts PostgreSQL")
	if err := r.awaitStreaming(ctx); err != nil {
		return err
	}
	// Clear the status now. Until the next monitor does, the node would still be shown as diverged.
	bounded, cancel = runner.WithTimeout(context.WithoutCancel(ctx), survey.ToolWait)
	defer cancel()
	_ = r.Call.ShowStatus(bounded, r.plan.Node, resource.Name, nodereport.Status{})
	return nil
}

func (r *rejoiner) awaitStreaming(ctx context.Context) error {
	resource, cleaned := r.found.Resource, r.Call.Now()
	wait := procedure.TimeoutOf(resource, metadata.Start) + 2*procedure.TimeoutOf(resource, metadata.Notify) +
		procedure.StreamWait
	bounded, cancel := context.WithCancel(ctx)
	defer cancel()
	over := time.AfterFunc(wait, cancel)
	defer over.Stop()
	var replay newdata.Replay
	var compared time.Time
	missing, err := r.Eagerly().Poll(bounded, func(ctx context.Context) (missing, fatal error) {
		doubt, missing := r.checkStreaming(ctx)
		if missing != nil && replay.MovesOn(r.catchesUpAt(ctx), time.Now()) {
			over.Reset(wait)
		}
		if missing == nil {
			r.say("%s", strings.TrimSuffix("it streams; "+doubt, "; "))
			return nil, nil
		}
		if r.result.promoted = r.wasPromoted(ctx); r.result.promoted {
			r.say("it has taken over from %s", r.plan.Primary)
			return nil, nil
		}
		if r.awaitsOnlyDelay(ctx) {
			r.say("it is delayed, and streams when it has replayed the WAL that it holds")
			return nil, nil
		}
		if r.Call.Now().Sub(cleaned) <= settleWait {
			return missing, nil
		}
		if r.Call.Now().Sub(compared) > settleWait { // it reads the WAL
			fatal, compared = r.refuseRemovedWAL(ctx), r.Call.Now()
		}
		if fatal = cmp.Or(fatal, r.superviseStart(ctx)); fatal != nil {
			return nil, fatal
		}
		return missing, nil
	})
	if missing != nil {
		return fmt.Errorf("not within %s: %w%s", console.Duration(wait), missing, r.primaryRefusal(ctx))
	}
	return err
}

// catchesUpAt returns the WAL segment of a replay that may take hours; empty for any other. That is the WAL which was
// written during a copy, before which the instance accepts no connections, and after a restore that of the archive.
func (r *rejoiner) catchesUpAt(ctx context.Context) (segment string) {
	if r.plan.Backup != "" || query.IsStartingUp(r.last.Err) {
		segment, _ = survey.Bounded(ctx, survey.ToolWait, r.askReplay)
	}
	return segment
}

// superviseStart returns the action that has failed here, if Pacemaker shows one, and removes what keeps Pacemaker from
// trying the start. That is a late fail count, or the constraint, if it has come back with the CIB of a returning node.
// The constraint stays in a minority, whose CIB could otherwise replace the majority's.
func (r *rejoiner) superviseStart(ctx context.Context) error {
	state, err := r.state(ctx)
	if err != nil {
		return nil // the next check asks again
	}
	if state.Quorum && slices.ContainsFunc(state.Bans, func(b crm.Ban) bool { return b.ID == r.constraint() }) &&
		r.unbanOnce(ctx) == nil {
		r.say("the constraint has come back with another node's CIB, and is removed again")
	}
	if f, failed := state.NewFailure(crm.State{}, r.plan.Node, r.found.Resource.Name); failed {
		return fmt.Errorf("%s failed: %s", f.Operation, cmp.Or(f.Reason, f.Text))
	}
	// A fail count goes through attrd, and can arrive after the cleanup that has removed its failed action.
	if name := r.found.Resource.Name; state.IsBannedByFailures(name, r.plan.Node) {
		bounded, cancel := runner.WithTimeout(ctx, cli.ConstraintWait)
		defer cancel()
		if r.crm.Cleanup(bounded, name, r.plan.Node) == nil {
			r.say("a failure was counted after the cleanup, and is cleared, too")
		}
	}
	return nil
}

// refuseRemovedWAL returns an error if the new data run and can never become consistent, because the primary has
// removed the WAL for that. Commits may wait for this standby, so the next repair should not be put off.
func (r *rejoiner) refuseRemovedWAL(ctx context.Context) error {
	if r.found.Restore != "" || !query.IsStartingUp(r.last.Err) {
		return nil
	}
	q, now := r.queries(), assess.Facts{}
	now.Local = r.last
	now.Processes, now.ProcessesErr = q.Processes(ctx)
	if now.Disk, now.DiskErr = survey.Bounded(ctx, survey.ToolWait, q.RejoinControl); now.Disk.BackupStart == 0 {
		return nil
	}
	held := now.ReadWAL(ctx, q)
	source, err := survey.Bounded(ctx, assess.SourceWait, func(ctx context.Context) (remote.Source, error) {
		return held.CompareWith(ctx, q, r.found.From)
	})
	if err == nil && now.EndsEarly && source.Cause.Removed() {
		return fmt.Errorf("the primary has removed WAL that the new data need (%s)", source.Refusal)
	}
	return nil
}

// wasPromoted reports whether Pacemaker has made the instance the primary, as it may if the source is lost just after
// the rejoin.
func (r *rejoiner) wasPromoted(ctx context.Context) bool {
	if !r.last.OK() || r.last.Report.InRecovery {
		return false
	}
	state, err := r.state(ctx)
	return err == nil && slices.Equal(state.Promoted(r.found.Resource.Name), []string{r.plan.Node})
}

// awaitsOnlyDelay reports whether nothing but its delay keeps the standby from streaming.
func (r *rejoiner) awaitsOnlyDelay(ctx context.Context) bool {
	if !r.last.OK() || !r.last.Report.AwaitsDelay() {
		return false
	}
	asked, err := survey.Bounded(ctx, assess.SourceWait, r.askUpstream)
	return err == nil && asked.Delayed && asked.LetsStream()
}

// primaryRefusal returns the primary's reason for refusing a standby that runs and does not stream; empty if there is
// none. It does not ask for a streaming standby, whose slot is in use.
func (r *rejoiner) primaryRefusal(ctx context.Context) string {
	last := r.last.Report
	if !r.last.OK() || !last.InRecovery || last.Receiver != nil && last.Receiver.Status == "streaming" {
		return ""
	}
	asked, err := survey.Bounded(ctx, assess.SourceWait, r.askUpstream)
	switch {
	case err != nil:
		return "; the primary does not answer it: " + console.FirstLine(err)
	case asked.Refusal != "":
		return "; the primary says: " + asked.Refusal
	}
	return ""
}

// checkStreaming returns what the instance lacks to be a standby that streams from the primary, by the same rule that
// finds nothing to repair (assess.Facts.Streams). If it streams, doubt says what could not be verified.
func (r *rejoiner) checkStreaming(ctx context.Context) (doubt string, missing error) {
	bounded, cancel := runner.WithTimeout(ctx, survey.InstanceWait)
	defer cancel()
	now := r.found
	now.Local.Report, now.Local.Err = r.askSelf(bounded)
	r.last = now.Local
	if query.IsStartingUp(now.Local.Err) {
		now.Disk, now.DiskErr = survey.Bounded(ctx, survey.ToolWait, r.queries().RejoinControl)
	}
	if now.Local.OK() && now.Local.Report.Receiver != nil || query.IsStartingUp(now.Local.Err) {
		asked, stop := runner.WithTimeout(ctx, survey.NeighbourWait)
		defer stop()
		now.Others, now.ByAddress = map[string]survey.Answer{now.Source: r.askPrimary(asked, now)}, survey.Answer{
			Err: survey.ErrNotAsked,
		}
	}
	return now.StreamsAgain()
}
