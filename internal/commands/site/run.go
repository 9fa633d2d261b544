package site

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
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// sitePatience is how long a node or the other site gets to answer before it counts as unreachable. The node that is
// slow may be the one with the most WAL.
const sitePatience = 5 * time.Second

// siteChanger is the procedure of site follow and site promote. Each step can be repeated. The constraint is created
// first and removed last, so a change that is interrupted leaves a cluster in which no node is promoted.
type siteChanger struct {
	procedure.Runner
	s     survey.Surveyor
	o     siteOptions
	found survey.Survey // of the plan
	v     View

	isAgreed bool // the plan has been confirmed
}

func (r *siteChanger) surveyAndPlan(
	ctx context.Context, idle *procedure.IdleWait,
) (found survey.Survey, plan sitePlan, err error) {
	ctx = runner.WithMaxTimeout(ctx, max(sitePatience, runner.MaxTimeout(ctx)))
	idle.Retry(ctx, func() (survey.Survey, bool) {
		if found, err = r.s.Look(ctx, r.Call.Now()); err == nil {
			found.Unlogged = found.AskUnlogged(ctx)
		}
		return found, err == nil
	})
	if err := procedure.SurveyError(ctx, err); err != nil {
		return found, plan, err
	}
	var facts siteFacts
	address := siteInQuestion(&found, r.o)
	// A site that has not answered the survey is asked again, because its silence allows a promotion.
	if address != "" && (r.o.address != "" || address != found.FollowedSite() || !found.Site.OK()) {
		facts.hosts = askSite(ctx, &found, address)
		found.Site = survey.MostTelling(facts.hosts)
	}
	if r.o.address != "" {
		if facts.furtherAddresses, err = furtherAddresses(r.s); err != nil {
			return found, plan, err
		}
		found.Resolve(ctx, sitePatience, append(survey.SiteHosts(address), facts.furtherAddresses...)...)
	} else if receiver := found.Site.Report.Receiver; receiver != nil {
		found.Resolve(ctx, sitePatience, receiver.Host)
	}
	if r.o.lsn != 0 {
		facts.shutdown = askShutdown(ctx, &found)
	}
	facts.Survey, facts.following = found, askFollowing(ctx, &found, address)
	return found, planSite(facts, r.o), procedure.SurveyError(ctx, nil)
}

func (r *siteChanger) Plan(ctx context.Context) (procedure.Outcome, error) {
	idle := &procedure.IdleWait{Cluster: r.s.Cluster, Say: r.Call.Say}
	isAtOnce := r.o.DryRun || r.isAgreed // an obstacle that has come up since the question needs a new question
	if isAtOnce {
		idle = nil
	}
	var found survey.Survey
	var plan sitePlan
	var err error
	r.AwaitPassing(ctx, isAtOnce, func() string {
		found, plan, err = r.surveyAndPlan(ctx, idle)
		return plan.passing
	})
	r.found, r.v = found, View{
		Taken: found.Taken, Resource: found.Resource.Clone, sitePlan: plan, DryRun: r.o.DryRun,
		follows: r.o.address != "",
	}
	if err != nil {
		return procedure.Proceed, err
	}
	o := procedure.OutcomeOfPlan(plan.Refused, plan.Done)
	if o == procedure.OutcomeNothing && !r.isAgreed {
		r.v.note(diagnosis.Of(found))
	}
	return o, nil
}

func (r *siteChanger) View() procedure.View { return &r.v }

var _ procedure.Lossy = (*siteChanger)(nil)

func (r *siteChanger) Loss() string { return r.v.loss }

func (r *siteChanger) Refuse(check diagnosis.Finding, reason string) {
	r.v.Checks, r.v.Refused, r.v.Reason = append(r.v.Checks, check), true, reason
}

func (r *siteChanger) Agree() procedure.Difference {
	agreed := r.v.sitePlan
	r.isAgreed = true
	return func(now procedure.Outcome) string {
		if now == procedure.OutcomeRefused {
			return ""
		}
		return cmp.Or(r.v.Unlogged.Since(agreed.Unlogged), r.v.since(agreed))
	}
}

