package console

import (
	"strings"
	"unicode/utf8"
)

// Cell is one field of a table.
type Cell struct {
	Text  string
	Color Color
}

// Color is the SGR parameter with which a terminal highlights text.
type Color string

const (
	Plain  Color = ""
	Green  Color = "32"
	Yellow Color = "33"
	Red    Color = "31"
	Bold   Color = "1"
)

// Style describes the abilities of the output device.
type Style struct {
	Colors  bool
	Moves   bool // the terminal can move the cursor to its top
	Columns int  // the maximum width; see NewStyle
	Brief   bool // a plan leaves out the checks that have passed
}

// The widths of the output. A terminal's own width is limited to the range of the first two. The third applies without
// a terminal, or if its width is unknown. A server's console has 80 columns.
const (
	NarrowColumns = 80
	MostColumns   = 120
	LeastColumns  = 100
)

// NewStyle returns the style for an output device. columns is 0 if the width is unknown.
func NewStyle(terminal bool, columns int, environ []string) Style {
	s := Style{Colors: terminal, Moves: terminal, Columns: LeastColumns}
	if terminal && columns > 0 {
		s.Columns = min(max(columns, NarrowColumns), MostColumns)
	}
	for _, kv := range environ {
		// https://no-color.org: present and not empty, whatever its value.
		if v, found := strings.CutPrefix(kv, "NO_COLOR="); found && v != "" {
			s.Colors = false
		}
		if kv == "TERM=dumb" {
			s.Colors, s.Moves = false, false
		}
	}
	return s
}

// Paint returns text in a color, if the style has colors.
func (s Style) Paint(text string, c Color) string {
	if !s.Colors || c == Plain || text == "" {
		return text
	}
	return "\x1b[" + string(c) + "m" + text + "\x1b[0m"
}

// Table writes rows under a heading, each column as wide as its widest field. It leaves out empty columns and, while
// the table is too wide, those in spare, in that order.
func (s Style) Table(b *strings.Builder, heading []string, right []bool, rows [][]Cell, spare ...int) {
	rows = cleaned(rows)
	widths := make([]int, len(heading))
	for n := range heading {
		for _, row := range rows {
			widths[n] = max(widths[n], utf8.RuneCountInString(row[n].Text))
		}
		if widths[n] > 0 {
			widths[n] = max(widths[n], utf8.RuneCountInString(heading[n]))
		}
	}
	for _, n := range spare {
		if lineWidth(widths) > s.Columns {
			widths[n] = 0
		}
	}
	head := make([]Cell, len(heading))
	for n, text := range heading {
		head[n] = Cell{text, Bold}
	}
	for _, row := range append([][]Cell{head}, rows...) {
		b.WriteString(strings.TrimRight(s.line(row, widths, right), " ") + "\n")
	}
}

// cleaned returns rows whose texts have passed Clean.
func cleaned(rows [][]Cell) [][]Cell {
	clean := make([][]Cell, len(rows))
	for n, row := range rows {
		for _, c := range row {
			clean[n] = append(clean[n], Cell{Clean(c.Text), c.Color})
		}
	}
	return clean
}

// lineWidth returns the width of a table's line, with two blanks between columns.
func lineWidth(widths []int) (sum int) {
	for _, width := range widths {
		if width > 0 {
			sum += width + 2
		}
	}
	return sum - 2
}

func (s Style) line(row []Cell, widths []int, right []bool) string {
	var b strings.Builder
	for n, c := range row {
		if widths[n] == 0 {
			continue
		}
		gap := strings.Repeat(" ", widths[n]-utf8.RuneCountInString(c.Text))
		switch text := s.Paint(c.Text, c.Color); {
		case right[n]:
			b.WriteString(gap + text)
		default:
			b.WriteString(text + gap)
		}
		b.WriteString("  ")
	}
	return b.String()
}
