package rejoin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"pgsqlms/internal/commands/rejoin/repair"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// ban creates the constraint that keeps the resource from this node. It first verifies that the primary is unchanged,
// because the constraint would demote this node if it had been promoted. A constraint left by a killed rejoin is
// reused.
//
// Maintenance mode instead would also stop watching the primary, and somebody else's crm_resource --clear could remove
// a ban of crm_resource --ban.
func (r *rejoiner) ban(ctx context.Context) error {
	r.say("tells Pacemaker to keep %s away from %s", r.found.Resource.Clone, r.plan.Node)
	ctx, cancel := runner.WithTimeout(ctx, cli.ConstraintWait)
	defer cancel()
	var cib crm.CIB
	var cibErr error
	var reading sync.WaitGroup
	reading.Go(func() { cib, cibErr = r.crm.CIB(ctx) })
	state, err := r.crm.State(ctx)
	if reading.Wait(); err == nil {
		err = r.stillPrimary(state)
	}
	if err = cmp.Or(err, cibErr); err != nil {
		return fmt.Errorf("%w; nothing was done", err)
	}
	if slices.ContainsFunc(cib.Locations, r.isOurs) {
		return nil
	}
	if err := r.crm.BanForRejoin(ctx, r.found.Resource.Clone, r.plan.Node); err != nil || !r.automatic {
		return err
	}
	return r.yieldToEarlierRejoin(ctx, state)
}

// yieldToEarlierRejoin decides between two repairs that have begun at the same moment. All nodes have the constraints
// in the order in which they were created.
func (r *rejoiner) yieldToEarlierRejoin(ctx context.Context, state crm.State) error {
	cib, err := r.crm.CIB(ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", err, errPrevented)
	}
	earlier := cib.Locations[:max(0, slices.IndexFunc(cib.Locations, r.isOurs))]
	if other := repair.RejoinElsewhere(earlier, state, r.plan.Node); other != "" {
		return fmt.Errorf("a rejoin of %s has begun first: %w", other, errPrevented)
	}
	return nil
}

// unban removes the constraint.
func (r *rejoiner) unban(ctx context.Context) {
	r.result.ClearError, r.result.Cleared = r.Call.RemoveConstraint(ctx)
	if r.result.Cleared {
		r.say("the constraint is removed")
	}
}

func (r *rejoiner) unbanOnce(ctx context.Context) error {
	return cli.RemoveOnce(ctx, r.crm.CIB, func(ctx context.Context) error {
		return r.crm.UnbanAfterRejoin(ctx, r.found.Resource.Clone, r.plan.Node)
	}, r.isOurs)
}

// constraint returns the id of the constraint that keeps the resource away from this node.
func (r *rejoiner) constraint() string { return crm.RejoinID(r.found.Resource.Clone, r.plan.Node) }

func (r *rejoiner) isOurs(l crm.Location) bool { return l.ID == r.constraint() }

// awaitStopped waits until Pacemaker has stopped the instance and none of its processes is left.
func (r *rejoiner) awaitStopped(ctx context.Context) error {
	resource := r.found.Resource
	wait := procedure.TimeoutOf(resource, metadata.Stop) + 2*procedure.TimeoutOf(resource, metadata.Notify) + settleWait
	missing, err := r.Await(ctx, wait, func(ctx context.Context) (missing, fatal error) {
		state, err := r.state(ctx)
		processes, runErr := r.queries().Processes(ctx)
		switch placed, runs := state.On(resource.Name, r.plan.Node); {
		case err != nil:
			return err, nil
		case runs && placed.Role != crm.RoleStopped:
			return errors.New("Pacemaker holds it for " + string(placed.Role)), nil
		case runs && placed.UnderWay(): // a start has no process at first
			return errors.New("Pacemaker is at work here: " + placed.Pending), nil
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
		return fmt.Errorf("PostgreSQL was not stopped here within %s: %s", console.Duration(wait),
			console.FirstLine(missing))
	}
	return err
}
