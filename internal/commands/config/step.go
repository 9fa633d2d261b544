package config

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/text/console"
)

// AddRule makes a rule of pg_hba.conf the first of those for all nodes, as a step of another command.
func AddRule(ctx context.Context, c *cli.Call, s survey.Surveyor, rule string) error {
	return runAsStep(ctx, c, s, configOptions{add: []string{rule}, before: 1})
}

// RemoveRule undoes AddRule. It needs no right to read pg_hba_file_rules.
func RemoveRule(ctx context.Context, c *cli.Call, s survey.Surveyor, rule string) error {
	return runAsStep(ctx, c, s, configOptions{remove: []string{rule}, ifExists: true, unjudged: true})
}

// runAsStep plans and makes a change, and prints nothing.
func runAsStep(ctx context.Context, c *cli.Call, s survey.Surveyor, o configOptions) error {
	silent := cli.NewCall(c.Process)
	silent.Output = cli.OutputJSON // has no steps
	r := &configurer{Runner: procedure.NewRunner(silent), s: s, o: o}
	outcome, err := r.Plan(ctx)
	if err == nil && outcome == procedure.Proceed {
		outcome = r.change(ctx)
	}
	if outcome == procedure.OutcomeIncomplete || outcome == procedure.OutcomeTimeout {
		return r.awaitAllNodes(ctx)
	}
	if err != nil || outcome == procedure.OutcomeDone || outcome == procedure.OutcomeNothing {
		return err
	}
	return errors.New(cmp.Or(r.v.Checks.FirstError(), r.v.Reason, string(outcome)))
}

// retryWait covers two more attempts of an agent whose trial start was too slow, and which has refused the change.
const retryWait = 150 * time.Second

// awaitAllNodes waits until every running node has applied the change.
func (r *configurer) awaitAllNodes(ctx context.Context) error {
	missing, fatal := r.Await(ctx, retryWait, func(ctx context.Context) (missing, fatal error) {
		if missing, fatal = r.applied(ctx); fatal != nil {
			return nil, fatal
		}
		if nodes := r.v.nodesIn(configRefused, configWaiting, configUnknown); len(nodes) > 0 {
			return fmt.Errorf("the change is not applied on %s; pgsqlms status says why", console.And(nodes)), nil
		}
		return missing, nil
	})
	return cmp.Or(fatal, missing)
}
