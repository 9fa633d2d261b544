package explain

import (
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/text/console"
)

// text formats the view for a terminal: first what is wrong and what to do, and then the rest if that is asked for.
func (v View) text(s console.Style) string {
	var b strings.Builder
	color := console.Red
	if v.Primary != "" {
		color = console.Green
	}
	for _, line := range console.Wrap(console.Clean(v.headline), s.Columns) {
		b.WriteString(s.Paint(line, color) + "\n")
	}
	for _, cause := range v.causes {
		cli.WriteCause(s, &b, cause)
	}
	if v.verbose || v.Asked != "" {
		cli.Section(s, &b, "Node by node", console.Plain, v.nodeRemarks())
	}
	if v.verbose {
		v.pastText(s, &b)
		return b.String()
	}
	if len(v.Changes) > 0 && v.Asked == "" && v.Changes[0].To == v.Primary {
		v.Changes[0].summary(s, &b)
	}
	cli.Section(s, &b, "Notes", console.Plain, noteRemarks(v.risks))
	b.WriteString("\nmore: pgsqlms explain --verbose\n")
	return b.String()
}

// nodeRemarks returns the verdict on each node, with the reasons that the causes have not told.
func (v View) nodeRemarks() (all []cli.Remark) {
	for _, n := range v.Nodes {
		all = append(all, cli.Remark{Node: n.Node, Text: n.Verdict})
		for _, r := range n.Because {
			if r.Node = n.Node; !isTold(v.causes, r) {
				all = append(all, cli.Remark{Text: "- " + r.Text, ToDo: r.ToDo})
			}
		}
	}
	return all
}

// isTold reports whether a remark is one of the causes, or follows from one.
func isTold(causes []diagnosis.Cause, r cli.Remark) bool {
	is := func(one diagnosis.Case) bool { return cli.RemarkOf(one) == r }
	return slices.ContainsFunc(causes, func(c diagnosis.Cause) bool {
		return is(c.Case) || slices.ContainsFunc(c.Covered, is)
	})
}

func (v View) pastText(s console.Style, b *strings.Builder) {
	cli.Section(s, b, crashesHeading, console.Plain, crashRemarks(v.Crashes))
	for _, c := range v.Changes {
		c.text(s, b)
	}
	cli.Section(s, b, "Notes", console.Plain, noteRemarks(v.Notes))
}

func noteRemarks(notes []string) (all []cli.Remark) {
	for _, text := range notes {
		all = append(all, cli.Remark{Text: text})
	}
	return all
}
