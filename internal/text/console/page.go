package console

import (
	"fmt"
	"strings"
)

// Steps writes the numbered steps of a plan.
func (s Style) Steps(b *strings.Builder, steps []string) {
	b.WriteString("\nWhat will happen\n")
	for n, step := range steps {
		for line, part := range Wrap(Clean(step), s.Columns-5) {
			mark := fmt.Sprintf("  %d. ", n+1)
			if line > 0 {
				mark = "     "
			}
			b.WriteString(mark + part + "\n")
		}
	}
}

// Redraw returns text for drawing from the top of the terminal, cut to its rows so that the first lines do not scroll
// away. If it is cut, the last row names the command that shows all of it.
func (s Style) Redraw(text string, rows int, command string) string {
	if !s.Moves {
		return text
	}
	lines := strings.SplitAfter(text, "\n")
	if n := len(lines) - 1; rows > 2 && n >= rows {
		text = strings.Join(lines[:rows-2], "") + fmt.Sprintf("... %d lines more: %s", n-(rows-2), command)
	}
	const home, clearDown = "\x1b[H", "\x1b[J"
	return home + clearDown + text
}

const labelWidth = 10

// Labelled writes wrapped text with a label before its first line.
func (s Style) Labelled(b *strings.Builder, label, text string) {
	for n, part := range Wrap(Clean(text), s.Columns-labelWidth) {
		if n > 0 {
			label = ""
		}
		fmt.Fprintf(b, "%s%s\n", s.Paint(label, Bold)+strings.Repeat(" ", labelWidth-len(label)), part)
	}
}

// Ending builds the closing text of a command.
type Ending struct {
	strings.Builder
	s Style
}

// Ending returns a new Ending, which begins with an empty line.
func (s Style) Ending() *Ending {
	e := &Ending{s: s}
	e.WriteByte('\n')
	return e
}

// Line adds a sentence.
func (e *Ending) Line(format string, args ...any) {
	e.s.Item(&e.Builder, "", fmt.Sprintf(format, args...))
}

// ToDo adds a "to do" line, unless text is empty.
func (e *Ending) ToDo(text string) {
	if text != "" {
		e.WriteString("  to do: " + Clean(text) + "\n")
	}
}
