package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/console"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/pg"
	pgrejoin "pgsqlms/internal/pg/rejoin"
	"pgsqlms/internal/survey"
	"pgsqlms/internal/wal"
	"pgsqlms/metadata"
)

// The timeouts of a rejoin that are not derived from the resource's operations.
const (
	minCheckpointWait = 40 * time.Minute // for the primary's checkpoint, see checkpointWait
	checkpointEnd     = 5 * time.Minute  // for the end of a checkpoint, the sync of all files, which PostgreSQL does not spread
	recoverWait       = 2 * time.Hour    // for crash recovery, which reports no progress in single-user mode
	stallWait         = time.Hour        // for pg_rewind or pg_basebackup to report progress; see copyStall
	primaryWait       = time.Minute      // for a primary that does not answer; a failover is complete and visible by then
	streamWait        = 2 * time.Minute  // for a running standby to stream, in addition to its start timeout
	settleWait        = 10 * time.Second // for Pacemaker to clear a failure
)

// checkpointHint is added to messages about waiting for the primary's checkpoint.
const checkpointHint = "--checkpoint asks for it at once"

// rejoiner executes the plan of a rejoin.
type rejoiner struct {
	runner
	crm   *crm.Cluster
	found survey.RejoinFacts
	v     rejoinView

	checkpoint bool // request an immediate checkpoint of the primary

	meter console.Meter
	work  *pgrejoin.Rejoin
	clean bool          // the data were shut down cleanly
	ready bool          // the new data are in place
	last  survey.Answer // the last answer of the instance with the new data

	// Queries of the primary. Tests replace them to simulate its loss.
	askSource  func(context.Context) (pg.Source, error)
	askRewind  func(context.Context) (pg.RewindSource, error)
	askPrimary func(context.Context, survey.RejoinFacts) survey.Answer
	tryBackup  func(context.Context) error

	// Queries of the repaired instance. Tests replace them to simulate a standby that does not stream.
	askSelf     func(context.Context) (pg.Report, error)
	askUpstream func(context.Context) (pg.Upstream, error)

	// replan surveys and plans again. Tests replace it to simulate a change.
	replan func(context.Context) (survey.RejoinFacts, rejoinPlan, error)
}

func newRejoiner(c *call, s survey.Surveyor, o rejoinOptions, found survey.RejoinFacts, v rejoinView) *rejoiner {
	r := &rejoiner{runner: newRunner(c), crm: s.Cluster, checkpoint: o.checkpoint, found: found, v: v}
	r.askSource = func(ctx context.Context) (pg.Source, error) {
		return r.found.Instance.AskSource(ctx, r.found.From, wal.Position{}, wal.Position{})
	}
	r.askRewind = func(ctx context.Context) (pg.RewindSource, error) {
		return r.found.Instance.AskRewindSource(ctx, r.found.From)
	}
	r.askPrimary = func(ctx context.Context, now survey.RejoinFacts) survey.Answer { return now.Ask(ctx, now.From) }
	r.tryBackup = func(ctx context.Context) error { return r.found.Instance.TryBackup(ctx, r.found.From) }
	r.askSelf = func(ctx context.Context) (pg.Report, error) { return r.found.Instance.Report(ctx) }
	r.askUpstream = func(ctx context.Context) (pg.Upstream, error) { return r.found.Instance.AskPrimary(ctx) }
	r.replan = func(ctx context.Context) (survey.RejoinFacts, rejoinPlan, error) {
		return planForRejoin(ctx, s, o, c.now, &idleWait{cluster: s.Cluster, say: func(line string) { r.say("%s", line) }})
	}
	r.meter = console.Meter{Terminal: c.Terminal, Columns: c.style().Columns, Now: c.now}
	if c.output == outputText {
		r.meter.Out = c.Stdout
	}
	return r
}

