package remove

import (
	"context"
	"errors"
	"fmt"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// remover is the procedure. Each step goes by the state of the cluster, so another run continues an interrupted one.
type remover struct {
	procedure.Runner
	s      survey.Surveyor
	o      options
	last   removal // by the latest survey
	access access
	v      View
}

func (r *remover) Plan(ctx context.Context) (procedure.Outcome, error) {
	var err error
	r.AwaitPassing(ctx, r.o.DryRun, func() string {
		var found survey.Survey
		if found, err = r.s.Look(ctx, r.Call.Now()); err != nil {
			return ""
		}
		r.last = removal{diagnosis.New(found), r.v.Node}
		r.access = r.lookAtAccess(ctx)
		r.v.Taken, r.v.Resource, r.v.removalPlan = found.Taken, found.Resource.Clone,
			planRemoval(found, r.v.Node, r.lookAtHost())
		return r.v.passing
	})
	if err := procedure.SurveyError(ctx, err); err != nil {
		return procedure.Proceed, err
	}
	switch {
	case r.v.Refused:
		return procedure.OutcomeRefused, nil
	case len(r.v.Steps) == 0:
		return procedure.OutcomeNothing, nil
	}
	return procedure.Proceed, nil
}

// lookAtHost reads this node's files. The commands for a cluster without a qdevice or a shared disk are safe in any.
func (r *remover) lookAtHost() host {
	qdevice, _ := crm.HasQdevice(r.s.CorosyncFile)
	sbd, _ := crm.ReadSBD("")
	return host{
		future: r.o.future, qdevice: qdevice, sbd: sbd, corosync: readCorosyncFile(r.s.CorosyncFile, r.v.Node),
		access: r.access,
	}
}

func (r *remover) View() procedure.View { return &r.v }

// Agree accepts any plan without an error: each step does only what is left to do.
func (r *remover) Agree() procedure.Difference {
	return func(procedure.Outcome) string { return "" }
}

func (r *remover) Execute(ctx context.Context) (cli.ExitCode, error) {
	return r.Perform(ctx, &r.v, r.remove)
}

// remove takes the steps in turn, up to the first that fails.
func (r *remover) remove(ctx context.Context) procedure.Outcome {
	again := "pgsqlms remove " + shell.Word(r.v.Node) +
		map[future]string{replaced: " --replace", stays: " --keep-node"}[r.o.future]
	steps := []procedure.Step{r.ban, r.awaitRelease, r.deleteConstraints, r.lockOut, r.dropSlots, r.unlist}
	for _, step := range steps {
		err := step(ctx)
		switch {
		case ctx.Err() != nil:
			r.v.Reason, r.v.ToDo, r.v.Next = "interrupted", again, []string{}
			return procedure.OutcomeInterrupted
		case err != nil:
			r.v.Reason, r.v.ToDo, r.v.Next = err.Error(), "pgsqlms status; repair the cause, then "+again, []string{}
			return procedure.OutcomeFailed
		}
	}
	return procedure.OutcomeDone
}

// ban has Pacemaker stop the instance. It uses the constraint of `pgsqlms join`, so that a join undoes the removal at
// any step.
func (r *remover) ban(ctx context.Context) error {
	if !r.last.needsBan() {
		return nil
	}
	return procedure.Change(ctx, func(ctx context.Context) error {
		return r.s.Cluster.Apply(ctx, crm.BanForJoin(r.v.Resource, r.v.Node))
	})
}

// awaitRelease waits until the primary's agent has taken the node out of its setting and the record.
func (r *remover) awaitRelease(ctx context.Context) error {
	r.Say("waits until PostgreSQL is stopped on %s, and no commit depends on it", r.v.Node)
	bound := procedure.TimeoutOf(r.last.Resource, metadata.Stop) + procedure.StreamWait
	return r.AwaitCluster(ctx, r.s, bound, r.v.Node+" was not released",
		func(_ context.Context, d *diagnosis.Diagnosis) (missing, fatal error) {
			r.last.Diagnosis = d
			return r.last.stillNeeded(), nil
		})
}

// deleteConstraints raises admin_epoch first, or the CIB of a node that returns could bring the constraints back.
func (r *remover) deleteConstraints(ctx context.Context) error {
	ids := r.last.obsoleteConstraints()
	if len(ids) == 0 {
		return nil
	}
	r.Say("deletes %s", console.OrNone(ids))
	changes := []procedure.Step{r.s.Cluster.RaiseAdminEpoch}
	if cib := r.last.CIB; cib.AwaitsRebuild(r.v.Resource, r.v.Node) {
		for _, keep := range cib.BanOldData(r.v.Resource, r.v.Node, false) {
			changes = append(changes, func(ctx context.Context) error { return r.s.Cluster.Apply(ctx, keep) })
		}
	}
	for _, id := range ids {
		changes = append(changes, func(ctx context.Context) error { return r.s.Cluster.DeleteLocation(ctx, id) })
	}
	return procedure.Change(ctx, changes...)
}

// dropSlots drops the node's slot on each instance that answers; the agents do so on the others. The slot of a dead
// node is in use until wal_sender_timeout has passed.
func (r *remover) dropSlots(ctx context.Context) error {
	slot := query.MemberSlot(r.v.Node)
	if len(r.last.nodesWithSlot()) == 0 {
		return nil
	}
	r.Say("drops replication slot %s, once it is not in use", slot)
	return r.AwaitCluster(ctx, r.s, procedure.StreamWait, slot+" was not dropped",
		func(ctx context.Context, d *diagnosis.Diagnosis) (missing, fatal error) {
			answers := survey.AskEachInstance(ctx, &d.Survey, func(ctx context.Context, conn *query.Conn) (any, error) {
				slots, err := conn.MemberSlots(ctx)
				switch found, exists := slots.ByName[slot]; {
				case err != nil || !exists:
					return nil, err
				case found.Active:
					return nil, errors.New("a WAL sender still uses it")
				}
				return nil, conn.DropSlot(ctx, slot)
			})
			for _, node := range r.last.nodesWithSlot() {
				if _, err := answers[node].Get(); err != nil {
					return fmt.Errorf("on %s: %w", node, err), nil
				}
			}
			return nil, nil
		})
}
