package setup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/store/recordfile"
	"pgsqlms/internal/text/console"
)

// A joining node's configuration is compared with the primary's twice: the plan compares what its steps will leave, and
// a step compares what they have left. A difference is named without its values, which may be secrets.

// comparison is what the plan leaves to that step.
type comparison struct {
	// that join makes to pg_hba.conf. They are made to the primary's text too, so that they cause no difference
	rules []plan.Edit
	shown []string // the differences of which the plan has warned
}

// compareClone refuses a node whose own files would change the configuration that it gets from the primary.
func (p *joinPlanner) compareClone(edits []plan.Edit) {
	if found := p.plannedDifferences(p.afterClone(), p.source.config.roots, edits); len(found) > 0 {
		p.Checks.Fail(checkConfiguration, "", "it would differ from that of "+p.source.node+" in "+
			strings.Join(found, ", "), "the same settings and rules",
			"move those files away, or install them on "+p.source.node+
				" too; if this node is meant to differ, put them back after the join")
	}
}

func (p *joinPlanner) afterClone() conftext.Files {
	return cloned{primarys: p.source.config.files, own: p.Disk(), dataDir: p.Layout.DataDir}
}

// compareStandby warns of what differs on a standby that keeps its configuration. It refuses a clone that has yet to
// pass.
func (p *joinPlanner) compareStandby(ctx context.Context, edits []plan.Edit) error {
	places, err := p.DB.Settings(ctx, rootSettings...)
	if err != nil {
		return err
	}
	if p.compared.shown = p.plannedDifferences(p.Disk(), rootsOf(places), edits); len(p.compared.shown) > 0 {
		report, found := p.Checks.Warn, "this standby keeps its own, which"
		if p.isUncomparedClone() {
			report, found = p.Checks.Fail, "that of the clone from an earlier join"
		}
		report(checkConfiguration, "",
			found+" differs from that of "+p.source.node+" in "+strings.Join(p.compared.shown, ", "),
			"the same settings and rules, since this node can become the primary",
			"correct this node's files; or add --discard-data for a clone with the primary's")
	}
	return nil
}

// plannedDifferences returns the differences that files will have after edits. It refuses files that cannot be read.
func (p *joinPlanner) plannedDifferences(files conftext.Files, roots conftext.Roots, edits []plan.Edit) []string {
	if p.source.config.files == nil || p.Refused() {
		return nil
	}
	for _, e := range edits {
		if e.Path == p.Layout.HBAFile {
			e.Path = p.source.config.roots.HBA
			p.compared.rules = append(p.compared.rules, e)
		}
	}
	found, err := p.differences(p.source.config, plan.Edited{Files: files, Edits: edits}, roots)
	if err != nil {
		p.Checks.Fail(checkConfiguration, "", console.FirstLine(err), "files with which PostgreSQL starts",
			"correct that file")
	}
	return found
}

// addComparison appends the step that fails on a difference which the plan has not shown.
func (p *joinPlanner) addComparison() {
	if p.source.config.files != nil {
		p.Add("compare the settings and access rules with those of "+p.source.node,
			"# once the standby runs: pgsqlms check", p.compareResult)
	}
}

func (p *joinPlanner) compareResult(ctx context.Context) error {
	conn, err := p.DB.ConnectRemote(ctx, p.source.sql)
	if err != nil {
		return err
	}
	defer conn.Close()
	primarys, err := readSourceConfig(ctx, conn, p.source.config.roots) // again, since a clone can take hours
	if err != nil {
		return err
	}
	places, err := p.DB.Settings(ctx, rootSettings...)
	if err != nil {
		return err
	}
	found, err := p.differences(primarys, p.Disk(), rootsOf(places))
	if found = slices.DeleteFunc(found, func(one string) bool {
		return slices.Contains(p.compared.shown, one)
	}); len(found) > 0 {
		return fmt.Errorf("found differences in %s, expected none", strings.Join(found, ", "))
	}
	if err != nil {
		return err
	}
	return safefile.RemoveDurably(p.uncomparedMark().Path)
}

// uncomparedMark returns the edit that notes a clone of the primary. The file stays until that clone has passed the
// comparison.
func (p *joinPlanner) uncomparedMark() plan.Edit {
	path := filepath.Join(p.Root, recordfile.DefaultDir, p.Resource+".uncompared-clone")
	return plan.FileEdit("", path, p.source.report.System+" "+p.Layout.DataDir+"\n")
}

// markUncompared writes that file if a comparison follows.
func (p *joinPlanner) markUncompared() error {
	if p.source.config.files == nil {
		return nil
	}
	return p.Apply(p.uncomparedMark())
}

