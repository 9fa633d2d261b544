package restart

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/poolpause"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/text/console"
)

// restarter is the procedure of pgsqlms restart.
type restarter struct {
	procedure.Runner
	s survey.Surveyor
	o restartOptions
	v View

	first       procedure.FirstPrimary
	publishedBy time.Time // when the wait for the agents ends; zero until it begins
}

func newRestarter(c *cli.Call, s survey.Surveyor, o restartOptions) *restarter {
	return &restarter{Runner: procedure.NewRunner(c), s: s, o: o}
}

// Execute restarts one instance after the other, and stops at the first error.
func (r *restarter) Execute(ctx context.Context) (cli.ExitCode, error) {
	return r.Perform(ctx, &r.v, r.restartAll)
}

// restartAll restarts the instances in turn, up to the first that fails.
func (r *restarter) restartAll(ctx context.Context) procedure.Outcome {
	var err error
	for n := range r.v.Instances {
		i := &r.v.Instances[n]
		switch {
		case i.InPlace:
			err = r.restartInPlace(ctx, i)
		case i.Primary:
			err = r.restartBySwitchover(ctx, i)
		default:
			err = r.restartStandby(ctx, i)
		}
		if err != nil {
			break
		}
	}
	r.v.Primary = r.primary(context.WithoutCancel(ctx))
	switch {
	case err == nil:
		return procedure.OutcomeDone
	case ctx.Err() != nil:
		r.v.Reason = "interrupted"
		return procedure.OutcomeInterrupted
	}
	r.v.Reason = err.Error()
	return procedure.OutcomeStopped
}

func (r *restarter) primary(ctx context.Context) string {
	state, err := survey.Bounded(ctx, survey.ToolWait, r.s.Cluster.State)
	if err != nil {
		return ""
	}
	return strings.Join(state.Primaries(r.v.primitive), ", ")
}

// restartStandby has Pacemaker stop a standby and start it again, and waits until it streams.
func (r *restarter) restartStandby(ctx context.Context, i *instanceRestart) error {
	was, err := r.awaitReady(ctx, i)
	if err != nil {
		return err
	}
	r.Say("%s is restarted", i.Node)
	halted := r.Call.Now()
	if err := r.halt(ctx, was, i.Node); err != nil {
		return err
	}
	if err := r.awaitBack(ctx, was, i); err != nil {
		return err
	}
	i.Restarted, i.Seconds = true, r.Call.Now().Sub(halted).Seconds()
	if i.delay > 0 {
		r.Say("%s runs again, and streams when it has replayed the WAL that it holds", i.Node)
		return nil
	}
	r.Say("%s streams again", i.Node)
	return nil
}

// awaitReady waits until an instance can be restarted. A standby must first replay what the primary had written when
// the wait began: a decreased setting is in the WAL, and takes effect when it is replayed. For a delayed standby the
// plan has seen to that.
func (r *restarter) awaitReady(ctx context.Context, i *instanceRestart) (found survey.Survey, err error) {
	var written wal.LSN
	missing, _ := r.Await(ctx, readyWait, func(ctx context.Context) (missing, fatal error) {
		if found, missing = r.s.Look(ctx, r.Call.Now()); missing == nil {
			missing = r.obstacle(found, i)
		}
		primary, own := primaryReport(&found, r.v.From), found.ReportOf(i.Node)
		if missing != nil || primary == nil || own == nil || !own.InRecovery || own.ReplayPaused || i.delay > 0 {
			return missing, nil
		}
		if written = cmp.Or(written, primary.End.LSN); own.Replay < written {
			return fmt.Errorf("it has replayed up to %s, and the primary had written up to %s", own.Replay, written),
				nil
		}
		return nil, nil
	})
	if missing != nil {
		return found, fmt.Errorf("%s was not restarted: %w", i.Node, missing)
	}
	return found, nil
}

// readyWait bounds the wait for the cluster to be ready for the next restart. A restarted standby has its promotion
// score within seconds.
const readyWait = time.Minute

// obstacle returns what prevents the restart of an instance; nil for nothing.
func (r *restarter) obstacle(found survey.Survey, i *instanceRestart) error {
	d := diagnosis.Of(found)
	wrong := d.Select(func(one diagnosis.Case) bool { return one.StopsSwitchover("", "") })
	switch {
	case len(wrong) > 0:
		return errors.New(wrong[0].Sentence())
	case d.PromotedNode() != r.v.From:
		return fmt.Errorf("the primary is %s, and it was %s", console.OrUnknown(d.PromotedNode(), true), r.v.From)
	case primaryReport(&d.Survey, r.v.From) == nil:
		return fmt.Errorf("the primary on %s does not answer", cmp.Or(r.v.From, d.FollowedSite()))
	}
	for _, v := range d.Nodes {
		if v.Name == i.Node || v.Role != diagnosis.RoleStandby || v.Follows() {
			continue
		}
		return fmt.Errorf("%s does not stream from the primary: %s", v.Name, v.State)
	}
	return nil
}