// runAction locks the data directory, checks the plan again, bans the resource from this node, makes the new data, and
// removes the ban. The ban is removed on every path, even after ctx has ended.
func (r *rejoiner) execute(ctx context.Context) (ExitCode, error) {
	stop := r.begin()
	defer stop()
	var err error
	if r.work, err = r.found.Instance.LockRejoin(); err != nil {
		return r.v.endUnchanged(r.c, outcomeFailed, err.Error())
	}
	defer r.work.Close()
	if o := r.recheckLocked(ctx); o != proceed {
		return r.v.endUnchanged(r.c, o, r.v.Reason)
	}
	uninterrupted := context.WithoutCancel(ctx)
	r.c.constraint.Store(&activeConstraint{constraint: r.v.constraint(), remove: r.unbanOnce, byHand: r.v.clearByHand(), rest: "whatever it has made in " + r.work.Dir() +
		" is left, and keeps PostgreSQL from being started; to do: pgsqlms rejoin, which takes it over"})
	if r.v.OnlyRelease {
		r.ready = true
	} else if err = r.ban(uninterrupted); err == nil {
		err = r.rebuild(ctx)
	}
	r.meter.End()
	r.unban(uninterrupted)
	o := r.conclude(ctx, err)
	r.v.Seconds = r.seconds()
	return r.v.end(r.c, o)
}

// conclude returns the outcome. If the new data are in place, it first has them started and waits until they stream.
func (r *rejoiner) conclude(ctx context.Context, err error) outcome {
	r.v.Left = r.work.Left()
	switch {
	case ctx.Err() != nil && !r.ready:
		r.v.Reason = "interrupted"
		return outcomeInterrupted
	case err != nil:
		r.v.Reason = err.Error()
		return outcomeFailed
	case !r.v.Cleared:
		r.v.Reason = "the constraint keeps Pacemaker from starting it"
		return outcomeNotStreaming
	}
	err = r.bringUp(ctx)
	switch {
	case err == nil:
		return outcomeDone
	case ctx.Err() != nil:
		r.v.Reason, r.v.Placed = "interrupted", r.v.Used != ""
		return outcomeInterrupted
	}
	r.v.Reason = err.Error()
	return outcomeNotStreaming
}

// recheckLocked plans again under the lock, and returns proceed if the plan is unchanged. The confirmation may have come
// hours after the prompt, and another rejoin may have run meanwhile.
func (r *rejoiner) recheckLocked(ctx context.Context) outcome {
	r.say("checks again that nothing has changed")
	was := r.v.rejoinPlan
	found, now, err := r.replan(ctx)
	switch {
	case ctx.Err() != nil:
		r.v.Reason = "interrupted"
		return outcomeInterrupted
	case err != nil:
		r.v.Reason = err.Error()
		return outcomeFailed
	}
	r.found, r.v.rejoinPlan = found, now
	switch changed := was.changedTo(now); {
	case now.Nothing:
		return outcomeNothing
	case changed != "":
		r.v.Reason = "by now " + changed + "; run it again"
		return outcomeRefused
	}
	return proceed
}

// changedTo describes how a later plan differs from the confirmed one; empty if the confirmation still covers it.
func (p rejoinPlan) changedTo(now rejoinPlan) string {
	for _, check := range now.Checks {
		if check.Level == diagnosis.LevelError {
			return check.Sentence() + ", expected " + cmp.Or(check.Expected, "otherwise")
		}
	}
	switch {
	case now.Primary != p.Primary:
		return fmt.Sprintf("the primary is %s, and it was %s", now.Primary, p.Primary)
	case now.Way != p.Way, now.InPlace != p.InPlace, now.OnlyRelease != p.OnlyRelease:
		return fmt.Sprintf("it would be a %s (%s), and it was to be a %s (%s)", now.Way, cmp.Or(now.WhyClone, now.Ailment), p.Way, cmp.Or(p.WhyClone, p.Ailment))
	case (now.DropFirst || now.NoRoom) && !p.DropFirst && !p.NoRoom:
		return "there is no room any more for old and new data side by side"
	case now.LostBytes != nil && (p.LostBytes == nil || *now.LostBytes > *p.LostBytes):
		return "more would be lost: " + now.Lost
	case slices.ContainsFunc(now.LostSlots, func(slot string) bool { return !slices.Contains(p.LostSlots, slot) }):
		return "more would be lost: " + strings.Join(now.LostSlotsText, "; ")
	}
	return ""
}

