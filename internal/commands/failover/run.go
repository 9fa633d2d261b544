package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/text/console"
)

// forcer is the procedure of a failover. Its only change is the target's permit, so it can be interrupted and repeated
// at any time.
type forcer struct {
	procedure.Runner
	s     survey.Surveyor
	o     options
	found survey.Survey // of the plan
	v     View
}

func (r *forcer) Plan(ctx context.Context) (procedure.Outcome, error) {
	idle := &procedure.IdleWait{Cluster: r.s.Cluster, Say: r.Call.Say}
	if r.o.DryRun {
		idle = nil
	}
	var plan failoverPlan
	var err error
	r.AwaitPassing(ctx, r.o.DryRun, func() string {
		idle.Retry(ctx, func() (survey.Survey, bool) {
			r.found, err = r.s.Look(ctx, r.Call.Now())
			return r.found, err == nil
		})
		if err != nil {
			return ""
		}
		r.s.AskVotes(ctx, &r.found)
		plan = makePlan(facts{Survey: r.found, versions: r.s.AskVersions(ctx, r.found)}, r.o)
		return plan.passing
	})
	if err := procedure.SurveyError(ctx, err); err != nil {
		return procedure.Proceed, err
	}
	r.v = View{
		Taken: r.found.Taken, Resource: r.found.Resource.Clone, failoverPlan: plan, DryRun: r.o.DryRun,
		Reason: plan.needless,
	}
	outcome := procedure.Proceed
	switch {
	case plan.Refused:
		outcome = procedure.OutcomeRefused
	case plan.needless == "": // the agent asks the same: a member may be offline for Pacemaker
		if r.v.permit.Members, err = r.s.Cluster.Members(ctx); err != nil {
			return outcome, fmt.Errorf("the members of the partition are not known: %w", err)
		}
	default:
		outcome, r.v.Primary = procedure.OutcomeNothing, r.found.PromotedNode()
		if plan.hang != nil { // as after an interrupted run
			outcome, r.v.Reason, r.v.ToDo = procedure.OutcomeIncomplete, plan.hang.Found, plan.hang.ToDo
		}
	}
	return outcome, procedure.SurveyError(ctx, nil)
}

func (r *forcer) View() procedure.View { return &r.v }

func (r *forcer) Agree() procedure.Difference {
	agreed := r.v.failoverPlan
	return func(now procedure.Outcome) string {
		isSame := r.v.Target == agreed.Target && r.v.permit.String() == agreed.permit.String()
		if now == procedure.Proceed && !isSame {
			return "since you were asked, the election has changed; run it again"
		}
		return ""
	}
}

func (r *forcer) Execute(ctx context.Context) (cli.ExitCode, error) {
	return r.Perform(ctx, &r.v, r.force)
}

// force permits the promotion, and waits until clients can commit.
func (r *forcer) force(ctx context.Context) procedure.Outcome {
	r.v.ToDo = "pgsqlms explain"
	outcome, err := procedure.OutcomeFailed, r.promote(ctx)
	if err == nil {
		outcome, err = procedure.OutcomeIncomplete, r.awaitCommits(ctx)
	}
	switch {
	case err == nil:
		outcome, r.v.ToDo = procedure.OutcomeDone, ""
	case ctx.Err() != nil:
		outcome, r.v.Reason, r.v.ToDo = procedure.OutcomeInterrupted, "interrupted; a promotion that has begun goes on",
			"run the command again"
	default:
		r.v.Reason = err.Error()
	}
	return outcome
}

// promote gives the target a permit for as long as it waits for a primary. That may be an awaited node, if it returns
// in time.
func (r *forcer) promote(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	target, attribute := r.v.Target, crm.PermitAttribute(r.found.Resource.Name)
	permit, bound := r.v.permit, procedure.SwitchoverBound(r.found.Resource)
	until := r.Call.Now().Add(bound)
	permit.Until = until.Unix()
	defer func() {
		err := procedure.Change(ctx, func(ctx context.Context) error {
			return r.s.Cluster.DeletePrivate(ctx, target, attribute)
		})
		if err != nil && r.v.Primary == "" {
			r.Call.Warn(r.Call.Name, "%s may still be promoted until %s: %s", target, console.Time(until),
				console.FirstLine(err))
		}
	}()
	err := procedure.Change(ctx, func(ctx context.Context) error {
		return r.s.Cluster.SetPrivate(ctx, target, attribute, permit.String())
	})
	if err != nil {
		return err
	}
	r.Say("%s may be promoted", target)
	return r.AwaitCluster(ctx, r.s, bound, "no node was promoted",
		func(_ context.Context, d *diagnosis.Diagnosis) (missing, fatal error) {
			if node := d.PromotedNode(); node != "" && len(procedure.NotStarted(d.State, node, d.Resource.Name)) == 0 {
				r.v.Primary = node
				r.Say("%s is promoted", node)
				return nil, nil
			}
			if f, failed := d.State.NewFailure(r.found.State, target, d.Resource.Name); failed {
				return nil, fmt.Errorf("%s failed on %s: %s", f.Operation, target, cmp.Or(f.Reason, f.Text))
			}
			if node, _ := d.State.Node(target); !node.Online {
				return nil, errors.New(target + " has left the cluster")
			}
			if joined := permit.Joined(procedure.RunningNodes(&d.Survey)); len(joined) > 0 {
				return errors.New("the return of " + strings.Join(joined, ", ") + " has ended the permission"), nil
			}
			return errors.New("the election still waits, as it does if " + target +
				" runs PAF, or its clock is ahead"), nil
		})
}

// awaitCommits waits until clients can commit on the primary.
func (r *forcer) awaitCommits(ctx context.Context) error {
	r.v.ToDo = "pgsqlms status, on " + r.v.Primary
	return r.AwaitCluster(ctx, r.s, procedure.ApplyWait, "it was not ready for commits", r.checkCommits)
}

// checkCommits checks that the primary has its virtual IP, and says that it has the standbys that its commits need.
func (r *forcer) checkCommits(ctx context.Context, d *diagnosis.Diagnosis) (missing, fatal error) {
	if names := procedure.NotStarted(d.State, r.v.Primary, d.CIB.MandatoryFollowers(d.Resource)...); len(names) > 0 {
		return errors.New("Pacemaker has not started " + strings.Join(names, ", ") + " there"), nil
	}
	if hang := hangingCommits(d); hang != nil && ctx.Err() == nil {
		r.v.ToDo = hang.ToDo
		return errors.New(hang.Found), nil
	}
	if report := d.ReportOf(r.v.Primary); report == nil || report.InRecovery || report.UnprivilegedRole != "" {
		return errors.New("its PostgreSQL does not tell this node which standbys stream"), nil
	}
	return nil, nil
}

func hangingCommits(d *diagnosis.Diagnosis) *diagnosis.Case {
	if all := d.Select(func(one diagnosis.Case) bool { return one.Code == diagnosis.CommitsHang }); len(all) > 0 {
		return &all[0]
	}
	return nil
}
