package config

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/secret"
)

// showView is the result of `pgsqlms config show`, and its JSON.
type showView struct {
	Taken    time.Time          `json:"time"`
	Resource string             `json:"resource"`
	Settings []settingView      `json:"settings"`
	Findings diagnosis.Findings `json:"findings"` // what a node has not applied, and what could not be read
}

// settingView is one setting on all nodes. A value that may hold a secret is masked.
type settingView struct {
	Name string `json:"name"`
	// the value that is set for all nodes; null if each node's own files decide
	Wanted       *string `json:"wanted"`
	NeedsRestart bool    `json:"needs_restart"` // a change of this setting needs a restart
	// the value differs between nodes, although it should not
	Differs bool          `json:"differs"`
	Nodes   []settingHere `json:"nodes"`
}

// settingHere is one setting on one node.
type settingHere struct {
	Node string `json:"node"`
	// the node's value, or the one that it will have after a pending restart; null if it is not known, or there is none
	Value   *string `json:"value"`
	Running *string `json:"running_value,omitempty"` // the value in effect until a pending restart

	text string
}

func showConfig(ctx context.Context, c *cli.Call) (cli.ExitCode, error) {
	names, err := settingNames(c.Operands)
	if err != nil {
		return cli.ExitUsage, err
	}
	return show(ctx, c, func(f survey.Survey) (diagnosis.Findings, error) {
		v := viewConfig(f, names)
		return v.Findings, c.Print(v, v.text)
	})
}

// show surveys the configurations, has view print them, and returns the exit code for its findings.
func show(
	ctx context.Context, c *cli.Call, view func(survey.Survey) (diagnosis.Findings, error),
) (cli.ExitCode, error) {
	s := survey.NewSurveyor(c.Environ, c.Resource)
	found, err := s.Look(ctx, c.Now())
	if err == nil {
		found.Configurations = found.AskConfigurations(ctx)
	}
	if ctx.Err() != nil {
		err = cli.ErrInterrupted
	}
	if err != nil {
		return cli.ExitUnknown, err
	}
	switch findings, err := view(found); {
	case err != nil:
		return cli.ExitUnknown, err
	case findings.HasError():
		return cli.ExitWrong, nil
	case findings.Count(diagnosis.LevelUnknown) > 0:
		return cli.ExitUnknown, nil
	}
	return cli.ExitWell, nil
}

// viewConfig makes the view of the named settings, or of those that are set for all nodes or differ. It does no I/O.
func viewConfig(f survey.Survey, names []string) showView {
	wanted, _ := f.Wanted() // a finding has the error
	all := f.Snapshots()
	v := showView{
		Taken: f.Taken, Resource: f.Resource.Name,
		Findings: append(diagnosis.Findings{}, diagnosis.Of(f).OfSettings()...),
	}
	for _, name := range names {
		if _, set := wanted[name]; !set && len(all) > 0 && !all.Have(name) {
			v.Findings.Fail("setting", "", "no node has a setting "+name, "a name from pg_settings", "")
		}
	}
	if len(names) == 0 {
		names = slices.Compact(slices.Sorted(slices.Values(append(settings.Names(wanted), all.Differing()...))))
	}
	v.Settings = viewSettings(&f, wanted, names)
	return v
}

// viewSettings returns what each node has of the named settings.
func viewSettings(f *survey.Survey, wanted settings.List, names []string) []settingView {
	all := f.Snapshots()
	differing := all.Differing()
	views := []settingView{}
	for _, name := range names {
		if name == settings.Access {
			continue
		}
		v := settingView{Name: name, Differs: slices.Contains(differing, name), Nodes: []settingHere{}}
		if value, set := wanted[name]; set {
			if settings.Refuse(name, value) != nil { // somebody has put it into the CIB by hand
				value = settings.Shown(name, value)
			}
			v.Wanted = &value
		}
		for _, node := range f.NodeNames() {
			if snapshot, read := all[node]; read {
				v.Nodes = append(v.Nodes, viewSettingHere(node, name, snapshot, v.Wanted))
				v.NeedsRestart = v.NeedsRestart || snapshot.Settings[name].NeedsRestart
			} else if f.KeptOffBy(node) == "" {
				v.Nodes = append(v.Nodes, settingHere{Node: node, text: "?"})
			}
		}
		views = append(views, v)
	}
	return views
}

func viewSettingHere(node, name string, snapshot settings.Snapshot, wanted *string) settingHere {
	here := settingHere{Node: node, text: snapshot.Describe(name)}
	one, found := snapshot.Settings[name]
	if value := settings.Shown(name, one.Value); found && !one.Unknown {
		here.Value = &value
	}
	if wanted != nil && *wanted == one.Value && !one.Unknown && !one.Pending { // the CIB has it, so it is no secret
		here.Value, here.text = wanted, settings.Quoted(*wanted)
	}
	if running := settings.Shown(name, one.Running); one.Pending {
		here.Running = &running
	}
	return here
}

func (v showView) text(s console.Style) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s, %s\n\n", s.Paint(console.Clean(v.Resource), console.Bold), console.Time(v.Taken))
	if len(v.Settings) == 0 {
		b.WriteString("no setting is set for all nodes, and no difference between the nodes was found\n")
	}
	writeSettings(s, &b, v.Settings, "For all nodes", "-")
	if len(v.Findings) > 0 {
		b.WriteString("\n")
		cli.WriteFindings(s, &b, v.Findings)
	}
	return b.String()
}

// writeSettings writes a table with a row for each value of each setting. heading is that of the wanted values, and
// unset stands for a missing one.
func writeSettings(s console.Style, b *strings.Builder, all []settingView, heading, unset string) {
	var rows [][]console.Cell
	for _, v := range all {
		name, wanted := console.Cell{Text: v.Name}, console.Cell{Text: unset}
		if v.Wanted != nil {
			wanted.Text = console.Clean(settings.Quoted(*v.Wanted))
		}
		if v.Differs {
			name.Color = console.Yellow
		}
		for _, group := range groupByValue(v) {
			rows = append(rows, []console.Cell{
				name, wanted, {Text: console.Clean(group[0])}, {Text: console.Clean(group[1])},
			})
			name, wanted = console.Cell{}, console.Cell{}
		}
	}
	if len(rows) > 0 {
		s.Table(b, []string{"Setting", heading, "Nodes", "Value there"}, make([]bool, 4), rows)
	}
}

// groupByValue returns pairs of nodes and their value. Masked values that differ are not joined.
func groupByValue(v settingView) (groups [][2]string) {
	for _, here := range v.Nodes {
		n := slices.IndexFunc(groups, func(g [2]string) bool { return g[1] == here.text })
		if n < 0 || v.Differs && strings.Contains(here.text, secret.Mask) {
			groups = append(groups, [2]string{here.Node, here.text})
		} else {
			groups[n][0] += ", " + here.Node
		}
	}
	return groups
}