// ban creates the constraint that keeps the resource from this node. It first verifies that the primary is unchanged,
// because the constraint would demote this node if it had been promoted. A constraint left by a killed rejoin is reused.
func (r *rejoiner) ban(ctx context.Context) error {
	r.say("tells Pacemaker to keep %s away from %s", r.found.Resource.Clone, r.v.Node)
	ctx, cancel := context.WithTimeout(ctx, constraintWait)
	defer cancel()
	state, err := r.crm.State(ctx)
	if err == nil {
		err = r.stillPrimary(state)
	}
	if err != nil {
		return fmt.Errorf("%w; nothing was done", err)
	}
	cib, err := r.crm.CIB(ctx)
	if err != nil {
		return fmt.Errorf("%w; nothing was done", err)
	}
	if slices.ContainsFunc(cib.Locations, r.isOurs) {
		return nil
	}
	return r.crm.Keep(ctx, r.found.Resource.Clone, r.v.Node)
}

func (v rejoinView) constraint() string { return crm.RejoinID(v.Resource, v.Node) }

// unban removes the constraint.
func (r *rejoiner) unban(ctx context.Context) {
	r.v.ClearError, r.v.Cleared = r.c.removeConstraint(ctx)
	if r.v.Cleared {
		r.say("the constraint is removed")
	}
}

func (r *rejoiner) unbanOnce(ctx context.Context) error {
	return removeOnce(ctx, r.crm, func(ctx context.Context) error { return r.crm.Release(ctx, r.found.Resource.Clone, r.v.Node) }, r.isOurs)
}

func (r *rejoiner) isOurs(l crm.Location) bool { return l.ID == r.v.constraint() }

// rebuild makes the new data and moves them into place. A failure leaves either the old data unchanged, or a work directory
// that prevents a start.
func (r *rejoiner) rebuild(ctx context.Context) (err error) {
	if err := r.awaitStopped(ctx); err != nil {
		return err
	}
	defer func() { err = r.cleanUpAfterError(err) }()
	if err := r.work.TakeBack(); err != nil {
		return err
	}
	if r.v.Way != diagnosis.BySweep {
		r.archive(ctx)
	}
	switch r.v.Way {
	case diagnosis.BySweep:
		r.say("removes %s", r.work.Dir())
		unfinished, err := r.work.Abandon()
		if err == nil && unfinished {
			err = errors.New("the data are not whole, and what was put aside of them stays")
		}
		r.ready = err == nil
		return err
	case diagnosis.ByRewind:
		if err := r.beforeRewind(ctx); err != nil {
			return err
		}
	}
	if err := r.work.Begin(ctx); err != nil {
		return err
	}
	if err := r.makeData(ctx); err != nil {
		return err
	}
	r.say("puts the new data in their place, with this node's own files")
	if r.v.Kept, err = r.work.Finish(r.v.Keep, r.c.now()); (err == nil || r.v.Kept != "") && r.found.Archives {
		r.v.Partial = lastWALFile(r.found.End, r.found.Disk.ControlData)
	}
	r.ready = err == nil
	return err
}

// cleanUpAfterError removes what a failed rebuild has left, as far as it is of no use. It returns nil if only the cleanup
// had failed, and has succeeded now.
func (r *rejoiner) cleanUpAfterError(why error) error {
	if why == nil {
		return nil
	}
	unfinished, err := r.work.Abandon()
	r.v.Placed = r.work.Placed()
	if unfinished || err != nil {
		r.v.HalfDone = r.work.Dir()
	} else if r.v.Placed { // and the cleanup is complete
		r.v.Placed, r.ready = false, true
		return nil
	}
	return errors.Join(why, err)
}