// errIncomplete means that the site has its new role, and some standbys do not stream.
var errIncomplete = errors.New("not all standbys stream")

func (r *siteChanger) Execute(ctx context.Context) (cli.ExitCode, error) {
	return r.Perform(ctx, &r.v, r.change)
}

// change takes the steps in turn, up to the first that fails.
func (r *siteChanger) change(ctx context.Context) procedure.Outcome {
	steps, again := []procedure.Step{r.leaveSite, r.nominate, r.awaitPrimary, r.awaitStandbys}, "pgsqlms site promote"
	if r.v.follows {
		steps, again = []procedure.Step{r.demote, r.forget, r.leadToSite, r.awaitStandbys},
			"pgsqlms site follow "+shell.Word(r.v.Address)
	}
	var err error
	for _, step := range steps {
		if err = cmp.Or(ctx.Err(), err); err == nil {
			err = step(ctx)
		}
	}
	switch {
	case err == nil:
		return procedure.OutcomeDone
	case ctx.Err() != nil:
		r.v.Reason, r.v.ToDo = "interrupted", again
		return procedure.OutcomeInterrupted
	case errors.Is(err, errIncomplete):
		r.v.Reason = err.Error()
		return procedure.OutcomeIncomplete
	}
	r.v.Reason, r.v.ToDo = err.Error(), cmp.Or(r.v.ToDo, "pgsqlms status; repair the cause, then "+again)
	return procedure.OutcomeFailed
}

// demote creates the constraint, and waits until no node is a primary. Raising admin_epoch keeps the CIB of a node that
// returns from replacing this one; Pacemaker saves it only with the next change.
func (r *siteChanger) demote(ctx context.Context) error {
	err := procedure.Change(ctx, r.s.Cluster.RaiseAdminEpoch,
		func(ctx context.Context) error {
			return r.s.Cluster.BanSite(ctx, r.found.CIB, r.v.Resource, r.v.Address)
		})
	if err != nil {
		return err
	}
	r.Say("no node may be promoted any more")
	return r.AwaitCluster(ctx, r.s, procedure.SwitchoverBound(r.found.Resource), "the primary was not demoted",
		func(_ context.Context, d *diagnosis.Diagnosis) (missing, fatal error) {
			if promoted := append(d.State.Promoted(d.Resource.Name), d.Primary); promoted[0] != "" {
				return errors.New(promoted[0] + " is the primary"), nil
			}
			if busy := d.State.UnderWay(d.Resource.Name); len(busy) > 0 {
				return errors.New(strings.Join(crm.Actions(busy), ", ")), nil
			}
			if r.v.From != "" {
				r.Say("%s is demoted", r.v.From)
			}
			return nil, nil
		})
}

// forget deletes the record and the promotion scores. The other site's timelines are the cluster's from now on.
func (r *siteChanger) forget(ctx context.Context) error {
	name := r.found.Resource.Name
	changes := []procedure.Step{func(ctx context.Context) error { return r.s.Cluster.DeleteRecord(ctx, name) }}
	for _, node := range r.onlineNodes() {
		changes = append(changes, func(ctx context.Context) error { return r.s.Cluster.DeleteScore(ctx, node, name) })
	}
	return procedure.Change(ctx, changes...)
}

func (r *siteChanger) onlineNodes() []string {
	return slices.DeleteFunc(r.found.NodeNames(), func(name string) bool {
		node, _ := r.found.State.Node(name)
		return !node.Online
	})
}

func (r *siteChanger) leadToSite(ctx context.Context) error {
	if err := r.setParameter(ctx, r.v.Address); err != nil {
		return err
	}
	r.Say("the nodes are told to stream from %s", r.v.Address)
	return r.awaitConninfos(ctx, "primary_conninfo does not lead to the other site", func(f Following) bool {
		return f.Site == r.v.Address || f.Site == "" && f.NamesSite
	})
}

