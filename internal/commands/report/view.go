package report

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/text/console"
)

// View is what the command prints. The archive has its text as the index.
type View struct {
	File    string    `json:"file"`  // the archive
	Bytes   int       `json:"bytes"` // its size
	Node    string    `json:"node"`
	Taken   time.Time `json:"taken"`
	From    time.Time `json:"from"` // the logs were searched from this time
	To      time.Time `json:"to"`   // the logs were searched up to this time
	Files   []Item    `json:"files"`
	Missing []Missing `json:"missing,omitempty"`
	Warning string    `json:"warning"` // what the archive may still reveal
}

// Item is a file of the archive.
type Item struct {
	Name   string `json:"name"`
	Source string `json:"source"` // a file, or a command with its exit code
	Bytes  int    `json:"bytes"`
	Cut    bool   `json:"cut"` // it is incomplete, because of `--max-size` or an error
}

// Missing is what could not be read, or not all of it.
type Missing struct {
	What string `json:"what"`
	Why  string `json:"why"`
}

func warning(userData bool) string {
	hidden := "Passwords are hidden, and so are the statements and values in PostgreSQL's log."
	if userData {
		hidden = "Passwords are hidden, but PostgreSQL's log may quote user data, such as statements and their values."
	}
	return hidden + " The archive names hosts, addresses, files, roles, databases and tables. " +
		"Read it before you send it."
}

func (v View) text(s console.Style) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Report of %s at %s\nLogs from %s to %s\n\n", console.Clean(v.Node), console.Time(v.Taken),
		console.Time(v.From), console.Time(v.To))
	var rows [][]console.Cell
	var missing []cli.Remark
	for _, f := range v.Files {
		size := console.Bytes(uint64(f.Bytes))
		if f.Cut {
			size = "cut to " + size
		}
		rows = append(rows, []console.Cell{{Text: f.Name}, {Text: size}, {Text: console.Clip(f.Source, 100)}})
	}
	for _, m := range v.Missing {
		missing = append(missing, cli.Remark{Text: m.What + ": " + m.Why})
	}
	s.Table(&b, []string{"File", "Size", "From"}, []bool{false, true, false}, rows)
	hasLines := func(f Item) bool { return strings.HasPrefix(f.Name, "logs/") && f.Bytes > 0 }
	if !slices.ContainsFunc(v.Files, hasLines) {
		b.WriteString("\n" + s.Paint("No log has a message of that time: check --at and --span", console.Yellow) + "\n")
	}
	cli.Section(s, &b, "Not read", console.Yellow, missing)
	b.WriteString("\n" + strings.Join(console.Wrap(v.Warning, s.Columns), "\n") + "\n")
	if v.Bytes > 0 {
		fmt.Fprintf(&b, "\nWritten to %s (%s)\n", console.Clean(v.File), console.Bytes(uint64(v.Bytes)))
	}
	return b.String()
}