// awaitStopped waits until Pacemaker has stopped the instance and none of its processes is left.
func (r *rejoiner) awaitStopped(ctx context.Context) error {
	resource := r.found.Resource
	wait := timeoutOf(resource, metadata.Stop) + 2*timeoutOf(resource, metadata.Notify) + settleWait
	missing, err := r.await(ctx, wait, func(ctx context.Context) (missing, fatal error) {
		state, err := r.state(ctx)
		processes, runErr := r.found.Instance.Processes(ctx)
		switch placed, runs := state.On(resource.Name, r.v.Node); {
		case err != nil:
			return err, nil
		case runs && placed.Role != crm.RoleStopped:
			return errors.New("Pacemaker holds it for " + string(placed.Role)), nil
		case runErr != nil:
			return runErr, nil
		case processes.Running():
			return fmt.Errorf("postmaster %d, orphans %v", processes.Postmaster, processes.Orphans), nil
		}
		r.say("PostgreSQL does not run here")
		if err := r.stillPrimary(state); err != nil {
			return nil, fmt.Errorf("%w; nothing was done", err)
		}
		return nil, nil
	})
	if missing != nil {
		return fmt.Errorf("PostgreSQL was not stopped here within %s: %s", console.Duration(wait), console.FirstLine(missing))
	}
	return err
}

func (r *rejoiner) state(ctx context.Context) (crm.State, error) {
	return survey.Bounded(ctx, survey.ToolWait, r.crm.State)
}

// stillPrimary returns an error unless the planned primary is still the only promoted node, by the same rule that chose it.
func (r *rejoiner) stillPrimary(state crm.State) error {
	now := r.found.Survey
	now.State = state
	if now.SourceNode() != r.v.Primary {
		who := diagnosis.Of(now).WhoIsPromoted()
		return fmt.Errorf("%s is no longer the primary: promoted is %s", r.v.Primary, who)
	}
	return nil
}

// verifySource returns an error unless the planned primary is reachable and unchanged. It is called before old data are
// modified or removed.
func (r *rejoiner) verifySource(ctx context.Context) error {
	state, err := survey.Bounded(ctx, survey.PatientTool, r.crm.State)
	if err == nil {
		err = r.stillPrimary(state)
	}
	if err != nil {
		return err
	}
	s, err := survey.Bounded(ctx, survey.SourceWait, r.askSource)
	was := r.found.Upstream
	switch {
	case err != nil:
		return fmt.Errorf("%s cannot be asked any more: %w", r.v.Primary, err)
	case s.Standby:
		return fmt.Errorf("%s is a standby now", r.v.Primary)
	case s.System != was.System:
		return fmt.Errorf("%s has system identifier %s, expected %s", r.v.Primary, s.System, was.System)
	case s.End.Timeline != was.End.Timeline:
		return r.promotedAgain(s.End.Timeline)
	}
	return nil
}

// beforeRewind waits for the primary's checkpoint and, if the data were shut down cleanly, makes a dry run of pg_rewind. If
// that fails, it falls back to a new copy.
func (r *rejoiner) beforeRewind(ctx context.Context) error {
	if err := r.awaitCheckpoint(ctx); err != nil {
		return err
	}
	control, err := r.found.Instance.RejoinControl(ctx)
	if r.clean = err == nil && control.Clean(); !r.clean {
		return err
	}
	if err := r.rewindable(ctx); err != nil {
		return r.cloneInstead(ctx, err)
	}
	return nil
}

func (r *rejoiner) rewindable(ctx context.Context) error {
	r.say("pg_rewind checks whether it is possible")
	return r.work.Rewindable(ctx, r.found.From, stallWait)
}

// cloneInstead switches the plan to a new copy after pg_rewind has failed, if a copy is allowed. It does not for a primary
// that is unreachable or stalled: the data are no worse than before, and a copy would have no source.
func (r *rejoiner) cloneInstead(ctx context.Context, why error) error {
	if ctx.Err() != nil || errors.Is(why, pgrejoin.ErrConnectionLost) || errors.Is(why, pgrejoin.ErrStalled) {
		return why
	}
	if r.v.NoClone != "" {
		return fmt.Errorf("%w; and a new copy cannot take its place: %s", why, r.v.NoClone)
	}
	if err := r.verifySource(ctx); err != nil {
		return fmt.Errorf("%w; and no new copy takes its place: %w", why, err)
	}
	r.say("pg_rewind cannot: %s", console.FirstLine(why))
	r.v.Way, r.v.WhyClone, r.v.InPlace = diagnosis.ByClone, console.FirstLine(why), false
	return nil
}

