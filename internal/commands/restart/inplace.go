package restart

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/poolpause"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
)

// inPlaceWait bounds the restart of a primary in place. Its monitor checks for the request every ten seconds.
const inPlaceWait = 3 * time.Minute

// restartInPlace has the agent on the primary's node restart PostgreSQL as a primary. The agent discards a request that
// it has seen, and one for an earlier start of the server.
func (r *restarter) restartInPlace(ctx context.Context, i *instanceRestart) error {
	found, err := r.awaitReady(ctx, i)
	if err != nil {
		return err
	}
	return r.pauseAndRestart(ctx, found, i)
}

// restartInPlaceInstead is for a planned switchover that would lose data by now, as when a table has been filled, or
// another standby has become the best.
func (r *restarter) restartInPlaceInstead(
	ctx context.Context, found survey.Survey, i *instanceRestart, loss string,
) error {
	plan := planRestart(gather(ctx, r.s, found), restartOptions{nodes: []string{i.Node}})
	if plan.Refused {
		return fmt.Errorf("a switchover would lose %s, and a restart in place is refused: %s", loss,
			plan.Checks.FirstError())
	}
	r.Say("a switchover would lose %s, so %s is restarted in place", loss, i.Node)
	i.InPlace, r.v.Target = true, ""
	return r.restartInPlace(ctx, i)
}

// pauseAndRestart pauses the pools and then requests the restart, because the agent may act on the request at any
// moment.
func (r *restarter) pauseAndRestart(ctx context.Context, found survey.Survey, i *instanceRestart) error {
	task := poolpause.Task{From: i.Node, Target: i.Node}
	keeper, resumed, err := poolpause.Start(ctx, &r.Runner, found, r.v.pools, task)
	if err != nil {
		r.v.Pools = resumed
		return fmt.Errorf("%s was not restarted: %w", i.Node, err)
	}
	if keeper == nil {
		return r.requestRestart(ctx, found, i, func() {})
	}
	err = r.requestRestart(ctx, found, i, keeper.Release)
	keeper.Release()
	r.v.Pools = keeper.Wait()
	return cmp.Or(err, poolpause.NotResumed(r.v.Pools))
}

// requestRestart requests the restart and waits for it. It calls back as soon as the new server accepts writes.
func (r *restarter) requestRestart(ctx context.Context, found survey.Survey, i *instanceRestart, back func()) error {
	before := found.ReportOf(i.Node)
	if before == nil {
		return fmt.Errorf("%s was not restarted: PostgreSQL there has not answered", i.Node)
	}
	r.Say("the agent on %s is asked to restart the primary", i.Node)
	began := r.Call.Now()
	asked, stopAsking := context.WithCancel(ctx)
	defer stopAsking()
	gap := switchover.StartGap(asked, r.Call, r.restartProbes(ctx, found, i.Node, before.Started))
	name := crm.RestartAttribute(found.Resource.Name)
	defer func() {
		bounded, cancel := runner.WithTimeout(context.WithoutCancel(ctx), cli.ConstraintWait)
		defer cancel()
		// if this fails, the agent has deleted it, or ignores it after five minutes
		_ = r.s.Cluster.DeletePrivate(bounded, i.Node, name)
	}()
	if err := r.s.Cluster.SetPrivate(ctx, i.Node, name,
		fmt.Sprintf("%d@%d", before.Started.UnixMicro(), r.Call.Now().Unix())); err != nil {
		return err
	}
	if err := r.awaitPrimaryBack(ctx, found, i.Node, back); err != nil {
		return err
	}
	stopAsking()
	if length := gap.Wait(); length > 0 {
		seconds := length.Seconds()
		r.v.CommitGapSeconds = gap.WithoutCommits(time.Time{})
		r.v.GapSeconds, r.v.GapSource = &seconds,
			fmt.Sprintf("it was asked over SQL every %s", console.Duration(procedure.ProbeInterval))
	}
	i.Restarted, i.Seconds = true, r.Call.Now().Sub(began).Seconds()
	r.Say("%s is a primary again, and its standbys stream", i.Node)
	return nil
}

// restartProbes returns the probes for the server before the restart and the one after it.
func (r *restarter) restartProbes(
	ctx context.Context, found survey.Survey, node string, started time.Time,
) (probes [2]switchover.PrimaryProbe) {
	conninfo, err := survey.QueryFor(ctx, survey.LookWait, found.Instance, (*pg.Instance).Conninfo)
	ask := func(ctx context.Context) (query.Report, error) {
		if node == found.Node {
			return survey.Query(ctx, found.Instance, (*pg.Instance).Report)
		}
		if err != nil {
			return query.Report{}, err
		}
		return switchover.RemoteProbe(found, conninfo.At(node))(ctx)
	}
	for n := range probes {
		probes[n] = func(ctx context.Context) (query.Report, error) {
			report, err := ask(ctx)
			if report.Started.Equal(started) != (n == 0) { // the other probe's server
				err = procedure.ErrNotYet
			}
			return report, err
		}
	}
	return probes
}

// awaitPrimaryBack waits until a new server runs as the primary, and as many standbys confirm commits as before.
func (r *restarter) awaitPrimaryBack(ctx context.Context, was survey.Survey, node string, back func()) error {
	before, need := was.ReportOf(node), synchronousStandbys(was)
	missing, err := r.Await(ctx, inPlaceWait, func(ctx context.Context) (missing, fatal error) {
		found, err := r.s.Look(ctx, r.Call.Now())
		switch now := found.ReportOf(node); {
		case err != nil:
			missing = err
		case found.PromotedNode() != "" && found.PromotedNode() != node:
			return nil, fmt.Errorf("%s was promoted instead of a restart of %s", found.PromotedNode(), node)
		case now == nil:
			missing = errors.New("it does not answer")
		case now.Started.Equal(before.Started):
			missing = errors.New("the agent there has not restarted it; its log says why")
		case now.InRecovery:
			missing = errors.New("it is a standby")
		case synchronousStandbys(found) < need:
			back() // commits wait for the standbys by themselves
			missing = errFewerStandbys
		default:
			back()
			return nil, nil
		}
		if f, failed := found.State.NewFailure(was.State, node, was.Resource.Name); failed {
			r.v.ToDo = "repair that; " + diagnosis.Cleanup(was.Resource.Name, node)
			return nil, fmt.Errorf("%s did not come back: %s failed: %s", node, f.Operation, f.Reason)
		}
		return missing, nil
	})
	if missing != nil {
		return fmt.Errorf("%s was not restarted as a primary within %s: %s",
			node, console.Duration(inPlaceWait), console.FirstLine(missing))
	}
	return err
}
