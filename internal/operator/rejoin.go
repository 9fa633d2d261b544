package operator

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"pgsqlms/internal/command"
	"pgsqlms/internal/console"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/survey"
)

func rejoinCommand() subcommand {
	return subcommand{
		name:    "rejoin",
		purpose: "repair this node's diverged or lost standby, with pg_rewind or a re-clone",
		example: "pgsqlms rejoin --dry-run        # what is wrong here, what would be lost, what would be done\n" +
			"pgsqlms rejoin                  # asks first; keeps the old data\n" +
			"pgsqlms rejoin --in-place       # makes no copy, and keeps only the diverged WAL\n",
		setup: func(f *pflag.FlagSet) action {
			var a consent
			var o rejoinOptions
			a.flags(f, "check, say what would be done, and do nothing")
			f.BoolVar(&o.discard, "discard-old", false, "do not keep the old data: pg_rewind needs no copy, and pg_basebackup may remove them first")
			f.BoolVar(&o.inPlace, "in-place", false, "make no copy, and keep only the diverged WAL; works with mount points and tablespaces, too")
			f.BoolVar(&o.clone, "clone", false, "re-clone with pg_basebackup, even if pg_rewind would be enough or the standby streams")
			f.BoolVar(&o.fromBackup, "from-backup", false, "re-clone from the last backup of pgBackRest or Barman, not from the primary")
			f.BoolVar(&o.checkpoint, "checkpoint", false, "have the primary make a checkpoint at once, instead of waiting for its next one")
			return func(ctx context.Context, c *call) (ExitCode, error) { return rejoin(ctx, c, a, o) }
		},
	}
}

func rejoin(ctx context.Context, c *call, a consent, o rejoinOptions) (ExitCode, error) {
	if err := a.validate(c); err != nil {
		return ExitUsage, err
	}
	s := survey.NewSurveyor(c.Environ, c.resource)
	s.Certain = true
	return rejoinBy(ctx, c, a, o, s)
}

func rejoinBy(ctx context.Context, c *call, a consent, o rejoinOptions, s survey.Surveyor) (ExitCode, error) {
	p := newRejoinProcedure(c, a, o, localSystem(s))
	defer func() { p.found.lock.release() }()
	return runProcedure(ctx, c, a, p)
}

// rejoinProcedure is the procedure of pgsqlms rejoin.
type rejoinProcedure struct {
	c      *call
	s      RejoinSystem
	o      rejoinOptions
	dryRun bool

	found plannedRejoin
	v     rejoinView
}

func newRejoinProcedure(c *call, a consent, o rejoinOptions, s RejoinSystem) *rejoinProcedure {
	o.lockFirst = a.yes && !a.dryRun
	return &rejoinProcedure{c: c, s: s, o: o, dryRun: a.dryRun}
}

func (p *rejoinProcedure) plan(ctx context.Context) (outcome, error) {
	idle := &idleWait{cluster: p.s.Cluster, say: p.c.say}
	if p.dryRun {
		idle = nil
	}
	var err error
	p.found, err = planForRejoin(ctx, p.s, p.o, p.c.now, idle)
	facts, plan := p.found.facts, p.found.plan
	p.v = rejoinView{
		rejoinPlan: plan, Taken: facts.Taken, Resource: facts.Resource.Clone, primitive: facts.Resource.Name, DryRun: p.dryRun,
	}
	switch {
	case errors.Is(err, survey.ErrHangs):
		p.v.rejoinPlan = rejoinPlan{Node: facts.Node, Primary: facts.Source, Checks: diagnosis.Findings{}, Steps: []string{}}
		p.v.unchanged, p.v.Reason = true, err.Error()
		return outcomeFailed, nil
	case err != nil:
		return proceed, err
	case plan.Nothing:
		return outcomeNothing, nil
	case plan.Refused:
		return outcomeRefused, nil
	}
	return p.yieldToOtherRejoin(), nil
}

func (p *rejoinProcedure) planText(s console.Style) string { return p.v.planText(s) }