// awaitCheckpoint waits until the primary's last checkpoint is on its current timeline. It gives up if the primary changes
// or stops answering for a while, because this node is kept down meanwhile.
func (r *rejoiner) awaitCheckpoint(ctx context.Context) error {
	announced, answered := false, r.c.now()
	var check condition
	check = func(ctx context.Context) (missing, fatal error) {
		switch source, err := survey.Bounded(ctx, survey.SourceWait, r.askRewind); {
		case err != nil:
			return err, r.checkSilentPrimary(ctx, err, r.c.now().Sub(answered))
		case source.Timeline != r.found.Upstream.End.Timeline:
			return nil, r.promotedAgain(source.Timeline)
		case source.Settled():
			return nil, nil
		case !announced:
			announced = true
			asked, err := r.askCheckpoint(ctx, source)
			if err != nil {
				return nil, err
			}
			if asked { // the checkpoint is complete, so there is no need to pause
				return check(ctx)
			}
		}
		answered = r.c.now()
		return errNotYet, nil
	}
	wait := r.checkpointWait()
	missing, err := r.await(ctx, wait, check)
	if missing != nil {
		return r.withCheckpointHint(fmt.Errorf("%s has made no checkpoint on its timeline within %s", r.v.Primary, console.Duration(wait)))
	}
	return err
}

// promotedAgain returns the error for a primary that is on another timeline than in the plan.
func (r *rejoiner) promotedAgain(timeline wal.Timeline) error {
	return fmt.Errorf("%s writes timeline %d, expected %d: it was promoted again", r.v.Primary, timeline, r.found.Upstream.End.Timeline)
}

// checkpointWait returns the timeout for the primary's checkpoint. One may be running, and the next begins after it; each is
// spread over checkpoint_timeout at most.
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
	return fmt.Errorf("%s has not answered for %s: %w", r.v.Primary, console.Duration(primaryWait), why)
}

// askCheckpoint requests a checkpoint if --checkpoint was given and the role has the right. Otherwise it prints that it
// waits.
func (r *rejoiner) askCheckpoint(ctx context.Context, source pg.RewindSource) (asked bool, err error) {
	if r.checkpoint && source.MayCheckpoint {
		r.say("asks %s for a checkpoint", r.v.Primary)
		return true, r.found.Instance.CheckpointAt(ctx, r.found.From)
	}
	hint := checkpointHint
	if r.checkpoint {
		hint = "the role in primary_conninfo may not ask for it"
	}
	r.say("waits for %s's first checkpoint on timeline %d (%s)", r.v.Primary, source.Timeline, hint)
	return false, nil
}

// makeData makes the new data as planned, and falls back to a new copy if pg_rewind fails.
func (r *rejoiner) makeData(ctx context.Context) error {
	if r.v.Way == diagnosis.ByRewind {
		err := r.rewind(ctx)
		if err == nil {
			r.v.Used = diagnosis.ByRewind
			return nil
		}
		if err := r.cloneInstead(ctx, err); err != nil {
			return err
		}
		if err := r.work.Discard(); err != nil {
			return err
		}
	}
	if r.v.Backup != "" {
		return r.restore(ctx)
	}
	if r.v.NoRoom {
		if err := r.drop(ctx); err != nil {
			return err
		}
	}
	r.say("pg_basebackup copies %s to %s%s", r.v.Primary, r.work.Dir(), r.checkpointText())
	r.meter.Start("fetched")
	if err := r.work.BaseBackup(ctx, r.found.From, r.checkpoint, r.copyStall(), r.meter.Update); err != nil {
		if errors.Is(err, pgrejoin.ErrStalled) && r.meter.Done == 0 {
			return r.withCheckpointHint(err)
		}
		return err
	}
	r.v.Used, r.v.Copied = diagnosis.ByClone, r.meter.Done
	r.meter.End()
	return nil
}

