package rejoin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/sys/runner"
)

func Command() cli.Command {
	return cli.Command{
		Name:    "rejoin",
		Purpose: "rewind or re-clone this node, if it has diverged or needs WAL that is gone",
		Effect: "Gives up the commits that only this node has. The primary keeps running, and this node serves no " +
			"reads until the repair ends. If the command is interrupted, run it again: with --in-place or " +
			"--discard-old, the data may be unusable until then.",
		Example: "pgsqlms rejoin --dry-run        # what is wrong here, what would be lost, what would be done\n" +
			"pgsqlms rejoin                  # asks first; keeps the old data\n" +
			"pgsqlms rejoin --in-place       # makes no copy, and keeps only the diverged WAL\n",
		Setup: func(f *pflag.FlagSet) cli.Action {
			var a procedure.Consent
			var o rejoinOptions
			a.Flags(f, "check, say what would be done, and do nothing")
			a.LossFlag(f, "with --in-place: give up commits that may have been acknowledged")
			f.BoolVar(&o.discard, "discard-old", false,
				"keep no old data: a rewind makes no copy first, and a re-clone may delete the data first")
			f.BoolVar(&o.inPlace, "in-place", false,
				"make no copy, and keep only the diverged WAL; works with mount points and tablespaces, too")
			f.BoolVar(&o.clone, "clone", false,
				"re-clone with pg_basebackup, even if pg_rewind would be enough or the standby streams")
			f.BoolVar(&o.fromBackup, "from-backup", false,
				"re-clone from the last backup of pgBackRest or Barman, not from the primary")
			f.BoolVar(&o.checkpoint, "checkpoint", false,
				"have the primary make a checkpoint at once, instead of waiting for its next one")
			procedure.RateFlag(f, &o.maxRate)
			return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) { return rejoin(ctx, c, a, o) }
		},
	}
}

func rejoin(ctx context.Context, c *cli.Call, a procedure.Consent, o rejoinOptions) (cli.ExitCode, error) {
	if err := cmp.Or(procedure.CheckRate(o.maxRate, o.fromBackup), a.Validate(c)); err != nil {
		return cli.ExitUsage, err
	}
	s := survey.NewSurveyor(c.Environ, c.Resource)
	s.Certain = true
	return rejoinBy(ctx, c, a, o, s)
}

func rejoinBy(
	ctx context.Context, c *cli.Call, a procedure.Consent, o rejoinOptions, s survey.Surveyor,
) (cli.ExitCode, error) {
	p := newRejoinProcedure(c, a, o, localSystem(s))
	defer func() { p.found.lock.release() }()
	return procedure.Run(ctx, c, a, p)
}

// rejoinProcedure is the procedure of pgsqlms rejoin.
type rejoinProcedure struct {
	c      *cli.Call
	s      System
	o      rejoinOptions
	dryRun bool

	found plannedRejoin
	v     View
}

func newRejoinProcedure(c *cli.Call, a procedure.Consent, o rejoinOptions, s System) *rejoinProcedure {
	o.lockFirst = a.Yes && !a.DryRun
	return &rejoinProcedure{c: c, s: s, o: o, dryRun: a.DryRun}
}

func (p *rejoinProcedure) Plan(ctx context.Context) (procedure.Outcome, error) {
	idle := &procedure.IdleWait{Cluster: p.s.Cluster, Say: p.c.Say}
	if p.dryRun {
		idle = nil
	}
	var err error
	p.found, err = planForRejoin(ctx, p.s, p.o, p.c.Now, idle)
	facts, plan := p.found.facts, p.found.plan
	p.v = View{rejoinPlan: plan, Taken: facts.Taken, Resource: facts.Resource.Clone, DryRun: p.dryRun}
	switch {
	case errors.Is(err, survey.ErrHangs):
		p.v.rejoinPlan = rejoinPlan{
			Node: facts.Node, Primary: facts.Source, Checks: diagnosis.Findings{}, Steps: []string{},
		}
		p.v.unchanged, p.v.Reason = true, err.Error()
		return procedure.OutcomeFailed, nil
	case err != nil:
		return procedure.Proceed, err
	case plan.Nothing:
		return procedure.OutcomeNothing, nil
	case plan.Refused:
		return procedure.OutcomeRefused, nil
	}
	return p.yieldToOtherRejoin(), nil
}

