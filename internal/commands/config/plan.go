package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// configPlan says which settings change on which nodes, and whether the checks allow it.
type configPlan struct {
	Checks  diagnosis.Findings `json:"checks"`
	Refused bool               `json:"refused"`
	Done    bool               `json:"nothing_to_do"`
	// wanted is the new value; the nodes' values are from before the change
	Settings []settingView `json:"settings"`
	// for `config hba`: the rules for all nodes, after the change
	Rules []string `json:"rules,omitzero"`
	Steps []string `json:"steps"`

	removed        []string // the rules that go
	revocation     revocation
	before, wanted settings.List
	running        []string // the nodes on which Pacemaker runs an instance
}

// configFacts are what the plan is made of.
type configFacts struct {
	survey.Survey
	versions maybe.Result[map[string]string]
	validate func(wanted settings.List) (settings.List, error) // on this node

	validateAccess func(wanted settings.List) error
}

type configPlanner struct {
	configFacts
	configPlan
	o configOptions
}

// planConfig makes the plan from the facts.
func planConfig(f configFacts, o configOptions) configPlan {
	p := configPlanner{
		configFacts: f, o: o, running: procedure.RunningNodes(&f.Survey),
		Checks: diagnosis.Findings{}, Settings: []settingView{}, Steps: []string{},
	}
	p.checkCluster()
	p.checkRules()
	if p.Checks.Count(diagnosis.LevelError) == 0 {
		p.wanted = p.before.With(o.set, o.unset...)
		if o.editsRules() {
			p.planRules()
		} else {
			p.checkValues()
			p.checkTLS()
		}
		if slices.Contains(o.names(), settings.Access) && p.Checks.Count(diagnosis.LevelError) == 0 {
			p.checkRemovals()
			p.checkAccess()
		}
		p.checkNodes()
		p.Settings = viewSettings(&f.Survey, p.wanted, o.names())
	}
	if p.Refused = p.Checks.HasError(); p.Refused {
		return p.configPlan
	}
	nodes := p.revocation.judge(&f.Survey, configProgressOf(&f.Survey, p.running, p.wanted, o.names()))
	if p.Done = maps.Equal(p.before, p.wanted) && allApplied(nodes); !p.Done {
		p.steps()
	}
	return p.configPlan
}

// names returns the sorted names of the settings to change.
func (o configOptions) names() []string {
	if o.editsRules() {
		return []string{settings.Access}
	}
	return slices.Compact(slices.Sorted(slices.Values(append(settings.Names(o.set), o.unset...))))
}

// configBlockers are the conditions under which a change of the CIB could be lost, or would reach no node.
var configBlockers = []diagnosis.Code{
	"pacemaker-silent", "cib-unknown", "no-coordinator", "no-quorum", "no-quorum-ignored", "maintenance-mode",
	"resource-unmanaged", "settings-unreadable",
}

// checkCluster checks that the parameter can be changed, and reads its value.
func (p *configPlanner) checkCluster() {
	for _, one := range diagnosis.Of(p.Survey).Select(func(one diagnosis.Case) bool {
		return slices.Contains(configBlockers, one.Code)
	}) {
		p.Checks.Fail("cluster", one.Node, one.Found, one.Expected, one.ToDo)
	}
	p.before, _ = p.Wanted()
	for _, node := range p.NodeNames() {
		if p.CIB.On(node, p.Resource).Params[metadata.Settings] != p.Resource.Params[metadata.Settings] {
			p.Checks.Fail("cluster", node, "a rule gives it another value of the parameter "+metadata.Settings,
				"one value for all nodes", "remove that rule")
		}
	}
}

// checkRules refuses the settings that cannot be set for all nodes.
func (p *configPlanner) checkRules() {
	nodes := len(slices.DeleteFunc(p.NodeNames(), func(node string) bool {
		return p.KeptOffBy(node) != "" && node != p.Node
	}))
	for _, name := range settings.Names(p.o.set) {
		if r := settings.Refuse(name, p.o.set[name]); r != nil {
			p.Checks.Fail("setting", "", r.Found, r.Expected, r.ToDo)
		} else if name == "max_wal_senders" && !settings.AtLeast(p.o.set[name], nodes) {
			p.Checks.Fail("setting", "", name+"="+p.o.set[name],
				fmt.Sprintf("%d or more: one for each standby, and one for pgsqlms", nodes), "set a higher number")
		} else if caution := settings.Caution(name, p.o.set[name]); caution != "" {
			p.Checks.Warn("setting", "", caution, "", "")
		}
		if settings.HasPastedQuotes(name, p.o.set[name]) {
			p.Checks.Warn("setting", "", "the quotes around the value of "+name+" become part of it",
				"a value without postgresql.conf's quotes",
				"quote it only for the shell: pgsqlms config set "+shell.Word(name)+"='VALUE'")
		}
	}
	for _, name := range p.o.unset {
		if _, set := p.before[name]; !set {
			p.Checks.Warn("setting", "", name+" is not set for all nodes", "", "pgsqlms config show "+shell.Word(name))
		}
	}
}

