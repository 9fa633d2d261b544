package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"pgsqlms/internal/console"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/operator/cli"
	"pgsqlms/internal/operator/procedure"
	"pgsqlms/internal/operator/switchover"
	"pgsqlms/internal/survey"
)

// watchdogWait returns how long Pacemaker waits for a node's watchdog; zero if the node has a fence device.
func watchdogWait(cib crm.CIB, node string) time.Duration {
	if wait, always := cib.WatchdogWaitFor(node); always {
		return wait
	}
	return 0
}

// reset has the primary's node reset by its fence device, or else by its watchdog. It takes nobody's word for that.
func (r *driller) reset(ctx context.Context, d *diagnosis.Diagnosis) error {
	node, before := d.Primary, d.ReportOf(d.Primary)
	if node == d.Node {
		return errors.New("the primary is on this node, which a drill never resets")
	}
	at, err := survey.Bounded(ctx, survey.ToolWait, d.PrimaryConninfo)
	if err != nil || before == nil {
		return cmp.Or(err, errors.New("the primary has not answered"))
	}
	stillRuns := func(ctx context.Context) bool {
		now, err := survey.Bounded(ctx, survey.NeighbourWait, switchover.RemoteProbe(d.Survey, at.At(node)))
		return err == nil && now.Started.Equal(before.Started)
	}
	if wait := watchdogWait(d.CIB, node); wait > 0 {
		return r.resetByWatchdog(ctx, node, wait, stillRuns)
	}
	r.Say("asks Pacemaker to fence %s", node)
	if err := r.s.Cluster.Reboot(ctx, d.CIB, node); err != nil {
		return fmt.Errorf("the fencing of %s has failed, so no failover would follow its loss: %w", node, err)
	}
	r.Say("Pacemaker reports %s as fenced", node)
	if stillRuns(ctx) {
		return fmt.Errorf("the fencing has reported success, but PostgreSQL still runs on %s: power that node off "+
			"now, or there may be two primaries", node)
	}
	return nil
}

// freezeWait is how long Pacemaker gets to start the test, and to notice the reset.
const freezeWait = 2 * time.Minute

// resetByWatchdog freezes sbd on a node, and waits until the cluster has lost that node. Pacemaker would promote
// another node after the time wait, so the watchdog must not take longer.
func (r *driller) resetByWatchdog(
	ctx context.Context, node string, wait time.Duration, stillRuns func(context.Context) bool,
) error {
	r.Say("has sbd frozen on %s, so that nothing feeds its watchdog", node)
	if err := procedure.Change(ctx, func(ctx context.Context) error {
		return r.s.Cluster.StartWatchdogTest(ctx, node)
	}); err != nil {
		return err
	}
	var frozen time.Time // at the latest
	missing, fatal := r.Await(ctx, wait+freezeWait+cli.Slowness(ctx, 4), func(ctx context.Context) (_, fatal error) {
		state, err := survey.Bounded(ctx, survey.ToolWait, r.s.Cluster.State)
		member, _ := state.Node(node)
		test, _ := state.On(crm.WatchdogTest, node)
		switch failure, failed := state.NewFailure(crm.State{}, node, crm.WatchdogTest); {
		case err != nil:
			return err, nil
		case member.Unclean || !member.Online:
			r.Say("the cluster has lost %s, and waits %s for its watchdog", node, console.Duration(wait))
			return nil, nil
		case failed:
			return nil, fmt.Errorf("%s.service has not started on %s (%s): it needs this version of pgsqlms there",
				crm.WatchdogTest, node, failure.Text)
		case frozen.IsZero() && test.Role == crm.RoleStarted:
			frozen = r.Call.Now()
		case !frozen.IsZero() && r.Call.Now().Sub(frozen) > wait && stillRuns(ctx):
			return nil, fmt.Errorf("the watchdog has not reset %s within %s, so a failover could leave two primaries",
				node, console.Duration(wait))
		}
		return errors.New(node + " is still in the cluster"), nil
	})
	return cmp.Or(fatal, missing)
}
