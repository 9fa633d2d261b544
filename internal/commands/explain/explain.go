package explain

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/text/console"
)

func Command() cli.Command {
	return cli.Command{
		Name:    "explain",
		Purpose: "say why a node is promoted or not, how long a failover took, and what a node's loss would do",
		Args:    " [NODE] | --if-lost [NODE...]",
		Example: "pgsqlms explain                    # what is wrong, and what to do\n" +
			"pgsqlms explain --verbose          # also every node, and the last role changes step by step\n" +
			"pgsqlms explain n3                 # why n3 is not promoted; exit code 0 if it could be\n" +
			"pgsqlms explain --if-lost          # what the loss of each node would do\n" +
			"pgsqlms explain --if-lost n1 n2    # and that of these two together\n" +
			"pgsqlms explain --last 1 --output json | jq '.changes[0].spent'\n",
		Setup: func(f *pflag.FlagSet) cli.Action {
			last := f.Int("last", 3, "show this `number` of role changes, 0 to 100; implies --verbose")
			verbose := f.Bool("verbose", false, "also show every node, and the last role changes step by step")
			var lost ifLostFlag
			f.VarPF(&lost, "if-lost", "", "say what would happen if the named nodes were lost; without names, for "+
				"each node in turn").
				NoOptDefVal = withoutNodes
			return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) {
				switch {
				case f.Changed("if-lost") && (*verbose || f.Changed("last")):
					return cli.ExitUsage, cli.Usagef("expected --if-lost without --last and --verbose")
				case f.Changed("if-lost"):
					return explainLoss(ctx, c, lost)
				}
				return explain(ctx, c, *last, *verbose || f.Changed("last"))
			}
		},
	}
}

const maxChanges = 100

func explain(ctx context.Context, c *cli.Call, last int, verbose bool) (cli.ExitCode, error) {
	if len(c.Operands) > 1 {
		return cli.ExitUsage, cli.Usagef("takes one node, found %s", strings.Join(c.Operands, " "))
	}
	if last < 0 || last > maxChanges {
		return cli.ExitUsage, cli.Usagef("--last %d: expected a number from 0 to %d", last, maxChanges)
	}
	s := survey.NewSurveyor(c.Environ, c.Resource)
	f, err := surveyToExplain(ctx, s, survey.SystemJournals(c.Environ), c.Now())
	if ctx.Err() != nil {
		return cli.ExitUnknown, cli.ErrInterrupted
	}
	if err != nil {
		return cli.ExitUnknown, err
	}
	asked := ""
	if len(c.Operands) == 1 {
		asked = c.Operands[0]
	}
	if asked != "" && !slices.Contains(f.NodeNames(), asked) {
		return cli.ExitUsage, noSuchNode(asked, f.NodeNames())
	}
	v := ViewOf(f, asked, last)
	v.verbose = verbose
	if err := c.Print(v, v.text); err != nil {
		return cli.ExitUnknown, err
	}
	return v.exitCode(f.StateErr == nil), nil
}

// exitCode returns ExitWell if a node is promoted or, if a node was named, if that one is or could be.
func (v View) exitCode(live bool) cli.ExitCode {
	for _, n := range v.Nodes {
		if n.Node == v.Asked && n.Could {
			return cli.ExitWell
		}
	}
	switch {
	case !live:
		return cli.ExitUnknown
	case v.Asked == "" && v.Primary != "" && !v.dead:
		return cli.ExitWell
	}
	return cli.ExitWrong
}

// surveyToExplain surveys the cluster and its history, and the votes if no node is promoted.
func surveyToExplain(ctx context.Context, s survey.Surveyor, j survey.Journals, now time.Time) (Facts, error) {
	found, err := s.Look(ctx, now)
	if err != nil {
		return Facts{}, err
	}
	if found.StateErr == nil && found.PromotedNode() == "" {
		s.AskVotes(ctx, &found)
	}
	return ReadPast(ctx, s, found, j), nil
}

