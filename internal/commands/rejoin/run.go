package rejoin

import (
	"context"
	"errors"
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
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/text/console"
)

// The timeouts of a rejoin that are not derived from the resource's operations.
const (
	minCheckpointWait = 40 * time.Minute // for the primary's checkpoint, see checkpointWait
	// for the end of a checkpoint, the sync of all files, which PostgreSQL does not spread
	checkpointEnd = 5 * time.Minute
	recoverWait   = 2 * time.Hour // for crash recovery, which reports no progress in single-user mode
	stallWait     = time.Hour     // for pg_rewind or pg_basebackup to report progress; see copyStall
	// for a primary that does not answer; a failover is complete and visible by then
	primaryWait = time.Minute
	settleWait  = 10 * time.Second // for Pacemaker to clear a failure
)

// checkpointHint is added to messages about waiting for the primary's checkpoint.
const checkpointHint = "--checkpoint asks for it at once"

// rejoiner executes the plan of a rejoin.
type rejoiner struct {
	procedure.Runner
	crm   Cluster
	node  Node
	found assess.Facts

	plan      rejoinPlan
	plannedAt time.Time // of the first survey; found may be a later one
	result    rejoinResult

	checkpoint bool // request an immediate checkpoint of the primary
	automatic  bool // the repair process runs it

	meter console.Meter
	work  Work
	stage checkpointStage
	begun bool          // the work on the data has begun, which takes over an earlier work directory
	clean bool          // the data need no crash recovery before pg_rewind
	ready bool          // the new data are in place
	last  survey.Answer // the last answer of the instance with the new data

	// Queries of the primary. Tests replace them to simulate its loss.
	askSource  func(context.Context) (remote.Source, error)
	askRewind  func(context.Context) (remote.RewindSource, error)
	askPrimary func(context.Context, assess.Facts) survey.Answer
	tryBackup  func(context.Context) error
	tryFiles   func(context.Context) ([]newdata.Obstacle, error)
	readBackup func(context.Context) error

	// look surveys the cluster again. Tests replace it to simulate the loss of a standby.
	look func(context.Context) (survey.Survey, error)

	// Queries of the repaired instance. Tests replace them to simulate a standby that does not stream.
	askSelf     func(context.Context) (query.Report, error)
	askUpstream func(context.Context) (remote.Upstream, error)
	askReplay   func(context.Context) (segment string, err error)

	// replan surveys and plans again. Tests replace it to simulate a change.
	replan func(context.Context) (assess.Facts, rejoinPlan, error)
}

func newRejoiner(c *cli.Call, s System, o rejoinOptions, found assess.Facts, plan rejoinPlan) *rejoiner {
	r := &rejoiner{
		Runner: procedure.NewRunner(c), crm: s.Cluster, node: s.Node, checkpoint: o.checkpoint, automatic: o.automatic,
		found: found, plan: plan, plannedAt: found.Taken,
	}
	r.askSource = func(ctx context.Context) (remote.Source, error) {
		return r.queries().AskSource(ctx, r.found.From, wal.Position{}, wal.Position{})
	}
	r.askRewind = func(ctx context.Context) (remote.RewindSource, error) {
		return r.queries().AskRewindSource(ctx, r.found.From)
	}
	r.askPrimary = s.Node.AskSourceReport
	r.tryBackup = func(ctx context.Context) error { return r.queries().TryBackup(ctx, r.found.From) }
	r.tryFiles = func(ctx context.Context) ([]newdata.Obstacle, error) { return s.Node.TrySource(ctx, &r.found).Get() }
	r.readBackup = func(ctx context.Context) error {
		return r.queries().RunBackupTrial(ctx, r.clone().Trial(), r.found.From)
	}
	r.look = func(ctx context.Context) (survey.Survey, error) { return s.Node.Look(ctx, c.Now()) }
	r.askSelf = func(ctx context.Context) (query.Report, error) { return r.queries().Report(ctx) }
	r.askUpstream = func(ctx context.Context) (remote.Upstream, error) { return r.queries().AskPrimary(ctx) }
	r.askReplay = func(ctx context.Context) (string, error) { return r.queries().Replaying(ctx) }
	r.replan = func(ctx context.Context) (assess.Facts, rejoinPlan, error) {
		o.lockFirst = false // it is held by now
		p, err := planForRejoin(ctx, s, o, c.Now, &procedure.IdleWait{
			Cluster: s.Cluster, Say: func(line string) { r.say("%s", line) },
		})
		return p.facts, p.plan, err
	}
	r.meter = console.Meter{Terminal: c.Terminal, Columns: c.Style().Columns, Now: c.Now}
	if c.Output == cli.OutputText {
		r.meter.Out = c.Stdout
	}
	return r
}

