package explain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/text/console"
)

func HistoryCommand() cli.Command {
	return cli.Command{
		Name:    "history",
		Purpose: "list the cluster's promotions: when, from which node to which, why, and what was lost",
		Example: "pgsqlms history                    # the oldest first\n" +
			"pgsqlms history --output json | jq '.promotions[-1]'\n",
		Setup: func(f *pflag.FlagSet) cli.Action {
			verbose := f.Bool("verbose", false, "also show the timeline numbers that were skipped")
			return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) { return showHistory(ctx, c, *verbose) }
		},
	}
}

func showHistory(ctx context.Context, c *cli.Call, verbose bool) (cli.ExitCode, error) {
	f, err := TakePast(ctx, survey.NewSurveyor(c.Environ, c.Resource), survey.SystemJournals(c.Environ), c.Now())
	if ctx.Err() != nil {
		return cli.ExitUnknown, cli.ErrInterrupted
	}
	if err != nil {
		return cli.ExitUnknown, err
	}
	v := HistoryOf(f)
	v.verbose = verbose
	err = c.Print(v, v.Text)
	if err != nil {
		return cli.ExitUnknown, err
	}
	if f.FilesErr != nil && len(v.Promotions) == 0 {
		return cli.ExitUnknown,
			fmt.Errorf("nothing is known of any promotion: %w", errors.Join(f.FilesErr, f.JournalErr))
	}
	return cli.ExitWell, nil
}

var (
	historyHeading = []string{"TL", "When", "From", "To", "At", "Reason", "WAL lost"}
	historyRight   = []bool{true, false, false, false, true, false, false}
)

// Text formats the view for a terminal.
func (v HistoryView) Text(s console.Style) string {
	var b strings.Builder
	rows := make([][]console.Cell, 0, len(v.Promotions))
	for _, p := range v.Promotions {
		if v.verbose || !p.Skipped {
			rows = append(rows, p.row())
		}
	}
	if len(rows) == 0 {
		fmt.Fprintf(&b, "%s: no promotion is known here\n", console.Clean(v.Resource))
	} else {
		s.Table(&b, historyHeading, historyRight, rows)
	}
	cli.Section(s, &b, crashesHeading, console.Plain, crashRemarks(v.Crashes))
	cli.Section(s, &b, "Automatic repairs", console.Plain, v.RepairRemarks())
	cli.Section(s, &b, "Notes", console.Plain, noteRemarks(v.footnotes()))
	return b.String()
}

func (p promotionView) row() []console.Cell {
	orNone := func(text string) console.Cell {
		if text == "" {
			return console.Cell{Text: console.None}
		}
		return console.Cell{Text: console.Clip(console.Clean(text), maxReasonWidth)}
	}
	when := console.None
	if p.At != nil {
		when = console.Time(*p.At)
		if p.AtMost {
			when = "<= " + when
		}
	}
	reason := cmp.Or(p.reason, p.Reason)
	if p.Lineage != nil && !*p.Lineage && !p.Skipped {
		reason = strings.TrimPrefix(reason+"; not in the cluster's history", "; ")
	}
	return []console.Cell{
		{Text: p.Timeline.String()}, {Text: when}, orNone(p.From), orNone(p.To), orNone(p.LSN), orNone(reason),
		p.lostCell(),
	}
}

// maxReasonWidth is the width of the reason, in characters, that leaves room for the other columns.
const maxReasonWidth = 44

func (p promotionView) lostCell() console.Cell {
	switch {
	case p.Risk != "" && p.LostBytes != nil && p.LostOn != "":
		return console.Cell{
			Text:  console.Bytes(*p.LostBytes) + " of " + console.Clean(p.LostOn) + ", commits at risk",
			Color: console.Red,
		}
	case p.Risk != "", p.Forced && !p.Settled:
		return console.Cell{Text: "commits at risk", Color: console.Red}
	case p.Adopted:
		return console.Cell{Text: "see the notes", Color: console.Yellow}
	case p.LostBytes != nil && *p.LostBytes == 0:
		return console.Cell{Text: "nothing"}
	case p.LostBytes != nil && p.LostOn != "":
		return console.Cell{Text: console.Bytes(*p.LostBytes) + " of " + console.Clean(p.LostOn), Color: console.Yellow}
	case p.LostBytes != nil:
		return console.Cell{Text: console.Bytes(*p.LostBytes) + p.kept(), Color: console.Yellow}
	case p.Settled:
		return console.Cell{Text: "no commit"}
	}
	return console.Cell{Text: console.None}
}

func (p promotionView) kept() string {
	if p.Settled {
		return ", no commit"
	}
	return ""
}

// footnotes returns the notes on the table's symbols and sources.
func (v HistoryView) footnotes() (notes []string) {
	has := func(is func(promotionView) bool) bool { return slices.ContainsFunc(v.Promotions, is) }
	for _, a := range v.Adoptions {
		notes = append(notes,
			fmt.Sprintf("%s: pgsqlms adopt made the data of %s the cluster's, and gave up all commits that it lacked",
				console.Time(a.Time), a.Node))
	}
	if has(func(p promotionView) bool { return p.Forced }) {
		notes = append(notes,
			"a forced promotion has given up the commits that only the awaited nodes had, even acknowledged ones")
	}
	if has(func(p promotionView) bool { return p.At != nil && p.AtMost }) {
		notes = append(notes, "<= at that time or before: this node heard of the timeline then")
	}
	if has(func(p promotionView) bool { return p.LostBytes == nil && p.Settled }) {
		notes = append(notes, `"no commit": no acknowledged one is missing, by the rule of synchronous replication `+
			`(docs/data-safety.md); `+
			"whether more was written on the old primary is not known here")
	}
	if has(func(p promotionView) bool {
		return !p.Skipped && (p.At == nil || p.AtMost || p.To == "" || p.Reason == "")
	}) {
		notes = append(notes, "- not noted: the promotion was made by hand, by a restore, by PAF, or "+
			"before the last ones that the promotion record keeps; "+
			"Pacemaker's log of that time may tell")
	}
	var unknown []string
	for _, p := range v.Promotions {
		if p.Lineage == nil {
			unknown = append(unknown, p.Timeline.String())
		}
	}
	if len(unknown) > 0 {
		notes = append(notes, "this node cannot tell whether these timelines are in the cluster's history: "+
			strings.Join(unknown, ", "))
	}
	return append(notes, v.Notes...)
}