// checkValues has this node's PostgreSQL try the settings, and looks for what would keep them from taking effect.
func (p *configPlanner) checkValues() {
	refused, err := p.validate(p.wanted)
	if err != nil {
		p.Checks.Fail("value", p.Node, "the change cannot be validated: "+console.FirstLine(err),
			"a trial start of PostgreSQL",
			"run the command on a node that has the data")
		return
	}
	before := len(p.Checks)
	all := p.Snapshots()
	for _, name := range p.o.names() {
		if why, found := refused[name]; found && name != settings.Access {
			p.Checks.Fail("value", p.Node, "PostgreSQL would not start with this change of "+name+": "+why,
				"a value that it accepts",
				"correct the value; if it names a library or a directory, provide that on all nodes first")
			continue
		}
		if _, set := p.o.set[name]; !set {
			continue
		}
		defined := len(all) == 0
		for _, node := range slices.Sorted(maps.Keys(all)) {
			defined = defined || all[node].Settings[name].Defined
			if all[node].Settings[name].OnCommandLine {
				p.Checks.Fail("value", node, name+" is set on the server's command line, which overrides the files",
					"a setting that the files decide",
					"remove it from the parameter "+metadata.StartOpts)
			}
		}
		if !defined {
			p.Checks.Warn("value", "", "no loaded library defines "+name+", so a mistake in the name may go unnoticed",
				"", "")
		}
	}
	if len(p.Checks) == before {
		p.Checks.Pass("value", p.Node, "PostgreSQL has passed a trial start with the change")
	}
}

// checkNodes warns of running nodes that may not apply the settings, or cannot say so.
func (p *configPlanner) checkNodes() {
	versions, err := p.versions.Get()
	for _, node := range p.running {
		report := p.ReportOf(node)
		switch {
		case report == nil:
			p.Checks.Warn("nodes", node, "PostgreSQL has not answered, so the change cannot be confirmed there",
				"an answer", "pgsqlms check")
		case report.SettingsApplied != "":
		case err != nil:
			p.Checks.Warn("nodes", node, "it is not known whether the agent there applies settings: "+
				console.FirstLine(err), "an answer", "run the command again")
		case versions[node] == "":
			p.Checks.Warn("nodes", node, "its agent's version is not known, and PAF does not apply the change",
				"pgsqlms", "if "+node+" runs PAF, install pgsqlms there; its next monitor applies the change")
		}
	}
}

// steps lists the steps of the plan.
func (p *configPlanner) steps() {
	p.Steps = append(p.Steps, fmt.Sprintf("the parameter %s of %s is changed in the CIB; nothing is restarted",
		metadata.Settings, p.Resource.Name))
	file := "postgresql.auto.conf"
	if p.o.editsRules() {
		file = "its block in pg_hba.conf, above the clients' other rules"
	}
	if len(p.running) > 0 {
		p.Steps = append(p.Steps, strings.Join(p.running, ", ")+": the agent tries the change, writes it into "+file+
			", and reloads PostgreSQL")
	}
	down := slices.DeleteFunc(p.NodeNames(), func(node string) bool {
		return slices.Contains(p.running, node) || p.KeptOffBy(node) != ""
	})
	if len(down) > 0 {
		p.Steps = append(p.Steps, strings.Join(down, ", ")+": the agent does so before it starts PostgreSQL there")
	}
	var later []string
	for _, s := range p.Settings {
		if s.NeedsRestart {
			later = append(later, s.Name)
		}
	}
	if len(later) > 0 {
		p.Steps = append(p.Steps, strings.Join(later, ", ")+
			": a new value takes effect only with pgsqlms restart --pending, which is left to you")
	}
}
