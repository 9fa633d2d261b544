package cli

import (
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/text/console"
)

func levelColor(l diagnosis.Level) console.Color {
	switch l {
	case diagnosis.LevelOK:
		return console.Green
	case diagnosis.LevelWarning:
		return console.Yellow
	case diagnosis.LevelError:
		return console.Red
	}
	return console.Plain
}

// WriteFindings writes one finding per line, with what was expected, and below it what to do.
func WriteFindings(s console.Style, b *strings.Builder, all diagnosis.Findings) {
	width := 0
	for _, f := range all {
		width = max(width, len(f.Check))
	}
	const levelWidth = 9
	for _, f := range all {
		text := f.Sentence()
		if f.Expected != "" {
			text += "; expected " + f.Expected
		}
		margin := strings.Repeat(" ", levelWidth+width+2)
		for n, part := range console.Wrap(console.Clean(text), s.Columns-len(margin)) {
			if n == 0 {
				fmt.Fprintf(b, "%s%s%-*s", s.Paint(string(f.Level), levelColor(f.Level)),
					strings.Repeat(" ", levelWidth-len(f.Level)), width+2, f.Check)
			} else {
				b.WriteString(margin)
			}
			b.WriteString(part + "\n")
		}
		if f.ToDo != "" {
			b.WriteString(margin + "to do: " + console.Clean(f.ToDo) + "\n")
		}
	}
}

// Section writes remarks under a heading.
func Section(s console.Style, b *strings.Builder, heading string, c console.Color, remarks []Remark) {
	if len(remarks) == 0 {
		return
	}
	fmt.Fprintf(b, "\n%s\n", s.Paint(heading, c))
	for _, r := range remarks {
		WriteItem(s, b, "  ", strings.TrimPrefix(r.Node+": "+r.Text, ": "), r.ToDo)
	}
}

// WriteLosses writes what a plan may lose.
func WriteLosses(s console.Style, b *strings.Builder, lost ...string) {
	var remarks []Remark
	for _, text := range lost {
		remarks = append(remarks, Remark{Text: text})
	}
	Section(s, b, "May be lost", console.Plain, remarks)
}

// WritePlanHead writes the title of a plan and its checks.
func WritePlanHead(s console.Style, b *strings.Builder, resource, title string, checks diagnosis.Findings) {
	fmt.Fprintf(b, "%s: %s\n", s.Paint(console.Clean(resource), console.Bold), console.Clean(title))
	checks = slices.DeleteFunc(slices.Clone(checks), func(f diagnosis.Finding) bool {
		return s.Brief && f.Level == diagnosis.LevelOK
	})
	if len(checks) > 0 || !s.Brief {
		b.WriteByte('\n')
	}
	WriteFindings(s, b, checks)
}

// RemarkOf converts a finding to the form that status and explain show.
func RemarkOf(one diagnosis.Case) Remark {
	return Remark{one.Node, one.Found, one.ToDo, string(one.Code)}
}

// Remark is a message about a node, or about the whole cluster if Node is empty.
type Remark struct {
	Node string `json:"node,omitempty"`
	Text string `json:"text"`
	ToDo string `json:"to_do,omitempty"` // a command, or what to check
	// identifies the condition; unlike the text, it does not change between versions
	Code string `json:"code,omitempty"`
}
