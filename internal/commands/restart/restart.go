package restart

import (
	"context"
	"time"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/poolpause"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/text/console"
)

const restartName = "restart"

func Command() cli.Command {
	return cli.Command{
		Name:    restartName,
		Purpose: "restart PostgreSQL on one node after the other, with at most one switchover",
		Effect: "Each instance disconnects its clients when it restarts. Writes stop for one switchover. The " +
			"primary restarts in place instead if a switchover would lose rows of unlogged tables or logical " +
			"slots, if no other node may be promoted, or if a setting such as max_connections is lowered.",
		Args: " [NODE...]",
		Example: "pgsqlms restart --pending           # where changed settings, or a newer PostgreSQL, wait for it\n" +
			"pgsqlms restart --pending --dry-run # which ones, in which order, and why\n" +
			"pgsqlms restart                     # all instances; asks first\n" +
			"pgsqlms restart n3                  # only n3's\n",
		Setup: func(f *pflag.FlagSet) cli.Action {
			var o restartOptions
			o.Flags(f, "check, say what would be done, and do nothing")
			f.BoolVar(&o.pending, "pending", false,
				"restart only where settings wait for a restart, or a newer PostgreSQL is installed")
			o.pools.Flags(f, "the primary's restart")
			return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) { return restart(ctx, c, o) }
		},
	}
}

// restartOptions are the options of a restart.
type restartOptions struct {
	procedure.Consent
	pending bool
	pools   poolpause.Choice
	nodes   []string // empty for all
}

func restart(ctx context.Context, c *cli.Call, o restartOptions) (cli.ExitCode, error) {
	if err := o.Validate(c); err != nil {
		return cli.ExitUsage, err
	}
	if err := o.pools.Read(c.Environ); err != nil {
		return cli.ExitUsage, err
	}
	o.nodes = c.Operands
	s := survey.NewSurveyor(c.Environ, c.Resource)
	return procedure.Run(ctx, c, o.Consent, newRestarter(c, s, o))
}

func (r *restarter) Plan(ctx context.Context) (procedure.Outcome, error) {
	found, plan, err := r.surveyAndPlan(ctx)
	if err := procedure.SurveyError(ctx, err); err != nil {
		return procedure.Proceed, err
	}
	plan.refuseAfterFailover(r.first, r.o)
	r.v = View{
		restartPlan: plan, Taken: found.Taken, Resource: found.Resource.Clone, primitive: found.Resource.Name,
		DryRun: r.o.DryRun, options: r.o,
	}
	return procedure.OutcomeOfPlan(plan.Refused, plan.Done), nil
}

func (r *restarter) View() procedure.View { return &r.v }

// Agree keeps the order of the restarts that was confirmed.
func (r *restarter) Agree() procedure.Difference {
	agreed := r.v
	return func(procedure.Outcome) string {
		now := r.v.restartPlan
		r.v = agreed
		return now.changedFrom(agreed.restartPlan)
	}
}

// newValuesWait is how long the agents get to publish new values of settings, or a new version of PostgreSQL. Their
// monitors check every ten seconds.
const newValuesWait = 15 * time.Second

// surveyAndPlan surveys the cluster and plans the restarts. If another node has a pending setting whose new value
// decides the order, it waits for that node's agent to publish the value. With --pending it waits for a new version
// of PostgreSQL too, or it would leave out a node that has just got one. It also waits for the standbys to follow a
// change that is pending on the primary.
func (r *restarter) surveyAndPlan(ctx context.Context) (Facts, restartPlan, error) {
	idle := &procedure.IdleWait{Cluster: r.s.Cluster, AllResources: true, Say: r.Call.Say}
	for {
		found, err := r.s.Look(ctx, r.Call.Now())
		if err != nil {
			return Facts{Survey: found}, restartPlan{}, err
		}
		r.first.Note(found)
		found.Waits, found.Configurations = found.AskWaits(ctx), found.AskConfigurations(ctx)
		found.Unlogged = found.AskUnlogged(ctx)
		f := gather(ctx, r.s, found)
		unpublished := len(f.NodesWithUnknownSizes()) > 0 || f.awaitsFollowers()
		if r.o.pending && !unpublished {
			f.askInstalled(ctx)
			unpublished = f.ProgramsDiffer()
		}
		if !unpublished {
			r.publishedBy = time.Time{} // a later change gets its own wait
		} else if r.waitForAgents(ctx) {
			continue
		}
		if plan := planRestart(f, r.o); !plan.Refused || r.o.DryRun || !idle.Wait(ctx, found) {
			plan.withPools(ctx, r.o.pools, found)
			return f, plan, nil
		}
	}
}

// waitForAgents pauses, and reports whether the agents still have time. It runs out only once: nodes that really have
// different versions would otherwise delay the command again after its question.
func (r *restarter) waitForAgents(ctx context.Context) bool {
	if r.publishedBy.IsZero() {
		r.publishedBy = r.Call.Now().Add(newValuesWait)
		r.Call.Say("waits for the agents to publish what a restart would change, for " +
			console.Duration(newValuesWait) + " at most")
	}
	if !r.Call.Now().Before(r.publishedBy) || ctx.Err() != nil {
		return false
	}
	r.Pause(ctx)
	return true
}
