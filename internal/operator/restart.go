package operator

import (
	"context"
	"time"

	"github.com/spf13/pflag"

	"pgsqlms/internal/console"
	"pgsqlms/internal/pool"
	"pgsqlms/internal/survey"
)

const restartName = "restart"

func restartCommand() subcommand {
	return subcommand{
		name:    restartName,
		purpose: "restart PostgreSQL on one node after the other, with one switchover",
		args:    " [NODE...]",
		example: "pgsqlms restart --pending           # where changed settings, or a newer PostgreSQL, wait for it\n" +
			"pgsqlms restart --pending --dry-run # which ones, in which order, and why\n" +
			"pgsqlms restart --yes               # all, without a question\n" +
			"pgsqlms restart n3                  # only n3's\n",
		setup: func(f *pflag.FlagSet) action {
			var o restartOptions
			o.flags(f, "check, say what would be done, and do nothing")
			f.BoolVar(&o.pending, "pending", false, "only instances with settings that wait for a restart, or with a newer PostgreSQL installed")
			poolFlag(f, &o.conninfos, "for the primary's restart")
			return func(ctx context.Context, c *call) (ExitCode, error) { return restart(ctx, c, o) }
		},
	}
}

// restartOptions are the options of a restart.
type restartOptions struct {
	consent
	pending   bool
	conninfos []string // of PgBouncers
	pools     []*pool.Pool
	nodes     []string // empty for all
}

func restart(ctx context.Context, c *call, o restartOptions) (ExitCode, error) {
	if err := o.validate(c); err != nil {
		return ExitUsage, err
	}
	var err error
	if o.pools, err = openPools(o.conninfos, c.Environ); err != nil {
		return ExitUsage, err
	}
	o.nodes = c.args
	s := survey.NewSurveyor(c.Environ, c.resource)
	return runProcedure(ctx, c, o.consent, newRestarter(c, s, o))
}

func (r *restarter) plan(ctx context.Context) (outcome, error) {
	found, plan, err := r.surveyAndPlan(ctx)
	if err := surveyError(ctx, err); err != nil {
		return proceed, err
	}
	r.v = restartView{
		restartPlan: plan, Taken: found.Taken, Resource: found.Resource.Clone, primitive: found.Resource.Name,
		DryRun: r.o.dryRun, options: r.o,
	}
	switch {
	case plan.Refused:
		return outcomeRefused, nil
	case plan.Done:
		return outcomeNothing, nil
	}
	return proceed, nil
}

func (r *restarter) planText(s console.Style) string { return r.v.planText(s) }

func (r *restarter) recheck(ctx context.Context) (outcome, error) {
	_, now, err := r.surveyAndPlan(ctx)
	if err := surveyError(ctx, err); err != nil {
		return proceed, err
	}
	if r.v.Reason = now.changedFrom(r.v.restartPlan); r.v.Reason != "" {
		return outcomeRefused, nil
	}
	return proceed, nil
}

func (r *restarter) end(o outcome) (ExitCode, error) { return r.v.end(r.c, o) }

// newValuesWait is how long the agents get to publish new values of settings. Their monitors check every ten seconds.
const newValuesWait = 15 * time.Second

// surveyAndPlan surveys the cluster and plans the restarts. If another node has a pending setting whose new value decides
// the order, it waits for that node's agent to publish the value.
func (r *restarter) surveyAndPlan(ctx context.Context) (survey.RestartFacts, restartPlan, error) {
	began, idle := r.c.now(), &idleWait{cluster: r.s.Cluster, allResources: true, say: r.c.say}
	for {
		found, err := r.s.Look(ctx, r.c.now())
		if err != nil {
			return survey.RestartFacts{Survey: found}, restartPlan{}, err
		}
		found.Waits, found.Configurations = found.AskWaits(ctx), found.AskConfigurations(ctx)
		found.Unlogged = found.AskUnlogged(ctx)
		f := r.s.ForRestart(ctx, found, r.c.Version)
		if len(f.NodesWithUnknownSizes()) > 0 && r.c.now().Sub(began) < newValuesWait && ctx.Err() == nil {
			r.pause(ctx)
			continue
		}
		if plan := planRestart(f, r.o); !plan.Refused || r.o.dryRun || !idle.wait(ctx, found) {
			plan.withPools(ctx, r.o.pools, found.CIB)
			return f, plan, nil
		}
	}
}
