package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/resource/lease"
	"pgsqlms/internal/text/console"
)

// The values of Result.WaitedFor.
const (
	forLease    = "lease"
	forWatchdog = "watchdog"
)

// resetAndFence has the watchdog reset the primary's node, and finds out what the failover waits for.
func (r *driller) resetAndFence(
	ctx context.Context, d *diagnosis.Diagnosis, result *Result, stillRuns func(context.Context) bool,
) error {
	node, wait, expectsLease := d.Primary, watchdogWait(d), d.ExpectsLease(d.Primary)
	var mayDecline error
	if expectsLease {
		mayDecline = cmp.Or(lease.Unprotected(&d.Record, node, d.CIB.NodeNames), r.awaitLease(ctx, d))
		if ctx.Err() != nil {
			return ctx.Err()
		}
		result.Began = r.Call.Now()
	}
	seen, err := r.resetByWatchdog(ctx, node, wait, stillRuns)
	if err != nil {
		return err
	}
	if !expectsLease {
		r.Say("the cluster has lost %s, and waits %s for its watchdog", node, console.Duration(wait))
		result.WaitedFor = forWatchdog
		return nil
	}
	r.Say("the cluster has lost %s, and waits for the end of its lease", node)
	took, isFenced := r.timeFencing(ctx, d, seen)
	if !isFenced {
		return nil // the wait for the recovery tells what is missing
	}
	err = took.judge(result, wait, mayDecline)
	switch result.WaitedFor {
	case forLease:
		r.Say("the lease of %s has run out, so Pacemaker does not wait for its watchdog", node)
	case forWatchdog:
		r.Say("Pacemaker has waited %s for the watchdog of %s", console.Duration(wait), node)
	}
	return err
}

// awaitLease returns nil once all standbys show the primary's lease.
func (r *driller) awaitLease(ctx context.Context, d *diagnosis.Diagnosis) error {
	missing, _ := r.Await(ctx, lease.FirstWait+cli.Slowness(ctx, 1), func(ctx context.Context) (missing, _ error) {
		if held, err := d.AskLease(ctx, d.Primary); err != nil || len(held.Missing) > 0 {
			return errors.New("the standbys have not shown its lease; run pgsqlms check on that node"), nil
		}
		return nil, nil
	})
	return missing
}

// fencingTime bounds the time from the loss of a node until the end of its fencing. Pacemaker's history does not say
// which level has succeeded, but only the lease can take less than the wait for the watchdog.
type fencingTime struct{ least, most time.Duration }

// timeFencing waits for the fencing of the primary's node, which was last seen at a time.
func (r *driller) timeFencing(
	ctx context.Context, d *diagnosis.Diagnosis, seen time.Time,
) (took fencingTime, isFenced bool) {
	isNew := func(f crm.Fencing) bool {
		isSame := func(old crm.Fencing) bool { return old.Target == f.Target && old.Completed.Equal(f.Completed) }
		return f.Target == d.Primary && f.Status == "success" && !slices.ContainsFunc(d.State.Fencings, isSame)
	}
	lost := r.Call.Now()
	missing, _ := r.Await(ctx, watchdogWait(d)+freezeWait, func(ctx context.Context) (missing, _ error) {
		asked := r.Call.Now()
		state, err := survey.Bounded(ctx, survey.ToolWait, r.s.Cluster.State)
		if err != nil || slices.ContainsFunc(state.Fencings, isNew) {
			return err, nil
		}
		took.least = asked.Sub(lost)
		return errors.New(d.Primary + " is not fenced yet"), nil
	})
	took.most = r.Call.Now().Sub(seen)
	return took, missing == nil
}

// judge fills in what the failover has waited for. mayDecline is why the fence agent need not have confirmed the end of
// the lease, or nil.
func (t fencingTime) judge(result *Result, wait time.Duration, mayDecline error) error {
	const pollingError = 2 * time.Second
	switch {
	case t.most < wait:
		result.WaitedFor = forLease
	case mayDecline != nil:
		result.WaitedFor = forWatchdog
		result.Note = fmt.Sprintf("the failover has waited for the watchdog of %s: %v", result.Node, mayDecline)
	case t.least < wait-pollingError:
		result.Note = "it is not known whether the failover has waited for the watchdog of " + result.Node +
			", because Pacemaker has answered too slowly"
	default:
		result.WaitedFor = forWatchdog
		return fmt.Errorf(`%w, so the failover has waited for the watchdog of %s; look for "left to its watchdog" in `+
			"the journals of the other nodes", errUnconfirmed, result.Node)
	}
	return nil
}
