package config

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// configurer is the procedure of the commands that change settings or rules.
type configurer struct {
	procedure.Runner
	s survey.Surveyor
	o configOptions
	v View
}

func (r *configurer) surveyAndPlan(ctx context.Context) (survey.Survey, configPlan, error) {
	found, err := r.s.Look(ctx, r.Call.Now())
	if err := procedure.SurveyError(ctx, err); err != nil {
		return found, configPlan{}, err
	}
	found.Configurations = found.AskConfigurations(ctx)
	plan := planConfig(configFacts{
		Survey: found, versions: r.s.AskVersions(ctx, found),
		validate: func(wanted settings.List) (settings.List, error) {
			if found.Instance.Instance == nil {
				return nil, found.Local.Err
			}
			return validateSettings(ctx, found.Instance, wanted)
		},
		validateAccess: func(wanted settings.List) error { return validateAccess(ctx, &found, wanted) },
	}, r.o)
	return found, plan, procedure.SurveyError(ctx, nil)
}

func (r *configurer) Plan(ctx context.Context) (procedure.Outcome, error) {
	found, plan, err := r.surveyAndPlan(ctx)
	r.v = View{
		Taken: found.Taken, Resource: found.Resource.Name, configPlan: plan, DryRun: r.o.DryRun,
		Nodes: []configProgress{}, Pending: []string{}, options: r.o,
	}
	if err != nil {
		return procedure.Proceed, err
	}
	o := procedure.OutcomeOfPlan(plan.Refused, plan.Done)
	if o == procedure.OutcomeNothing {
		r.v.notePending(&found)
	}
	return o, nil
}

func (r *configurer) View() procedure.View { return &r.v }

// Agree refuses if somebody else changes the settings before the confirmation, because that change would be undone.
func (r *configurer) Agree() procedure.Difference {
	agreed := r.v.before
	return func(now procedure.Outcome) string {
		if now == procedure.OutcomeRefused || maps.Equal(r.v.before, agreed) {
			return ""
		}
		return "since you were asked, somebody else has changed " + settings.Described(r.v.before.Differing(agreed)...)
	}
}

func (r *configurer) Execute(ctx context.Context) (cli.ExitCode, error) {
	return r.Perform(ctx, &r.v, r.change)
}

// change sets the parameter, and waits until each running node has applied or refused the change.
func (r *configurer) change(ctx context.Context) procedure.Outcome {
	show := showCommand(r.o.names())
	if err := r.store(ctx, r.s.Cluster); err != nil {
		r.v.Reason, r.v.ToDo = "the parameter could not be set: "+console.FirstLine(err), show
		return procedure.OutcomeFailed
	}
	r.Say("the parameter %s is changed", metadata.Settings)
	missing, fatal := r.Await(ctx, procedure.ApplyWait, r.applied)
	switch {
	case fatal != nil:
		r.v.Reason, r.v.ToDo = fatal.Error(), show+"; then run the command again"
		if len(r.o.remove) > 0 {
			r.v.ToDo += ", with --if-exists"
		}
		if len(r.o.removeAt) > 0 {
			r.v.ToDo += ", with the numbers that the rules have by then"
		}
		return procedure.OutcomeFailed
	case missing != nil && ctx.Err() != nil:
		r.v.Reason, r.v.ToDo = "interrupted; the nodes apply the change nevertheless", show
		return procedure.OutcomeInterrupted
	case missing != nil && len(r.v.Nodes) == 0:
		r.v.Reason, r.v.ToDo = "the parameter is set, and it is not known which nodes have applied it: "+
			console.FirstLine(missing), show
		return procedure.OutcomeTimeout
	}
	return r.v.conclude()
}

// showCommand returns the command that shows the named changes.
func showCommand(names []string) string {
	if slices.Contains(names, settings.Access) {
		return "pgsqlms config hba show"
	}
	return "pgsqlms config show"
}

// parameterStore is the part of crm.Cluster that store uses.
type parameterStore interface {
	CIB(ctx context.Context) (crm.CIB, error)
	RaiseAdminEpoch(ctx context.Context) error
	SetParameter(ctx context.Context, resource, name, value string) error
}