// restore makes the new data from a backup. Later WAL comes from the archive, and then from the primary.
func (r *rejoiner) restore(ctx context.Context) error {
	if err := r.verifySource(ctx); err != nil {
		return err
	}
	if err := r.beforeRestore(ctx); err != nil {
		return err
	}
	r.say("%s restores its last backup to %s", r.v.Backup, r.work.Dir())
	if err := r.work.Restore(ctx, r.v.FromBackup, r.v.Node, stallWait); err != nil {
		return err
	}
	r.v.Used = diagnosis.ByClone
	return nil
}

// beforeRestore hands the old data to a delta restore, or removes them if there is no room for both.
func (r *rejoiner) beforeRestore(ctx context.Context) error {
	switch {
	case r.v.Differs:
		return r.work.Take()
	case !r.v.NoRoom:
		return nil
	}
	if err := r.work.FindBackup(ctx, r.v.FromBackup); err != nil {
		return err
	}
	r.say("removes the old data")
	return r.work.Drop()
}

// drop removes the old data to make room. It first checks, as far as possible, that pg_basebackup would succeed.
func (r *rejoiner) drop(ctx context.Context) error {
	if err := r.verifySource(ctx); err != nil {
		return err
	}
	bounded, cancel := context.WithTimeout(ctx, survey.SourceWait)
	err := r.tryBackup(bounded)
	cancel()
	if err != nil {
		return fmt.Errorf("%s would not give pg_basebackup what it needs, and the old data were not removed for it: %w", r.v.Primary, err)
	}
	r.say("removes the old data")
	return r.work.Drop()
}

// checkpointText describes the checkpoint for which pg_basebackup waits without any output.
func (r *rejoiner) checkpointText() string {
	if r.checkpoint {
		return ""
	}
	return fmt.Sprintf("; it waits for a checkpoint of %s first, some minutes (%s)", r.v.Primary, checkpointHint)
}

// rewind runs pg_rewind on a copy of the data, or on the data themselves.
func (r *rejoiner) rewind(ctx context.Context) error {
	prepare := r.copyToRewind
	if r.v.InPlace {
		prepare = r.takeToRewind
	}
	if err := prepare(ctx); err != nil {
		return err
	}
	r.say("pg_rewind makes the data follow %s", r.v.Primary)
	r.meter.Start("rewound")
	if err := r.work.Rewind(ctx, r.found.From, stallWait, r.meter.Update); err != nil {
		return err
	}
	r.v.Copied += r.meter.Done
	r.meter.End()
	return nil
}

func (r *rejoiner) copyToRewind(ctx context.Context) error {
	r.say("copies the data to %s", r.work.Dir())
	r.meter.Start("copied")
	total := r.found.DataDirState.Size
	if err := r.work.Copy(ctx, func(done uint64) { r.meter.Update(done, total) }); err != nil {
		return err
	}
	r.v.Copied += r.meter.Done
	r.meter.End()
	return r.recover(ctx, r.work.Recover)
}

// takeToRewind prepares a rewind in place. It renames the data directory last, so that earlier failures leave it where it
// belongs.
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
	return r.work.Take()
}

func (r *rejoiner) recover(ctx context.Context, work func(context.Context) error) error {
	bounded, cancel := context.WithTimeout(ctx, recoverWait)
	defer cancel()
	if !r.clean {
		r.say("PostgreSQL ends the crash recovery of the data")
	}
	return work(bounded)
}

