package operator

import (
	"fmt"
	"strings"

	"pgsqlms/internal/console"
	"pgsqlms/internal/diagnosis"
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

// writeFindings writes one finding per line, with what was expected, and below it what to do.
func writeFindings(s console.Style, b *strings.Builder, all diagnosis.Findings) {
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
				fmt.Fprintf(b, "%s%s%-*s", s.Paint(string(f.Level), levelColor(f.Level)), strings.Repeat(" ", levelWidth-len(f.Level)), width+2, f.Check)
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

// section writes remarks under a heading.
func section(s console.Style, b *strings.Builder, heading string, c console.Color, remarks []remark) {
	if len(remarks) == 0 {
		return
	}
	fmt.Fprintf(b, "\n%s\n", s.Paint(heading, c))
	for _, r := range remarks {
		writeItem(s, b, "  ", strings.TrimPrefix(r.Node+": "+r.Text, ": "), r.ToDo)
	}
}

// writePlanHead writes the title of a plan and its checks.
func writePlanHead(s console.Style, b *strings.Builder, resource, title string, checks diagnosis.Findings) {
	fmt.Fprintf(b, "%s: %s\n\n", s.Paint(console.Clean(resource), console.Bold), console.Clean(title))
	writeFindings(s, b, checks)
}