// recheck leaves the check to rejoiner.execute, which makes it under the lock of the data directory.
func (p *rejoinProcedure) recheck(context.Context) (outcome, error) { return proceed, nil }

func (p *rejoinProcedure) execute(ctx context.Context) (ExitCode, error) {
	r := newRejoiner(p.c, p.s, p.o, p.found.facts, p.v)
	r.planLock = p.found.lock
	return r.execute(ctx)
}

func (p *rejoinProcedure) end(o outcome) (ExitCode, error) { return p.v.end(p.c, o) }

// plannedRejoin is a plan with the facts from which it was made.
type plannedRejoin struct {
	facts survey.RejoinFacts
	plan  rejoinPlan
	lock  *planLock
}

// planForRejoin surveys and plans. It refuses only after Pacemaker's pending actions have had time to finish, because there
// always are some right after a failure. It keeps the lock only for a plan that can be executed.
func planForRejoin(ctx context.Context, s RejoinSystem, o rejoinOptions, now func() time.Time, idle *idleWait) (p plannedRejoin, err error) {
	idle.retry(ctx, func() (survey.Survey, bool) {
		if p, err = planOnce(ctx, s, o, now()); err != nil || p.plan.Refused || p.plan.Nothing {
			p.lock.release()
		}
		return p.facts.Survey, err == nil && p.plan.Refused && !p.plan.Nothing
	})
	return p, err
}

// planOnce surveys and plans once. It asks the primary what is slow only if the plan depends on it: its size, and a trial of its files.
func planOnce(ctx context.Context, s RejoinSystem, o rejoinOptions, now time.Time) (p plannedRejoin, err error) {
	var held RejoinWork
	if p.facts, held, err = s.Node.Survey(ctx, now, o.lockFirst); o.lockFirst {
		p.lock = &planLock{held}
	}
	if err != nil {
		return p, err
	}
	if p.plan = planRejoin(p.facts, o); p.plan.fetches() {
		p.facts.SourceFiles = s.Node.TrySource(ctx, &p.facts)
		p.plan = planRejoin(p.facts, o)
	}
	if o.automatic && p.plan.fetches() && p.plan.Way == diagnosis.ByClone { // a person's rejoin may free its own connection first
		bounded, cancel := command.WithTimeout(ctx, survey.SourceWait)
		p.facts.BackupErr = s.Node.Queries(p.facts.Instance).TryBackup(bounded, p.facts.From)
		cancel()
	}
	if p.plan.BySize && p.facts.SQLErr == nil {
		bounded, cancel := command.WithTimeout(ctx, survey.SizeWait)
		p.facts.UpstreamSize, _ = s.Node.Queries(p.facts.Instance).AskSize(bounded, p.facts.From)
		cancel()
	}
	if ctx.Err() != nil {
		return p, errNothingDone
	}
	p.plan = planRejoin(p.facts, o)
	return p, nil
}

// surveyForRejoin adds this node's data and the primary to a survey. An error that wraps survey.ErrHangs means that the storage
// hangs, which new data would not cure.
func surveyForRejoin(ctx context.Context, found survey.Survey) (survey.RejoinFacts, error) {
	if found.Instance.Instance == nil {
		return survey.RejoinFacts{Survey: found}, found.Local.Err // the resource's parameters are invalid
	}
	facts := survey.ForRejoin(ctx, found)
	if ctx.Err() != nil {
		return facts, errNothingDone
	}
	if err := facts.Hangs(); err != nil {
		return facts, fmt.Errorf("%w; repair the storage first", err)
	}
	return facts, nil
}

// rejoinOptions are the options of a rejoin.
type rejoinOptions struct {
	discard    bool // do not keep the old data
	clone      bool // make a new copy even if pg_rewind would do
	inPlace    bool // repair the data directory where it is
	automatic  bool // the parameter repair_in_place decides that
	checkpoint bool // request an immediate checkpoint
	fromBackup bool // restore the new copy from a backup
	onlyRewind bool // do not fall back to a new copy if pg_rewind fails
	lockFirst  bool // make the plan under the lock, because nobody is asked to confirm it
}
