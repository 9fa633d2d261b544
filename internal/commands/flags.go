package commands

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/cli"
)

// defaultFormats are the formats of a command that lists none of its own.
var defaultFormats = []cli.Output{cli.OutputText, cli.OutputJSON}

// outputFlag implements --output.
type outputFlag struct {
	to      *cli.Output
	formats []cli.Output
}

// String implements pflag.Value.
func (o outputFlag) String() string { return "" }

// Type implements pflag.Value.
func (o outputFlag) Type() string { return "form" }

// Set accepts one of the command's formats.
func (o outputFlag) Set(s string) error {
	if !slices.Contains(o.formats, cli.Output(s)) {
		return errors.New("expected " + o.list())
	}
	*o.to = cli.Output(s)
	return nil
}

// list returns the formats as in "text, json or nagios".
func (o outputFlag) list() string {
	var b strings.Builder
	for n, form := range o.formats {
		switch {
		case n == 0:
		case n == len(o.formats)-1:
			b.WriteString(" or ")
		default:
			b.WriteString(", ")
		}
		b.WriteString(string(form))
	}
	return b.String()
}

// declareFlags declares all flags of a command, and returns its action.
func declareFlags(cmd cli.Command, c *cli.Call, flags *pflag.FlagSet) cli.Action {
	flags.StringVar(&c.Resource, "resource", "", "`name` of the pgsqlms resource, if the cluster has more than one")
	flags.DurationVar(&c.Patience, "query-timeout", 0,
		"`time` to wait for each answer of Pacemaker or PostgreSQL, as in 30s; for slow machines")
	forms := cmd.Formats
	if forms == nil {
		forms = defaultFormats
	}
	if len(forms) > 0 {
		o := outputFlag{&c.Output, forms}
		flags.Var(o, "output", "`form` of the output, "+o.list())
	}
	return cmd.Setup(flags)
}