// leaveSite removes the parameter. It raises admin_epoch first, or a node that joins before the promotion could bring
// it back.
func (r *siteChanger) leaveSite(ctx context.Context) error {
	if err := procedure.Change(ctx, r.s.Cluster.RaiseAdminEpoch); err != nil {
		return err
	}
	if err := r.setParameter(ctx, ""); err != nil {
		return err
	}
	r.Say("the nodes are told to leave %s", r.v.Address)
	err := r.awaitConninfos(ctx, "primary_conninfo still leads to the other site", func(f Following) bool {
		return f.Site == "" && !f.NamesSite
	})
	if err != nil {
		r.v.ToDo = ownConninfoToDo + "; then pgsqlms site promote"
	}
	return err
}

func (r *siteChanger) setParameter(ctx context.Context, address string) error {
	return procedure.Change(ctx, func(ctx context.Context) error {
		return r.s.Cluster.SetParameter(ctx, r.found.Resource.Name, metadata.RemotePrimary, address)
	})
}

// awaitConninfos waits until primary_conninfo is as wanted on each node that tells it. The others are left to
// awaitStandbys.
func (r *siteChanger) awaitConninfos(ctx context.Context, otherwise string, wanted func(Following) bool) error {
	return r.AwaitCluster(ctx, r.s, procedure.ApplyWait, "not all nodes have done so",
		func(ctx context.Context, d *diagnosis.Diagnosis) (missing, fatal error) {
			all := askFollowing(ctx, &d.Survey, r.v.Address)
			left := slices.DeleteFunc(d.NodeNames(), func(node string) bool {
				f, err := all[node].Get()
				return err != nil || wanted(f)
			})
			if len(left) > 0 {
				return fmt.Errorf("on %s, %s", strings.Join(left, ", "), otherwise), nil
			}
			return nil, nil
		})
}

// nominate gives the target the only promotion score, and then removes the constraint.
func (r *siteChanger) nominate(ctx context.Context) error {
	name, cluster := r.found.Resource.Name, r.s.Cluster
	if err := r.forget(ctx); err != nil {
		return err
	}
	if err := r.announceTakeover(ctx); err != nil {
		return err
	}
	err := procedure.Change(ctx,
		func(ctx context.Context) error {
			return cluster.SetScore(ctx, r.v.Target, name, election.ScoreFirstStart)
		},
		cluster.RaiseAdminEpoch,
		func(ctx context.Context) error { return cluster.UnbanSite(ctx, r.v.Resource) })
	if err != nil {
		return err
	}
	r.Say("the constraint is removed, and %s is the candidate", r.v.Target)
	return nil
}

// announceTakeover has the next promotion skip timeline numbers, and waits until that can be read. attrd answers before
// it has set a value, and a node that has nominated itself is promoted as soon as the constraint is gone.
func (r *siteChanger) announceTakeover(ctx context.Context) error {
	attribute, nodes := crm.TakeoverAttribute(r.found.Resource.Name), r.onlineNodes()
	for _, node := range nodes {
		if err := procedure.Change(ctx, func(ctx context.Context) error {
			return r.s.Cluster.SetPrivate(ctx, node, attribute, "yes")
		}); err != nil {
			return err
		}
	}
	missing, _ := r.Eagerly().Await(ctx, procedure.ApplyWait, func(ctx context.Context) (missing, fatal error) {
		values, err := r.s.Cluster.PrivateOfAll(ctx, attribute)
		if err == nil && slices.ContainsFunc(nodes, func(node string) bool { return values[node] == "" }) {
			err = procedure.ErrNotYet
		}
		return err, nil
	})
	if missing != nil {
		return fmt.Errorf("the attribute %s was not set on all nodes within %s: %w", attribute,
			console.Duration(procedure.ApplyWait), missing)
	}
	return nil
}

