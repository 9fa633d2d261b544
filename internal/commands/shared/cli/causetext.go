package cli

import (
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/text/console"
)

// CausesAt returns the causes of one level.
func CausesAt(level diagnosis.Level, all []diagnosis.Cause) []diagnosis.Cause {
	return slices.DeleteFunc(slices.Clone(all), func(c diagnosis.Cause) bool { return c.Level != level })
}

// CauseSection writes causes under a heading.
func CauseSection(s console.Style, b *strings.Builder, heading string, c console.Color, causes []diagnosis.Cause) {
	if len(causes) > 0 {
		fmt.Fprintf(b, "\n%s\n", s.Paint(heading, c))
	}
	for _, cause := range causes {
		WriteCause(s, b, cause)
	}
}

// WriteCause writes what is wrong, what to do, and then what follows from it. Of a long text only the first clause
// comes before the remedy.
func WriteCause(s console.Style, b *strings.Builder, c diagnosis.Cause) {
	const indent, mostLines = "  ", 2
	text, rest := c.Sentence(), ""
	if c.ToDo != "" && len(console.Wrap(text, s.Columns-2*len(indent))) > mostLines {
		text, rest, _ = strings.Cut(text, "; ")
	}
	WriteItem(s, b, indent, text, c.ToDo)
	if rest != "" {
		WriteItem(s, b, indent+indent, "- "+rest, "")
	}
	for _, below := range c.Below {
		WriteItem(s, b, indent+indent, "- "+below.Sentence(), below.ToDo)
	}
}

// WriteItem writes a text wrapped, and what to do on a line of its own, from which a command can be copied.
func WriteItem(s console.Style, b *strings.Builder, indent, text, todo string) {
	s.Item(b, indent, text)
	if todo != "" {
		b.WriteString(indent + "  to do: " + console.Clean(todo) + "\n")
	}
}
