package operator

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/console"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	pgrejoin "pgsqlms/internal/pg/rejoin"
	"pgsqlms/internal/survey"
	"pgsqlms/internal/wal"
)

// The timeouts of a rejoin that are not derived from the resource's operations.
const (
	minCheckpointWait = 40 * time.Minute // for the primary's checkpoint, see checkpointWait
	checkpointEnd     = 5 * time.Minute  // for the end of a checkpoint, the sync of all files, which PostgreSQL does not spread
	recoverWait       = 2 * time.Hour    // for crash recovery, which reports no progress in single-user mode
	stallWait         = time.Hour        // for pg_rewind or pg_basebackup to report progress; see copyStall
	primaryWait       = time.Minute      // for a primary that does not answer; a failover is complete and visible by then
	settleWait        = 10 * time.Second // for Pacemaker to clear a failure
)

// checkpointHint is added to messages about waiting for the primary's checkpoint.
const checkpointHint = "--checkpoint asks for it at once"

// rejoiner executes the plan of a rejoin.
type rejoiner struct {
	runner
	crm   RejoinCluster
	node  RejoinNode
	found survey.RejoinFacts
	v     rejoinView

	planLock *planLock // under which the plan was made, if any

	checkpoint bool // request an immediate checkpoint of the primary
	automatic  bool // the repair process runs it

	meter console.Meter
	work  RejoinWork
	clean bool          // the data need no crash recovery before pg_rewind
	ready bool          // the new data are in place
	last  survey.Answer // the last answer of the instance with the new data

	// Queries of the primary. Tests replace them to simulate its loss.
	askSource  func(context.Context) (pg.Source, error)
	askRewind  func(context.Context) (pg.RewindSource, error)
	askPrimary func(context.Context, survey.RejoinFacts) survey.Answer
	tryBackup  func(context.Context) error
	tryFiles   func(context.Context) ([]pgrejoin.Obstacle, error)
	readBackup func(context.Context) error

	// look surveys the cluster again. Tests replace it to simulate the loss of a standby.
	look func(context.Context) (survey.Survey, error)

	// Queries of the repaired instance. Tests replace them to simulate a standby that does not stream.
	askSelf     func(context.Context) (pg.Report, error)
	askUpstream func(context.Context) (pg.Upstream, error)

	// replan surveys and plans again. Tests replace it to simulate a change.
	replan func(context.Context) (survey.RejoinFacts, rejoinPlan, error)
}

func newRejoiner(c *call, s RejoinSystem, o rejoinOptions, found survey.RejoinFacts, v rejoinView) *rejoiner {
	r := &rejoiner{runner: newRunner(c), crm: s.Cluster, node: s.Node, checkpoint: o.checkpoint, automatic: o.automatic, found: found, v: v}
	r.askSource = func(ctx context.Context) (pg.Source, error) {
		return r.queries().AskSource(ctx, r.found.From, wal.Position{}, wal.Position{})
	}
	r.askRewind = func(ctx context.Context) (pg.RewindSource, error) {
		return r.queries().AskRewindSource(ctx, r.found.From)
	}
	r.askPrimary = s.Node.AskSourceReport
	r.tryBackup = func(ctx context.Context) error { return r.queries().TryBackup(ctx, r.found.From) }
	r.tryFiles = func(ctx context.Context) ([]pgrejoin.Obstacle, error) { return s.Node.TrySource(ctx, &r.found).Get() }
	r.readBackup = func(ctx context.Context) error {
		return r.queries().RunBackupTrial(ctx, pg.BackupTrial{Whole: true, Stall: stallWait}, r.found.From)
	}
	r.look = func(ctx context.Context) (survey.Survey, error) { return s.Node.Look(ctx, c.now()) }
	r.askSelf = func(ctx context.Context) (pg.Report, error) { return r.queries().Report(ctx) }
	r.askUpstream = func(ctx context.Context) (pg.Upstream, error) { return r.queries().AskPrimary(ctx) }
	r.replan = func(ctx context.Context) (survey.RejoinFacts, rejoinPlan, error) {
		o.lockFirst = false // it is held by now
		p, err := planForRejoin(ctx, s, o, c.now, &idleWait{cluster: s.Cluster, say: func(line string) { r.say("%s", line) }})
		return p.facts, p.plan, err
	}
	r.meter = console.Meter{Terminal: c.Terminal, Columns: c.style().Columns, Now: c.now}
	if c.output == outputText {
		r.meter.Out = c.Stdout
	}
	return r
}

// execute locks the data directory, checks the plan again unless it was just made under that lock, bans the resource from this
// node, makes the new data, and removes the ban. The ban is removed on every path, even after ctx has ended.
func (r *rejoiner) execute(ctx context.Context) (ExitCode, error) {
	if r.began = r.c.now(); !r.automatic { // the repair process has neither a terminal nor a pipe
		stop := ignorePipeAndSuspend()
		defer stop()
	}
	current, err := r.lock(ctx)
	if err != nil {
		return r.v.endUnchanged(r.c, outcomeFailed, err.Error())
	}
	defer r.work.Close()
	if !current {
		if o := r.recheckLocked(ctx); o != proceed {
			return r.v.endUnchanged(r.c, o, r.v.Reason)
		}
	}
	uninterrupted := context.WithoutCancel(ctx)
	forget := func() {}
	if !r.automatic { // the agents resume the repair process instead
		forget = r.noteConstraint(ctx, r.crm, crm.CommandNote{Constraint: r.v.constraint(), Node: r.v.Node, On: r.v.Node})
	}
	r.c.constraint.Store(&activeConstraint{constraint: r.v.constraint(), remove: r.unbanOnce, byHand: r.v.clearByHand(), rest: "whatever it has made in " + r.work.Dir() +
		" is left, and keeps PostgreSQL from being started; to do: pgsqlms rejoin, which takes it over"})
	if r.v.OnlyRelease {
		r.ready = true
	} else if err = r.ban(uninterrupted); err == nil {
		err = r.rebuild(ctx)
	}
	r.meter.End()
	r.unban(uninterrupted)
	forget()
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
		r.v.Reason, r.v.prevented = err.Error(), errors.Is(err, errPrevented) && r.v.Cleared && r.v.HalfDone == ""
		r.v.sourceLost = isSourceLost(err)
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

func (r *rejoiner) queries() RejoinQueries { return r.node.Queries(r.found.Instance) }

func (r *rejoiner) state(ctx context.Context) (crm.State, error) {
	return survey.Bounded(ctx, survey.ToolWait, r.crm.State)
}

// say prints a step, after it has ended the line of a progress bar.
func (r *rejoiner) say(format string, args ...any) {
	r.meter.End()
	r.runner.say(format, args...)
}

// streamWait bounds the wait for a running standby to stream, in addition to its start timeout.
const streamWait = 2 * time.Minute