// bringUp clears the resource's failures on this node, and waits until the instance streams. It clears them even after ctx
// has ended, because they would prevent the start.
func (r *rejoiner) bringUp(ctx context.Context) error {
	resource := r.found.Resource
	bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), constraintWait)
	err := r.crm.Cleanup(bounded, resource.Name, r.v.Node)
	cancel()
	if err != nil {
		return fmt.Errorf("Pacemaker did not forget the failures of %s here: %w; to do: %s", resource.Name, err, diagnosis.Cleanup(resource.Name, r.v.Node)) //nolint:staticcheck // a name
	}
	r.say("Pacemaker forgets what failed here, and starts PostgreSQL")
	if err := r.awaitStreaming(ctx); err != nil {
		return err
	}
	// Clear the status now. Until the next monitor does, the node would still be shown as diverged.
	bounded, cancel = context.WithTimeout(context.WithoutCancel(ctx), survey.ToolWait)
	defer cancel()
	_ = r.crm.SetStatus(bounded, r.v.Node, resource.Name, "")
	return nil
}

func (r *rejoiner) awaitStreaming(ctx context.Context) error {
	resource, cleaned := r.found.Resource, r.c.now()
	wait := timeoutOf(resource, metadata.Start) + 2*timeoutOf(resource, metadata.Notify) + streamWait
	bounded, cancel := context.WithCancel(ctx)
	defer cancel()
	over := time.AfterFunc(wait, cancel)
	defer over.Stop()
	var replayed wal.LSN
	missing, err := r.poll(bounded, func(ctx context.Context) (missing, fatal error) {
		doubt, missing := r.checkStreaming(ctx)
		// Replay from the archive may take hours, so progress extends the wait.
		if last := r.last.Report; r.v.Backup != "" && r.last.OK() && last.Replay > replayed {
			replayed = last.Replay
			over.Reset(wait)
		}
		if missing == nil {
			r.say("%s", strings.TrimSuffix("it streams; "+doubt, "; "))
			return nil, nil
		}
		if state, err := r.state(ctx); err == nil && r.c.now().Sub(cleaned) > settleWait {
			if f, failed := newFailure(crm.State{}, state, resource.Name, r.v.Node); failed {
				return nil, fmt.Errorf("%s failed: %s", f.Operation, cmp.Or(f.Reason, f.Text))
			}
		}
		return missing, nil
	})
	if missing != nil {
		return fmt.Errorf("not within %s: %w%s", console.Duration(wait), missing, r.primaryRefusal(ctx))
	}
	return err
}

// primaryRefusal returns the primary's reason for refusing a standby that runs and does not stream; empty if there is none.
// It does not ask for a streaming standby, whose slot is in use.
func (r *rejoiner) primaryRefusal(ctx context.Context) string {
	last := r.last.Report
	if !r.last.OK() || !last.InRecovery || last.Receiver != nil && last.Receiver.Status == "streaming" {
		return ""
	}
	asked, err := survey.Bounded(ctx, survey.SourceWait, r.askUpstream)
	switch {
	case err != nil:
		return "; the primary does not answer it: " + console.FirstLine(err)
	case asked.Refusal != "":
		return "; the primary says: " + asked.Refusal
	}
	return ""
}

// checkStreaming returns what the instance lacks to be a standby that streams from the primary, by the same rule that finds
// nothing to repair (survey.RejoinFacts.Streams). If it streams, doubt says what could not be verified.
func (r *rejoiner) checkStreaming(ctx context.Context) (doubt string, missing error) {
	bounded, cancel := context.WithTimeout(ctx, survey.InstanceWait)
	defer cancel()
	now := r.found
	now.Local.Report, now.Local.Err = r.askSelf(bounded)
	r.last = now.Local
	if now.Local.OK() && now.Local.Report.Receiver != nil {
		asked, stop := context.WithTimeout(ctx, survey.NeighbourWait)
		defer stop()
		now.Others, now.ByAddress = map[string]survey.Answer{now.Source: r.askPrimary(asked, now)}, survey.Answer{Err: survey.ErrNotAsked}
	}
	return now.StreamsAgain()
}

// say prints a step, after it has ended the line of a progress bar.
func (r *rejoiner) say(format string, args ...any) {
	r.meter.End()
	r.runner.say(format, args...)
}