func (p *rejoinProcedure) View() procedure.View { return &p.v }

var _ procedure.Lossy = (*rejoinProcedure)(nil)

// Loss is empty if the old data is kept, if --discard-old has given it up, or if it is unusable already.
func (p *rejoinProcedure) Loss() string {
	if !p.v.Unproved || !p.v.Destroys || p.o.discard {
		return ""
	}
	return "the commits that only " + p.v.Node + " has, which may have been acknowledged"
}

func (p *rejoinProcedure) Refuse(check diagnosis.Finding, reason string) {
	p.v.Checks, p.v.Refused, p.v.Reason = append(p.v.Checks, check), true, reason
}

// Agree leaves the check to rejoiner.execute, which makes it under the lock of the data directory.
func (p *rejoinProcedure) Agree() procedure.Difference { return nil }

func (p *rejoinProcedure) Execute(ctx context.Context) (cli.ExitCode, error) {
	return newRejoiner(p.c, p.s, p.o, p.found.facts, p.found.plan).execute(ctx, p.found.lock)
}

// plannedRejoin is a plan with the facts from which it was made.
type plannedRejoin struct {
	facts assess.Facts
	plan  rejoinPlan
	lock  *planLock
}

// planForRejoin surveys and plans. It refuses only after Pacemaker's pending actions have had time to finish, because
// there always are some right after a failure. It keeps the lock only for a plan that can be executed.
func planForRejoin(
	ctx context.Context, s System, o rejoinOptions, now func() time.Time, idle *procedure.IdleWait,
) (p plannedRejoin, err error) {
	idle.Retry(ctx, func() (survey.Survey, bool) {
		if p, err = planOnce(ctx, s, o, now()); err != nil || p.plan.Refused || p.plan.Nothing {
			p.lock.release()
		}
		return p.facts.Survey, err == nil && p.plan.Refused && !p.plan.Nothing
	})
	return p, err
}

// planOnce surveys and plans once. It asks the primary what is slow only if the plan depends on it: its size, and a
// trial of its files.
func planOnce(ctx context.Context, s System, o rejoinOptions, now time.Time) (p plannedRejoin, err error) {
	var held Work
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
	if o.automatic && p.plan.fetches() && p.plan.Way == assess.ByClone {
		// a person's rejoin may free its own connection first
		bounded, cancel := runner.WithTimeout(ctx, assess.SourceWait)
		p.facts.BackupErr = s.Node.Queries(p.facts.Instance).TryBackup(bounded, p.facts.From)
		cancel()
	}
	if p.plan.BySize && p.facts.SQLErr == nil {
		bounded, cancel := runner.WithTimeout(ctx, assess.SizeWait)
		p.facts.UpstreamSize, _ = s.Node.Queries(p.facts.Instance).AskSize(bounded, p.facts.From)
		cancel()
	}
	if ctx.Err() != nil {
		return p, procedure.ErrNothingDone
	}
	p.plan = planRejoin(p.facts, o)
	return p, nil
}

// surveyForRejoin adds this node's data and the primary to a survey. An error that wraps survey.ErrHangs means that the
// storage hangs, which new data would not cure.
func surveyForRejoin(ctx context.Context, found survey.Survey) (assess.Facts, error) {
	if found.Instance.Instance == nil {
		return assess.Facts{Survey: found}, found.Local.Err // the resource's parameters are invalid
	}
	facts := assess.Gather(ctx, found)
	if ctx.Err() != nil {
		return facts, procedure.ErrNothingDone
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

	maxRate *uint64 // of a clone, in bytes per second; nil for that of the resource
}