// awaitPrimary waits until a node is promoted and has written the record. Until then its loss would leave no node to
// promote.
func (r *siteChanger) awaitPrimary(ctx context.Context) error {
	err := r.AwaitCluster(ctx, r.s, procedure.SwitchoverBound(r.found.Resource), "no node was promoted",
		func(_ context.Context, d *diagnosis.Diagnosis) (missing, fatal error) {
			if d.PromotedNode() != "" && d.HasRecord() {
				r.v.Primary = d.PromotedNode()
				return nil, nil
			}
			for _, node := range d.NodeNames() {
				if f, failed := d.State.NewFailure(r.found.State, node, d.Resource.Name); failed {
					return fmt.Errorf("%s failed on %s: %s", f.Operation, node, cmp.Or(f.Reason, f.Text)), nil
				}
			}
			return procedure.ErrNotYet, nil
		})
	if err != nil {
		r.v.ToDo = "pgsqlms explain"
		return err
	}
	r.Say("%s is the primary", r.v.Primary)
	for _, node := range r.onlineNodes() { // one that stays only has timeline numbers skipped
		_ = procedure.Change(ctx, func(ctx context.Context) error {
			return r.s.Cluster.DeletePrivate(ctx, node, crm.TakeoverAttribute(r.found.Resource.Name))
		})
	}
	return nil
}

// awaitStandbys waits until each standby streams or has diverged. It does not wait while neither site has a primary.
func (r *siteChanger) awaitStandbys(ctx context.Context) error {
	err := r.AwaitCluster(ctx, r.s, procedure.StreamWait, "they did not connect",
		func(_ context.Context, d *diagnosis.Diagnosis) (missing, fatal error) {
			if r.v.note(d); r.v.follows && !d.Site.IsPrimary() && !r.found.Site.IsPrimary() {
				return nil, nil
			}
			if left := notFollowing(d); len(left) > 0 {
				return errors.New(strings.Join(left, ", ")), nil
			}
			return nil, nil
		})
	switch {
	case err != nil:
		r.v.ToDo = "pgsqlms status"
		return fmt.Errorf("%w: %w", errIncomplete, err)
	case len(r.v.Diverged) > 0:
		return fmt.Errorf("%w: %s diverged", errIncomplete, strings.Join(r.v.Diverged, ", "))
	}
	return nil
}

// notFollowing returns the standbys that should stream from the primary, and neither do nor have diverged.
func notFollowing(d *diagnosis.Diagnosis) (nodes []string) {
	for _, v := range d.Nodes {
		seen := (v.State == diagnosis.StateStreaming || v.State == diagnosis.StateCatchingUp) &&
			!isApartFromSite(d, v.Name)
		if (!seen || v.LagBytes == nil) && v.Role == diagnosis.RoleStandby && !v.IsDiverged() &&
			!d.IsPastSite(v.Name) && d.Topology.Node(v.Name).Delay == 0 {
			nodes = append(nodes, v.Name)
		}
	}
	return nodes
}

// isApartFromSite reports whether the other site's primary does not list a node, which is not known to be on its
// timeline either. Such a node may look as if it streams: the demoted primary lists its connection to the stopped
// virtual IP until wal_sender_timeout.
func isApartFromSite(d *diagnosis.Diagnosis, node string) bool {
	own := d.ReportOf(node)
	return d.Site.IsPrimary() && survey.RowOf(&d.Site.Report, node) == nil &&
		(own == nil || own.End.Timeline != d.Site.Report.End.Timeline)
}

// endOfWAL returns where the WAL of the nodes that answer ends, and the silent nodes that may have more. None has if
// the primary that was demoted answers.
func endOfWAL(d *diagnosis.Diagnosis, demoted string) (end wal.LSN, silent []string) {
	for _, node := range d.NodeNames() {
		if report := d.ReportOf(node); report != nil {
			end = max(end, report.End.LSN)
		} else if !d.Topology.Node(node).OnlyVotes {
			silent = append(silent, node)
		}
	}
	if demoted != "" && d.ReportOf(demoted) != nil {
		return end, nil
	}
	return end, silent
}
