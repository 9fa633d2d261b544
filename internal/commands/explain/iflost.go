package explain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/forecast"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/text/console"
)

// lossView is the result of `pgsqlms explain --if-lost`, and its JSON.
type lossView struct {
	Taken    time.Time `json:"time"`
	AskedOn  string    `json:"asked_on"`
	Resource string    `json:"resource"`
	Primary  string    `json:"primary"` // the current primary
	// one forecast for the loss of all named nodes together; without names, one forecast for each node
	Forecasts []forecast.Forecast `json:"forecasts"`
}

// ifLostFlag implements --if-lost, whose nodes may follow it as arguments or behind an equals sign.
type ifLostFlag struct{ nodes []string }

// withoutNodes is the value of the flag if it stands alone.
const withoutNodes = ","

// String implements pflag.Value.
func (*ifLostFlag) String() string { return "" }

// Type implements pflag.Value.
func (*ifLostFlag) Type() string { return "bool" }

// Set accepts nodes that are separated by commas or blanks.
func (f *ifLostFlag) Set(text string) error {
	if strings.TrimSpace(text) == "" {
		return errors.New("expected nodes")
	}
	f.nodes = append(f.nodes, strings.Fields(strings.ReplaceAll(text, ",", " "))...)
	return nil
}

func explainLoss(ctx context.Context, c *cli.Call, lost ifLostFlag) (cli.ExitCode, error) {
	for _, operand := range c.Operands {
		_ = lost.Set(operand) // no command gets an empty argument
	}
	s := survey.NewSurveyor(c.Environ, c.Resource)
	found, err := s.Look(ctx, c.Now())
	if err == nil && found.StateErr == nil {
		s.AskForForecast(ctx, &found, c.UID())
	}
	if ctx.Err() != nil {
		return cli.ExitUnknown, cli.ErrInterrupted
	}
	if err != nil {
		return cli.ExitUnknown, err
	}
	v, err := lossViewOf(diagnosis.Of(found), lost.nodes)
	if err != nil {
		return cli.ExitUnknown, err
	}
	text := v.table
	if len(lost.nodes) > 0 {
		text = v.text
	}
	if err := c.Print(v, text); err != nil {
		return cli.ExitUnknown, err
	}
	return v.exitCode(), nil
}

// lossViewOf makes the view for the loss of these nodes together, or of each node by itself if none is named.
func lossViewOf(d *diagnosis.Diagnosis, lost []string) (lossView, error) {
	v := lossView{Taken: d.Taken, AskedOn: d.Node, Resource: d.Resource.Name, Primary: d.Primary}
	for _, node := range lost {
		if !slices.Contains(d.NodeNames(), node) {
			return v, noSuchNode(node, d.NodeNames())
		}
	}
	switch {
	case !d.Live():
		return v, fmt.Errorf("no forecast without Pacemaker: %w; to do: run the command on another node", d.StateErr)
	case d.IsStandbySite():
		return v, errors.New("a standby site promotes no node; to do: run the command at the active site")
	case d.Primary == "":
		return v, errors.New("a forecast needs a primary, and there is none; to do: pgsqlms explain")
	case len(lost) > 0:
		v.Forecasts = append(v.Forecasts, forecast.IfLost(d, slices.Compact(slices.Sorted(slices.Values(lost)))...))
	default:
		for _, node := range d.NodeNames() {
			v.Forecasts = append(v.Forecasts, forecast.IfLost(d, node))
		}
	}
	return v, nil
}

// exitCode returns ExitWell if no forecast is harmful or rests on an assumption. An obstacle is known whatever else is
// not.
func (v lossView) exitCode() cli.ExitCode {
	code := cli.ExitWell
	for _, f := range v.Forecasts {
		switch {
		case len(f.Unknown) > 0 && len(f.Obstacles) == 0:
			code = cli.ExitUnknown
		case f.IsHarmful():
			return cli.ExitWrong
		}
	}
	return code
}

// text formats the forecast for the nodes that were named.
func (v lossView) text(s console.Style) string {
	var b strings.Builder
	f := v.Forecasts[0]
	for _, line := range console.Wrap(console.Clean(f.Headline()), s.Columns) {
		b.WriteString(s.Paint(line, colorOf(f)) + "\n")
	}
	b.WriteByte('\n')
	s.Labelled(&b, "Quorum", console.YesNo(&f.Quorum, "remains", "is lost"))
	s.Labelled(&b, "Commits", f.Commits.Text())
	s.Labelled(&b, "Data", f.Acknowledged.Text())
	writeRemarks(s, &b, f.Obstacles, f.Notes, f.Unknown)
	return b.String()
}

// writeRemarks writes the sections below the verdicts. What several forecasts share is written once.
func writeRemarks(s console.Style, b *strings.Builder, obstacles diagnosis.Findings, notes, unknown []string) {
	var remarks []cli.Remark
	for _, one := range distinct(obstacles) {
		remarks = append(remarks, cli.Remark{Node: one.Node, Text: one.Found, ToDo: one.ToDo})
	}
	cli.Section(s, b, "Obstacles", console.Red, remarks)
	cli.Section(s, b, "Notes", console.Yellow, noteRemarks(distinct(notes)))
	cli.Section(s, b, "Not known here", console.Plain, noteRemarks(distinct(unknown)))
}

func distinct[T comparable](all []T) (kept []T) {
	for _, one := range all {
		if !slices.Contains(kept, one) {
			kept = append(kept, one)
		}
	}
	return kept
}

func colorOf(f forecast.Forecast) console.Color {
	switch {
	case f.IsHarmful():
		return console.Red
	case len(f.Unknown)+len(f.Notes) > 0 || f.Commits == forecast.OneCopy:
		return console.Yellow
	}
	return console.Green
}

var lossHeading = []string{"If lost", "Quorum", "Primary", "Commits", "Acknowledged commits"}

// table formats the forecasts for each node.
func (v lossView) table(s console.Style) string {
	var b strings.Builder
	var rows [][]console.Cell
	var obstacles diagnosis.Findings
	var notes, unknown []string
	for _, f := range v.Forecasts {
		primary := map[forecast.Outcome]string{
			forecast.PrimaryStays: f.Primary + " stays", forecast.Failover: strings.Join(f.Candidates, " or "),
		}[f.Outcome]
		if primary == "" {
			primary, notes = string(f.Outcome), append(notes, f.Headline())
		}
		rows = append(rows, []console.Cell{
			{Text: console.Clean(f.Lost[0]), Color: colorOf(f)}, {Text: console.YesNo(&f.Quorum, "remains", "is lost")},
			{Text: console.Clean(primary)}, {Text: string(f.Commits)}, {Text: string(f.Acknowledged)},
		})
		obstacles = append(obstacles, f.Obstacles...)
		notes, unknown = append(notes, f.Notes...), append(unknown, f.Unknown...)
	}
	s.Table(&b, lossHeading, make([]bool, len(lossHeading)), rows)
	writeRemarks(s, &b, obstacles, notes, unknown)
	b.WriteString("\nmore: pgsqlms explain --if-lost NODE...\n")
	return b.String()
}

func noSuchNode(name string, nodes []string) error {
	return cli.Usagef("the cluster has no node %q, found %s", name, console.OrNone(nodes))
}
