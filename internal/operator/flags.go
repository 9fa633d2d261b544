package operator

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/console"
	"pgsqlms/metadata"
)

// output is an output format.
type output string

const (
	outputText       output = "text"
	outputJSON       output = "json"
	outputPrometheus output = "prometheus" // of status only
	outputNagios     output = "nagios"     // the same
)

// defaultFormats are the formats of a command that lists none of its own.
var defaultFormats = []output{outputText, outputJSON}

// outputFlag implements --output.
type outputFlag struct {
	to      *output
	formats []output
}

// String implements flag.Value.
func (o outputFlag) String() string { return "" }

// Set accepts one of the command's formats.
func (o outputFlag) Set(s string) error {
	if !slices.Contains(o.formats, output(s)) {
		return errors.New("expected " + o.list())
	}
	*o.to = output(s)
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

// parse parses a command's flags, which may come before or after its other arguments.
func parse(cmd subcommand, p Process) (*call, error) {
	c := &call{Process: p, output: outputText, now: time.Now, uid: os.Geteuid}
	c.flags = flag.NewFlagSet(cmd.name, flag.ContinueOnError)
	c.flags.SetOutput(io.Discard) // call.usage prints the error
	c.flags.Usage = func() {}
	c.flags.StringVar(&c.resource, "resource", "", "`name` of the pgsqlms resource, if the cluster has more than one")
	if forms := cmd.formats; forms == nil || len(forms) > 0 {
		if forms == nil {
			forms = defaultFormats
		}
		o := outputFlag{&c.output, forms}
		c.flags.Var(o, "output", "`form` of the output, "+o.list())
	}
	c.run = cmd.setup(c.flags)
	if !slices.Contains(internalCommands, cmd.name) {
		c.run = withRights(c.run)
	}
	rest := p.Args[1:]
	for {
		if err := c.flags.Parse(rest); err != nil {
			return c, err
		}
		rest = c.flags.Args()
		if len(rest) == 0 {
			break
		}
		c.args, rest = append(c.args, rest[0]), rest[1:]
	}
	if cmd.args == "" && len(c.args) > 0 {
		return c, fmt.Errorf("takes no argument, found %q", c.args[0])
	}
	// An unset variable in a script must not mean "any node".
	if slices.ContainsFunc(c.args, func(arg string) bool { return strings.TrimSpace(arg) == "" }) {
		return c, fmt.Errorf("found an empty argument, expected%s", cmd.args)
	}
	return c, nil
}

// help returns the text of --help.
func (cmd subcommand) help(flags *flag.FlagSet) string {
	var b strings.Builder
	fmt.Fprintf(&b, "pgsqlms %s: %s\n\n", cmd.name, cmd.purpose)
	fmt.Fprintf(&b, "usage: pgsqlms %s [flags]%s\n\n", cmd.name, cmd.args)
	flags.VisitAll(func(f *flag.Flag) {
		value, text := flag.UnquoteUsage(f)
		if value != "" {
			value = " " + strings.ToUpper(value)
		}
		fmt.Fprintf(&b, "  %-22s %s\n", "--"+f.Name+value, text)
	})
	fmt.Fprintf(&b, "  %-22s %s\n", "--help", "this text")
	fmt.Fprintf(&b, "\nexample:\n%s", indent(cmd.example, "  "))
	var codes []string
	for _, e := range exitMeanings {
		codes = append(codes, fmt.Sprintf("%d %s", e.Code, e.Meaning))
	}
	fmt.Fprintf(&b, "\n%s\n", strings.Join(console.Wrap("exit code: "+strings.Join(codes, "; "), console.LeastColumns), "\n"))
	return b.String()
}

func indent(text, by string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		b.WriteString(by + line)
	}
	return b.String()
}

// Manual returns the commands and exit codes for the manual page pgsqlms(8).
func Manual() (all []metadata.Command, exits []metadata.CommandExit, err error) {
	for _, v := range commands() {
		c, err := parse(v, Process{Args: []string{v.name}})
		if err != nil {
			return nil, nil, err
		}
		page := metadata.Command{Name: v.name, Args: v.args, Purpose: v.purpose, Example: v.example}
		c.flags.VisitAll(func(f *flag.Flag) {
			value, text := flag.UnquoteUsage(f)
			page.Flags = append(page.Flags, metadata.Flag{Name: f.Name, Value: value, Text: text})
		})
		all = append(all, page)
	}
	return all, exitMeanings, nil
}