// halt creates the constraint that stops the instance, and removes it as soon as the stop has begun. So nothing keeps
// the instance down if the command is killed later. If it is killed earlier, the constraint expires.
//
// Pacemaker starts the instance again by itself. crm_resource --restart instead bans the node without an end, and waits
// for the start: if it is killed, it leaves the standby down.
func (r *restarter) halt(ctx context.Context, found survey.Survey, node string) error {
	clone := found.Resource.TopLevelName()
	untilCreated := cli.Slowness(ctx, cli.NoteAnswers+1+cli.CreationAnswers) // one is for stillStandby
	until := r.Call.Now().Add(untilCreated + haltWait + found.DCClockAhead(ctx))
	forget := r.NoteConstraint(ctx, r.s.Cluster, crm.CommandNote{
		ID: crm.RestartBanID(clone, node), Node: found.Node, On: node, Until: until,
	})
	defer forget()
	if err := r.stillStandby(ctx, found.Resource.Name, node); err != nil {
		return err
	}
	ban := &cli.ActiveConstraint{Constraint: crm.RestartBanID(clone, node),
		ByHand: diagnosis.Deletion(crm.RestartBanID(clone, node)), Remove: func(ctx context.Context) error {
			return cli.RemoveOnce(ctx, r.s.Cluster.CIB, func(ctx context.Context) error {
				return r.s.Cluster.UnbanAfterRestart(ctx, clone, node)
			},
				func(l crm.Location) bool { return l.ID == crm.RestartBanID(clone, node) })
		}}
	err := r.Call.CreateConstraint(ctx, ban, func(ctx context.Context) error {
		return r.s.Cluster.BanForRestart(ctx, clone, node, until)
	})
	if err == nil {
		err = r.awaitHalted(ctx, found.Resource.Name, node)
	}
	if trouble, gone := r.Call.RemoveConstraint(context.WithoutCancel(ctx)); !gone {
		r.v.ToDo = diagnosis.Deletion(crm.RestartBanID(clone, node))
		return fmt.Errorf("the constraint %s could not be removed: %s", crm.RestartBanID(clone, node), trouble)
	}
	return err
}

// stillStandby returns an error unless the node is an idle standby. It is called right before the constraint is
// created, which would stop a node that was promoted since the last survey.
func (r *restarter) stillStandby(ctx context.Context, resource, node string) error {
	state, err := survey.Bounded(ctx, survey.ToolWait, r.s.Cluster.State)
	placed, _ := state.On(resource, node)
	switch {
	case err != nil:
		return fmt.Errorf("%s was not restarted: %w", node, err)
	case placed.Role != crm.RoleUnpromoted || placed.UnderWay():
		return fmt.Errorf("%s was not restarted: Pacemaker holds it for %s, expected a standby with nothing under way",
			node, cmp.Or(string(placed.Role), "stopped"))
	}
	return nil
}

// haltWait bounds the wait for Pacemaker to begin a stop. It is also the lifetime of the constraint.
const haltWait = 90 * time.Second

// awaitHalted waits until Pacemaker has begun to stop the instance.
func (r *restarter) awaitHalted(ctx context.Context, resource, node string) error {
	missing, _ := r.Await(ctx, haltWait, func(ctx context.Context) (missing, fatal error) {
		state, err := survey.Bounded(ctx, survey.ToolWait, r.s.Cluster.State)
		if placed, runs := state.On(resource, node); runs && placed.Role != crm.RoleStopped &&
			placed.Pending != crm.Stopping {
			return procedure.ErrNotYet, nil
		}
		return err, nil
	})
	if missing != nil {
		//nolint:staticcheck // a name
		return fmt.Errorf("Pacemaker did not stop PostgreSQL on %s within %s", node, console.Duration(haltWait))
	}
	return nil
}

