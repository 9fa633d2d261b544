package drill

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/forecast"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
)

// usesWatchdog reports whether a node is fenced by nothing but its watchdog.
func usesWatchdog(cib crm.CIB, node string) bool {
	return cib.WatchdogCovers(node) && len(cib.DevicesFor(node)) == 0
}

// watchdogWait returns how long Pacemaker waits for a watchdog. With a negative value of its property, it derives that
// time from sbd's timeout.
func watchdogWait(d *diagnosis.Diagnosis) time.Duration {
	_, wait := d.CIB.WatchdogWait()
	return cmp.Or(max(wait, 0), d.WatchdogWait, time.Minute)
}

// otherResources returns an error if the reset of a node would harm another resource of this agent.
func (r *driller) otherResources(ctx context.Context, d *diagnosis.Diagnosis, node string) error {
	for _, other := range d.Beside {
		of, err := look(ctx, r.Call, survey.NewSurveyor(r.Call.Environ, other))
		if err != nil {
			return fmt.Errorf("it is not known what the reset of %s would do to %s: %w", node, other, err)
		}
		if of.IsStandbySite() {
			continue
		}
		if loss := forecast.IfLost(of, node); of.Primary == "" || loss.IsHarmful() || len(loss.Unknown) > 0 {
			return fmt.Errorf("the reset of %s may harm %s, as pgsqlms explain --if-lost shows for that resource",
				node, other)
		}
	}
	return nil
}

// reset has the primary's node reset by its fence device, or else by its watchdog. It takes nobody's word for that.
func (r *driller) reset(ctx context.Context, d *diagnosis.Diagnosis, result *Result) error {
	node, before := d.Primary, d.ReportOf(d.Primary)
	if node == d.Node {
		return errors.New("the primary is on this node, which a drill never resets")
	}
	at, err := survey.Bounded(ctx, survey.ToolWait, d.PrimaryConninfo)
	if err != nil || before == nil {
		return cmp.Or(err, errors.New("the primary has not answered"))
	}
	stillRuns := func(ctx context.Context) bool {
		now, err := survey.Bounded(ctx, survey.ToolWait, switchover.RemoteProbe(d.Survey, at.At(node)))
		return err == nil && now.Started.Equal(before.Started)
	}
	if err := cmp.Or(r.otherResources(ctx, d, node), ctx.Err()); err != nil {
		return err
	}
	if usesWatchdog(d.CIB, node) {
		return r.resetAndFence(ctx, d, result, stillRuns)
	}
	return r.resetByDevice(ctx, d, result, stillRuns)
}

// resetByDevice has the primary's node fenced. That also succeeds if the devices fail and the watchdog takes over.
func (r *driller) resetByDevice(
	ctx context.Context, d *diagnosis.Diagnosis, result *Result, stillRuns func(context.Context) bool,
) error {
	node, tag := d.Primary, "pgsqlms-drill-"+rand.Text()[:8]
	r.Say("asks Pacemaker to fence %s", node)
	if err := r.toItsEnd(ctx, "the fencing of "+node, func(ctx context.Context) error {
		return r.s.Cluster.Reboot(ctx, d.CIB, node, tag)
	}); err != nil {
		return fmt.Errorf("the fencing of %s has failed, so no failover would follow its loss: %w", node, err)
	}
	r.Say("Pacemaker reports %s as fenced", node)
	if stillRuns(ctx) {
		return fmt.Errorf("the fencing has reported success, but PostgreSQL still runs on %s: power that node off "+
			"now, or there may be two primaries", node)
	}
	if !d.CIB.WatchdogCovers(node) {
		return nil
	}
	switch devices := console.And(d.CIB.DevicesFor(node)); r.fencedBy(ctx, tag) {
	case crm.FencedByWatchdog:
		return fmt.Errorf("%w, and Pacemaker has fallen back on the watchdog of %s; test %s",
			errFallback, node, devices)
	case crm.FencedByUnknown:
		result.Note = fmt.Sprintf("it is not known whether %s or the watchdog has reset %s, because Pacemaker's log "+
			"(%s) does not tell; look for a failure of the device in the journal of %s",
			devices, node, r.pacemakerLog, d.Node)
	case crm.FencedByDevice:
	}
	return nil
}

// These errors fail a step whose failover still takes place, and is measured.
var (
	errFallback    = errors.New("the fence device has failed")
	errUnconfirmed = errors.New("the end of the lease was not confirmed")
)

// fencedBy finds out what has carried out the request with this tag.
func (r *driller) fencedBy(ctx context.Context, tag string) crm.FencedBy {
	state, _ := survey.Bounded(ctx, survey.ToolWait, r.s.Cluster.State)
	if by := state.FencedBy(tag); by != crm.FencedByUnknown {
		return by
	}
	log, _ := survey.Bounded(ctx, survey.ToolWait, func(ctx context.Context) ([]byte, error) {
		return runner.Within(ctx, 0, func() ([]byte, error) { return endOf(r.pacemakerLog) })
	})
	return crm.FencedByInLog(string(log), tag)
}

// endOf returns the end of a log, which is enough for the last seconds.
func endOf(path string) ([]byte, error) {
	const size = 8 << 20
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.NewSectionReader(f, max(0, info.Size()-size), size))
}

// freezeWait is how long Pacemaker gets to start the test, and to notice the reset.
const freezeWait = 2 * time.Minute

// resetByWatchdog freezes sbd on a node, and waits until the cluster has lost that node. It returns when the node was
// last seen. Pacemaker would promote another node after the time wait, so the watchdog must not take longer.
//
// A lease cannot hide a watchdog that does not fire: the node then stays a member, and goes on renewing its lease.
func (r *driller) resetByWatchdog(
	ctx context.Context, node string, wait time.Duration, stillRuns func(context.Context) bool,
) (seen time.Time, _ error) {
	seen = r.Call.Now()
	r.Say("asks Pacemaker to freeze sbd on %s, so that nothing feeds its watchdog", node)
	if err := procedure.Change(ctx, func(ctx context.Context) error {
		return r.s.Cluster.StartWatchdogTest(ctx, node)
	}); err != nil {
		return seen, err
	}
	r.request.Store(new("removes " + crm.WatchdogTest + ", while " + node + " is reset all the same"))
	defer func() {
		if ctx.Err() == nil {
			r.request.Store(nil)
		}
	}()
	var frozen time.Time // at the latest
	missing, fatal := r.Await(ctx, wait+freezeWait+cli.Slowness(ctx, 4), func(ctx context.Context) (_, fatal error) {
		asked := r.Call.Now()
		state, err := survey.Bounded(ctx, survey.ToolWait, r.s.Cluster.State)
		member, _ := state.Node(node)
		test, _ := state.On(crm.WatchdogTest, node)
		switch failure, failed := state.NewFailure(crm.State{}, node, crm.WatchdogTest); {
		case err != nil:
			return err, nil
		case member.Unclean || !member.Online:
			return nil, nil
		case failed:
			return nil, fmt.Errorf("%s.service has not started on %s (%s); that node needs the package of pgsqlms",
				crm.WatchdogTest, node, failure.Text)
		case frozen.IsZero() && test.Role == crm.RoleStarted:
			frozen = r.Call.Now()
		case !frozen.IsZero() && r.Call.Now().Sub(frozen) > wait && stillRuns(ctx):
			return nil, fmt.Errorf("the watchdog has not reset %s within %s, so a failover could leave two primaries",
				node, console.Duration(wait))
		}
		seen = asked
		return errors.New(node + " is still in the cluster"), nil
	})
	return seen, cmp.Or(fatal, missing)
}