func (c changeView) title() string {
	var b strings.Builder
	switch {
	case c.To == "":
		b.WriteString("Without a primary")
	case c.From == c.To:
		fmt.Fprintf(&b, "%s was promoted again", c.To)
	case c.From == "":
		fmt.Fprintf(&b, "%s was promoted", c.To)
	default:
		fmt.Fprintf(&b, "From %s to %s", c.From, c.To)
	}
	if c.Timeline != 0 {
		fmt.Fprintf(&b, ", timeline %s", c.Timeline)
		if c.LSN != "" {
			b.WriteString(" from " + c.LSN)
		}
	}
	if c.reason != "" {
		b.WriteString(": " + c.reason)
	}
	return b.String()
}

var (
	stepHeading = []string{"Time", "After", "Took", "Node", "What"}
	stepRight   = []bool{false, true, true, false, false}
)

// summary writes the title of a change, and how long it took.
func (c changeView) summary(s console.Style, b *strings.Builder) {
	b.WriteString("\n")
	for _, line := range console.Wrap(console.Clean(c.title()), s.Columns) {
		b.WriteString(s.Paint(line, console.Bold) + "\n")
	}
	if c.Begun != nil {
		b.WriteString(c.durationText(s.Columns))
	}
}

func (c changeView) text(s console.Style, b *strings.Builder) {
	c.summary(s, b)
	for _, line := range c.Why {
		s.Item(b, "  ", "why there: "+line)
	}
	if len(c.Steps) > 0 {
		c.table(s, b)
	}
	for _, r := range c.Unknown {
		cli.WriteItem(s, b, "  ", "not known here: "+r.Text, r.ToDo)
	}
}

// durationText describes how long the change took, and what the time was spent on.
func (c changeView) durationText(width int) string {
	if len(c.Steps) == 0 {
		return "  " + console.Time(*c.Begun) + "\n"
	}
	if c.beginUnknown {
		return "  since when is not known on this node yet\n"
	}
	var on []string
	total := 0.0
	for _, p := range c.Spent {
		total += p.Seconds
		on = append(on, fmt.Sprintf("%s %.1f s", c.partText(p.On), p.Seconds))
	}
	length := fmt.Sprintf("%.1f s", total)
	if c.AtLeast {
		length = "at least " + length
	}
	text := fmt.Sprintf("  %s, %s", console.Time(*c.Begun), length)
	if c.Ended == nil {
		text += " until now"
	}
	if len(on) > 0 {
		text += ":"
		for _, line := range console.Wrap(strings.Join(on, ", "), width-4) {
			text += "\n    " + line
		}
	}
	return text + "\n"
}

func (c changeView) table(s console.Style, b *strings.Builder) {
	rows := make([][]console.Cell, 0, len(c.Steps))
	const widthBeforeWhat = 46 // of the other columns, with nodes' names of usual length
	for _, step := range c.Steps {
		took := ""
		if step.Seconds != nil {
			took = fmt.Sprintf("%.1f s", *step.Seconds)
		}
		layout := "15:04:05.000"
		if step.coarse {
			layout = time.TimeOnly
		}
		cells := []console.Cell{
			{Text: step.At.Format(layout)}, {Text: fmt.Sprintf("%.1f s", step.At.Sub(c.Steps[0].At).Seconds())},
			{Text: took}, {Text: console.Clean(step.Node)}, {},
		}
		for n, part := range console.Wrap(console.Clean(step.What), s.Columns-widthBeforeWhat) {
			if n > 0 {
				cells = []console.Cell{{}, {}, {}, {}, {}}
			}
			cells[4].Text = part
			rows = append(rows, slices.Clone(cells))
		}
	}
	var table strings.Builder
	s.Table(&table, stepHeading, stepRight, rows)
	b.WriteString(cli.Indent(table.String(), "    "))
}