// awaitBack waits until an instance that was restarted streams, and as many standbys confirm commits as before.
func (r *restarter) awaitBack(ctx context.Context, was survey.Survey, i *instanceRestart) error {
	wait := restartBound(was)
	before, need := was.ReportOf(i.Node), synchronousStandbys(was)
	missing, err := r.Await(ctx, wait, func(ctx context.Context) (missing, fatal error) {
		found, err := r.s.Look(ctx, r.Call.Now())
		if err != nil {
			return err, nil
		}
		if f, failed := found.State.NewFailure(was.State, i.Node, was.Resource.Name); failed {
			r.v.ToDo = "repair that; " + diagnosis.Cleanup(was.Resource.Name, i.Node)
			why, _ := diagnosis.Of(found).ExitReason(f)
			return nil, fmt.Errorf("%s did not come back: %s failed: %s", i.Node, f.Operation, cmp.Or(why, f.Text))
		}
		switch state, now := stateUnlessStreaming(found, i.Node), found.ReportOf(i.Node); {
		case state != "":
			missing = errors.New(state)
		case before != nil && now != nil && now.Started.Equal(before.Started):
			missing = errors.New("it has not been restarted")
		case !i.Primary && synchronousStandbys(found) < need:
			missing = errFewerStandbys
		}
		return missing, nil
	})
	if missing != nil {
		return fmt.Errorf("%s did not come back within %s: %s", i.Node, console.Duration(wait),
			console.FirstLine(missing))
	}
	return err
}

var errFewerStandbys = errors.New("fewer standbys acknowledge commits than before")

// stateUnlessStreaming returns the state of a restarted instance; empty if it is a standby that streams, or awaits its
// delay.
func stateUnlessStreaming(found survey.Survey, node string) string {
	for _, v := range diagnosis.Of(found).Nodes {
		if v.Name == node && (v.Role != diagnosis.RoleStandby || !v.Follows()) {
			return string(v.State)
		}
	}
	return ""
}

// synchronousStandbys returns the number of streaming standbys that confirm commits, or could. It leaves out delayed
// ones, which come back too late to be waited for, and cascading ones, which come and go by themselves.
func synchronousStandbys(found survey.Survey) (n int) {
	nodes := found.ReadTopology()
	if primary := found.ReportOf(found.PromotedNode()); primary != nil {
		for _, row := range primary.Standbys {
			node := nodes.Node(row.ApplicationName)
			stays := node.Delay == 0 && (node.Upstream == "" || node.Upstream == found.PromotedNode())
			if row.State == "streaming" && switchover.IsSynchronous(row.SyncState) && stays {
				n++
			}
		}
	}
	return n
}

// restartBySwitchover switches over to the best standby, which restarts the old primary.
func (r *restarter) restartBySwitchover(ctx context.Context, i *instanceRestart) error {
	found, plan, err := r.awaitSwitchoverChecks(ctx)
	if err != nil {
		return err
	}
	if plan.Loss != "" {
		return r.restartInPlaceInstead(ctx, found, i, plan.Loss)
	}
	moving := r.Call.Now()
	moved, err := switchover.RunAsStep(ctx, &r.Runner, restartName, r.s, found, plan)
	if err != nil {
		return fmt.Errorf("no switchover took place: %w", err)
	}
	r.v.CommitGapSeconds = moved.CommitGapSeconds
	r.v.Target, r.v.GapSeconds, r.v.GapSource, r.v.Pools = moved.Target, moved.GapSeconds, moved.GapSource, moved.Pools
	if moved.Outcome != procedure.OutcomeDone || !moved.Cleared {
		r.v.ToDo = moved.Remedy()
		if !moved.Cleared {
			r.v.ToDo = moved.ClearByHand()
		}
		return fmt.Errorf("the switchover to %s ended with %q: %s", moved.Target, moved.Outcome,
			cmp.Or(moved.Reason, moved.ClearError))
	}
	if err := poolpause.NotResumed(moved.Pools); err != nil {
		return err
	}
	if err := r.awaitBack(ctx, found, i); err != nil {
		return err
	}
	i.Restarted, i.Seconds = true, r.Call.Now().Sub(moving).Seconds()
	r.Say("%s streams again", i.Node)
	return nil
}

// awaitSwitchoverChecks waits until the checks of a switchover pass.
func (r *restarter) awaitSwitchoverChecks(ctx context.Context) (found survey.Survey, plan switchover.Plan, err error) {
	missing, _ := r.Await(ctx, readyWait, func(ctx context.Context) (missing, fatal error) {
		switch found, plan, missing = switchover.SurveyAndPlan(ctx, r.Call, r.s, "", r.o.pools, nil); {
		case missing != nil:
		case plan.From != r.v.From:
			missing = fmt.Errorf("the primary is %s, and it was %s", console.OrUnknown(plan.From, true), r.v.From)
		case plan.Refused:
			n := slices.IndexFunc(plan.Checks, func(f diagnosis.Finding) bool {
				return f.Level == diagnosis.LevelError
			})
			missing = errors.New(plan.Checks[n].Sentence())
		}
		return missing, nil
	})
	if missing != nil {
		return found, plan, fmt.Errorf("no switchover took place: %w", missing)
	}
	return found, plan, nil
}
