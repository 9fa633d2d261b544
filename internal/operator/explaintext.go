package operator

import (
	"slices"
	"strings"

	"pgsqlms/internal/console"
	"pgsqlms/internal/diagnosis"
)

// text formats the view for a terminal: first what is wrong and what to do, and then the rest if that is asked for.
func (v explainView) text(s console.Style) string {
	var b strings.Builder
	color := console.Red
	if v.Primary != "" {
		color = console.Green
	}
	for _, line := range console.Wrap(console.Clean(v.headline), s.Columns) {
		b.WriteString(s.Paint(line, color) + "\n")
	}
	for _, cause := range v.causes {
		writeCause(s, &b, cause)
	}
	if v.verbose || v.Asked != "" {
		section(s, &b, "Node by node", console.Plain, v.nodeRemarks())
	}
	if v.verbose {
		v.pastText(s, &b)
		return b.String()
	}
	if len(v.Changes) > 0 && v.Asked == "" && v.Changes[0].To == v.Primary {
		v.Changes[0].summary(s, &b)
	}
	section(s, &b, "Notes", console.Plain, noteRemarks(v.risks))
	b.WriteString("\nmore: pgsqlms explain --verbose\n")
	return b.String()
}

// nodeRemarks returns the verdict on each node, with the reasons that the causes have not told.
func (v explainView) nodeRemarks() (all []remark) {
	for _, n := range v.Nodes {
		all = append(all, remark{Node: n.Node, Text: n.Verdict})
		for _, r := range n.Because {
			if r.Node = n.Node; !isTold(v.causes, r) {
				all = append(all, remark{Text: "- " + r.Text, ToDo: r.ToDo})
			}
		}
	}
	return all
}

// isTold reports whether a remark is one of the causes, or follows from one.
func isTold(causes []diagnosis.Cause, r remark) bool {
	is := func(one diagnosis.Case) bool { return remarkOf(one) == r }
	return slices.ContainsFunc(causes, func(c diagnosis.Cause) bool { return is(c.Case) || slices.ContainsFunc(c.Covered, is) })
}

func (v explainView) pastText(s console.Style, b *strings.Builder) {
	section(s, b, crashesHeading, console.Plain, crashRemarks(v.Crashes))
	for _, c := range v.Changes {
		c.text(s, b)
	}
	section(s, b, "Notes", console.Plain, noteRemarks(v.Notes))
}

func noteRemarks(notes []string) (all []remark) {
	for _, text := range notes {
		all = append(all, remark{Text: text})
	}
	return all
}