// isUncomparedClone reports whether the standby may be a clone by join that has not passed the comparison.
func (p *joinPlanner) isUncomparedClone() bool {
	mark := p.uncomparedMark()
	text, err := p.Read(mark)
	wanted, _ := mark.Change(text)
	return err != nil || text == wanted
}

// differences names what a server with these files has otherwise than the primary's files.
func (p *joinPlanner) differences(primarys sourceConfig, files conftext.Files, roots conftext.Roots) ([]string, error) {
	theirs, err := conftext.Load(withoutManagedRules(plan.Edited{Files: primarys.files, Edits: p.compared.rules},
		primarys.roots), primarys.roots)
	if err != nil {
		return nil, fmt.Errorf("on %s, %w", p.source.node, err)
	}
	own, err := conftext.Load(withoutManagedRules(files, roots), roots)
	if err != nil {
		return nil, fmt.Errorf("on %s, %w", p.Node, err)
	}
	variables, err := differingVariables(primarys, files, roots)
	if err != nil {
		return nil, fmt.Errorf("on %s, %w", p.Node, err)
	}
	return slices.Concat(p.differingSettings(own, theirs, primarys.running), p.differingLine(own.Rules, theirs.Rules),
		p.differingLine(own.Maps, theirs.Maps), variables), nil
}

// differingVariables names the variables of the primary's environment file that have another value here, or none. A
// variable that only this node has is no difference, since a primary that an older init has set up sends no such file.
func differingVariables(primarys sourceConfig, files conftext.Files, roots conftext.Roots) (found []string, _ error) {
	theirs, path := variablesIn(primarys.files[primarys.environmentFile()]), environmentBeside(roots)
	if len(theirs) == 0 {
		return nil, nil
	}
	text, err := files.Read(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	own := variablesIn(text)
	for _, name := range slices.Sorted(maps.Keys(theirs)) {
		if value, isSet := own[name]; !isSet || value != theirs[name] {
			found = append(found, fmt.Sprintf("the variable %s (%s)", name, path))
		}
	}
	return found, nil
}

func variablesIn(text string) Values {
	all := Values{}
	for _, v := range conftext.Variables(text) {
		all[v.Name] = v.Value
	}
	return all
}

// withoutManagedRules hides the rules of pgsqlms config hba, which the agent writes before a start. Other lines keep
// their numbers.
func withoutManagedRules(files conftext.Files, roots conftext.Roots) conftext.Files {
	return plan.Edited{Files: files, Edits: []plan.Edit{{Path: roots.HBA, Change: func(text string) (string, error) {
		block, err := conftext.Managed.Find(text)
		if err != nil || !block.Exists {
			return text, err
		}
		return block.Replace(make([]string, len(block.Lines)), conftext.Top), nil
	}}}}
}

// differingSettings names the settings that should be the same on all nodes and are not, each with its file. It leaves
// out those of the parameter settings, which the agent writes before a start. The nodes' notes tell of a change since
// the plan.
func (p *joinPlanner) differingSettings(
	own, theirs conftext.Configuration, running settings.Snapshot,
) (found []string) {
	wanted, _ := settings.Parse(ParametersOf(p.Primitive.Params).Settings) // the agent reports that error
	managed := settings.Names(wanted, settings.AppliedIn(own), settings.AppliedIn(theirs))
	for _, name := range (settings.Snapshots{p.Node: snapshotOf(own), p.source.node: snapshotOf(theirs)}).Differing() {
		here, isSet := own.Settings[name]
		there, isSetThere := theirs.Settings[name]
		switch inEffect := running.Settings[name]; {
		case slices.Contains(managed, name):
		case !isSet:
			found = append(found, fmt.Sprintf("%s (%s on %s)", name, there.File, p.source.node))
		case inEffect.Is(here.Value) && (!isSetThere || inEffect.Is(there.Value)): // the default, or another spelling
		default:
			found = append(found, fmt.Sprintf("%s (%s)", name, here.File))
		}
	}
	return found
}

func snapshotOf(c conftext.Configuration) settings.Snapshot {
	s := settings.Snapshot{Settings: map[string]settings.Setting{}}
	for name, a := range c.Settings {
		s.Settings[name] = settings.Setting{Value: a.Value}
	}
	return s
}

// differingLine names the first line at which two lists of rules differ, if there is one.
func (p *joinPlanner) differingLine(own, theirs []conftext.Entry) []string {
	for len(own) > 0 && len(theirs) > 0 && own[0].Text == theirs[0].Text {
		own, theirs = own[1:], theirs[1:]
	}
	switch {
	case len(theirs) > len(own):
		return []string{"the rule at " + theirs[0].Place() + " on " + p.source.node}
	case len(own) > 0:
		return []string{"the rule at " + own[0].Place()}
	}
	return nil
}