// execute locks the data directory, checks the plan again unless it was just made under that lock, bans the resource
// from this node, makes the new data, and removes the ban. The ban is removed on every path, even after ctx has ended.
// planned is the lock under which the plan was made, if any.
func (r *rejoiner) execute(ctx context.Context, planned *planLock) (cli.ExitCode, error) {
	if r.Began = r.Call.Now(); !r.automatic { // the repair process has neither a terminal nor a pipe
		stop := procedure.IgnorePipeAndSuspend()
		defer stop()
	}
	current, err := r.lock(ctx, planned)
	if err != nil {
		return r.endUnchanged(procedure.OutcomeFailed, err.Error())
	}
	defer r.work.Close()
	if !current {
		if o := r.recheckLocked(ctx); o != procedure.Proceed {
			return r.endUnchanged(o, r.result.Reason)
		}
	}
	uninterrupted := context.WithoutCancel(ctx)
	forget := func() {}
	if !r.automatic { // the agents resume the repair process instead
		forget = r.NoteConstraint(ctx, r.crm,
			crm.CommandNote{ID: r.constraint(), Node: r.plan.Node, On: r.plan.Node})
	}
	r.Call.Constraint.Store(&cli.ActiveConstraint{Constraint: r.constraint(), Remove: r.unbanOnce,
		ByHand: diagnosis.Deletion(r.constraint()), Rest: "whatever it has made in " + r.work.Dir() +
			" is left, and keeps PostgreSQL from being started; to do: pgsqlms rejoin, which takes it over"})
	if r.plan.OnlyRelease {
		r.ready = true
	} else if err = r.ban(uninterrupted); err == nil {
		err = r.rebuild(ctx)
	}
	r.meter.End()
	r.unban(uninterrupted)
	forget()
	o := r.conclude(ctx, err)
	r.result.Seconds = r.Seconds()
	return r.end(o)
}

// end completes the result, shows it, and returns the exit code.
func (r *rejoiner) end(o procedure.Outcome) (cli.ExitCode, error) {
	r.result.Taken, r.result.Resource, r.result.Outcome = r.plannedAt, r.found.Resource.Clone, o
	return procedure.End(r.Call, &View{rejoinPlan: r.plan, rejoinResult: r.result}, o)
}

// endUnchanged ends a rejoin that has changed nothing, with the reason.
func (r *rejoiner) endUnchanged(o procedure.Outcome, why string) (cli.ExitCode, error) {
	r.result.unchanged, r.result.Reason = true, why
	return r.end(o)
}

// conclude returns the outcome. If the new data are in place, it first has them started and waits until they stream.
func (r *rejoiner) conclude(ctx context.Context, err error) procedure.Outcome {
	r.result.Left = r.work.Left()
	switch {
	case ctx.Err() != nil && !r.ready:
		r.result.Reason = "interrupted"
		return procedure.OutcomeInterrupted
	case err != nil:
		r.result.Reason, r.result.prevented = err.Error(), errors.Is(err, errPrevented) && r.result.Cleared &&
			r.result.HalfDone == ""
		r.result.sourceLost = isSourceLost(err)
		return procedure.OutcomeFailed
	case !r.result.Cleared:
		r.result.Reason = "the constraint keeps Pacemaker from starting it"
		return procedure.OutcomeNotStreaming
	}
	err = r.bringUp(ctx)
	switch {
	case err == nil:
		return procedure.OutcomeDone
	case ctx.Err() != nil:
		r.result.Reason, r.result.Placed = "interrupted", r.result.Used != ""
		return procedure.OutcomeInterrupted
	}
	r.result.Reason = err.Error()
	return procedure.OutcomeNotStreaming
}

// recheckLocked plans again under the lock, and returns proceed if the plan is unchanged. The confirmation may have
// come hours after the prompt, and another rejoin may have run meanwhile.
func (r *rejoiner) recheckLocked(ctx context.Context) procedure.Outcome {
	r.say("checks again that nothing has changed")
	was := r.plan
	found, now, err := r.replan(ctx)
	switch {
	case ctx.Err() != nil:
		r.result.Reason = "interrupted"
		return procedure.OutcomeInterrupted
	case err != nil:
		r.result.Reason = err.Error()
		return procedure.OutcomeFailed
	}
	r.found, r.plan = found, now
	switch changed := was.changedTo(now); {
	case now.Nothing:
		return procedure.OutcomeNothing
	case changed != "":
		r.result.Reason = "by now " + changed + "; run it again"
		return procedure.OutcomeRefused
	}
	return procedure.Proceed
}

func (r *rejoiner) queries() InstanceQueries { return r.node.Queries(r.found.Instance) }

func (r *rejoiner) state(ctx context.Context) (crm.State, error) {
	return survey.Bounded(ctx, survey.ToolWait, r.crm.State)
}

// say prints a step, after it has ended the line of a progress bar.
func (r *rejoiner) say(format string, args ...any) {
	r.meter.End()
	r.Say(format, args...)
}