// store writes the whole parameter, unless it has changed during the plan's trial starts. For rules it raises
// admin_epoch first, so that the CIB of a returning node brings back none that was removed.
func (r *configurer) store(ctx context.Context, cluster parameterStore) error {
	var steps []procedure.Step
	if slices.Contains(r.o.names(), settings.Access) {
		steps = append(steps, cluster.RaiseAdminEpoch)
	}
	unchanged := func(ctx context.Context) error {
		cib, err := cluster.CIB(ctx)
		if err != nil {
			return err
		}
		resource, _ := cib.Resource(r.v.Resource) // without it, the write fails
		now, err := settings.Parse(survey.Parameters(resource).Settings)
		if err == nil && !maps.Equal(now, r.v.before) && !maps.Equal(now, r.v.wanted) {
			return errors.New("somebody else has just changed " + settings.Described(now.Differing(r.v.before)...))
		}
		return err
	}
	return procedure.Change(ctx, append(steps, unchanged, func(ctx context.Context) error {
		return cluster.SetParameter(ctx, r.v.Resource, metadata.Settings, r.v.wanted.String())
	})...)
}

// applied is the condition that no running node has still to apply the change, and that no primary awaits its monitor.
func (r *configurer) applied(ctx context.Context) (missing, fatal error) {
	found, err := r.s.Look(ctx, r.Call.Now())
	if err = errors.Join(err, ctx.Err(), found.StateErr, found.LiveCIBErr); err != nil {
		return err, nil
	}
	names := r.o.names()
	now, err := found.Wanted()
	if lost := slices.DeleteFunc(now.Differing(r.v.wanted), func(name string) bool {
		return !slices.Contains(names, name)
	}); err != nil || len(lost) > 0 {
		return nil, fmt.Errorf("somebody else has changed the parameter %s at the same time", metadata.Settings)
	}
	before := r.v.Nodes
	if len(r.v.revocation.gone) > 0 {
		found.Configurations = found.AskConfigurations(ctx)
	}
	r.v.Nodes = r.v.revocation.judge(&found, configProgressOf(&found, procedure.RunningNodes(&found), now, names))
	r.v.notePending(&found)
	if found.PrimaryAwaitingMonitor() != "" {
		missing = procedure.ErrNotYet
	}
	for _, n := range r.v.Nodes {
		if n.State == configApplied && !slices.Contains(before, n) {
			r.Say("%s has applied it", n.Node)
		}
		if n.State == configWaiting || n.State == configUnknown {
			missing = procedure.ErrNotYet
		}
	}
	return missing, nil
}

// configProgressOf returns what each node has made of the named changes.
func configProgressOf(f *survey.Survey, running []string, wanted settings.List, names []string) []configProgress {
	all := []configProgress{}
	for _, node := range f.NodeNames() {
		switch report := f.ReportOf(node); {
		case report != nil:
			all = append(all, progressByNotes(node, settings.NotesOf(report), wanted, names))
		case slices.Contains(running, node):
			all = append(all, configProgress{
				node, configUnknown, "PostgreSQL has not answered", showCommand(names) + ", on " + node,
			})
		case f.KeptOffBy(node) == "":
			all = append(all, configProgress{Node: node, State: configDown})
		}
	}
	return all
}

func progressByNotes(node string, notes settings.Notes, wanted settings.List, names []string) configProgress {
	refused, waiting := notes.Missing(wanted)
	for _, name := range names {
		if why, found := refused[name]; found && name == settings.Access {
			return configProgress{node, configRefused, why, diagnosis.RulesRefusedToDo(node)}
		} else if found {
			return configProgress{node, configRefused, name + ": " + why,
				"repair that on " + node + ", where each monitor tries again; or take the change back"}
		}
	}
	if slices.ContainsFunc(names, func(name string) bool { return slices.Contains(waiting, name) }) {
		return configProgress{
			node, configWaiting, "an unmanaged instance does not apply it, nor does PAF",
			diagnosis.NotAppliedToDo(node),
		}
	}
	return configProgress{Node: node, State: configApplied}
}

func allApplied(nodes []configProgress) bool {
	return !slices.ContainsFunc(nodes, func(n configProgress) bool {
		return n.State != configApplied && n.State != configDown
	})
}
