package operator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"

	"pgsqlms/internal/command"
	"pgsqlms/internal/console"
	"pgsqlms/internal/survey"
	"pgsqlms/metadata"
)

// Process holds a command's arguments, environment and standard streams.
type Process struct {
	Args     []string // without the program's name; the first is the command
	Environ  []string
	Stdin    io.Reader
	Asks     bool // standard input is a terminal, so that a question can be answered
	Stdout   io.Writer
	Stderr   io.Writer
	Terminal bool // standard output is a terminal
	Columns  int  // of that terminal; 0 if unknown
	Rows     int  // the same
	Version  string

	// Again is closed on the second termination signal, and may be nil. The first signal cancels the context of Run.
	Again <-chan struct{}
}

func (p Process) style() console.Style { return console.NewStyle(p.Terminal, p.Columns, p.Environ) }

// ExitCode is a command's exit status.
type ExitCode int

// The exit codes of all commands.
const (
	ExitWell    ExitCode = 0 // done, or all is well
	ExitWrong   ExitCode = 1 // something is wrong in the cluster, and the output says what
	ExitUsage   ExitCode = 2 // the command line is not understood; nothing was done
	ExitUnknown ExitCode = 3 // the state is unknown, or the command failed; the output or standard error says why
)

// exitMeanings describe the exit codes in --help and the manual page.
var exitMeanings = []metadata.CommandExit{
	{Code: int(ExitWell), Meaning: "no problem was found, though there may be notices or warnings; or it is done"},
	{Code: int(ExitWrong), Meaning: "something is wrong, and the output says what"},
	{Code: int(ExitUsage), Meaning: "the command line is not understood, and nothing was done"},
	{Code: int(ExitUnknown), Meaning: "the command could not find out, or could not act, and the output or standard error says why"},
}

// subcommand describes one command.
type subcommand struct {
	name    string
	purpose string                      // one line, for the list and for the command's own help
	args    string                      // what may follow the flags, for the usage line
	example string                      // shell lines, each with a comment
	formats []output                    // accepted by --output; nil for defaultFormats, empty if there is no such flag
	setup   func(*pflag.FlagSet) action // declares the command's own flags, and returns its action

	// nested are the commands that follow this one's name, as in "config set". A command that has some has no setup.
	nested []subcommand
}

// action runs a command.
type action func(context.Context, *call) (ExitCode, error)

// call is one invocation of a command.
type call struct {
	Process
	name       string // of the command, as in "status" or "config set"
	flags      *pflag.FlagSet
	args       []string      // the arguments that are not flags
	resource   string        // --resource
	patience   time.Duration // --query-timeout
	output     output        // --output
	now        func() time.Time
	uid        func() int
	constraint atomic.Pointer[activeConstraint]
	run        action
	oneLine    bool // print each JSON document on one line
}

// commands returns the commands for users, in the order in which they are listed.
func commands() []subcommand {
	return []subcommand{
		statusCommand(),
		historyCommand(),
		explainCommand(),
		switchoverCommand(),
		restartCommand(),
		configCommand(),
		rejoinCommand(),
		siteCommand(),
		checkCommand(),
		initCommand(),
		joinCommand(),
		httpCommand(),
		alertCommand(),
	}
}

// helpWords are the arguments that print the help.
var helpWords = []string{"help", "--help", "-help", "-h"}

// versionWords are the arguments that print the version.
var versionWords = []string{"version", "--version", "-version", "-V"}

// Knows reports whether the arguments name a command of this package rather than an action of the resource agent.
func Knows(args []string) bool {
	if len(args) == 0 || slices.Contains(metadata.MethodNames(), args[0]) { // so that no monitor builds the table of commands
		return false
	}
	_, known := find(args[0])
	return known || slices.Contains(helpWords, args[0]) || slices.Contains(versionWords, args[0]) ||
		slices.Contains(completionWords, args[0])
}

// Mistyped reports whether a user has given no argument, or one that is neither a command nor an action. Any caller of a
// resource agent sets an OCF variable.
func Mistyped(args, env []string) bool {
	if slices.ContainsFunc(env, func(kv string) bool { return strings.HasPrefix(kv, "OCF_") }) {
		return false
	}
	return len(args) == 0 || !Knows(args) && !slices.Contains(metadata.MethodNames(), args[0])
}

func find(name string) (subcommand, bool) {
	all := append(commands(), keepPoolsCommand(), httpSourceCommand(), repairCommand())
	n := slices.IndexFunc(all, func(c subcommand) bool { return c.name == name })
	if n < 0 {
		return subcommand{}, false
	}
	return all[n], true
}

// Run runs the command that p names and returns its exit code. It returns soon after ctx ends, and within seconds of p.Again
// in any case.
func Run(ctx context.Context, p Process) ExitCode {
	if !Knows(p.Args) {
		found := "no command"
		if len(p.Args) > 0 {
			found = fmt.Sprintf("unknown command %q", console.Clean(p.Args[0]))
		}
		fmt.Fprintf(p.Stderr, "pgsqlms: %s, expected one of %s; to do: pgsqlms --help\n", found, names(commands()))
		return ExitUsage
	}
	if slices.Contains(helpWords, p.Args[0]) {
		return help(p)
	}
	if slices.Contains(versionWords, p.Args[0]) {
		fmt.Fprintf(p.Stdout, "pgsqlms %s\n", p.Version)
		return ExitWell
	}
	if slices.Contains(completionWords, p.Args[0]) {
		return complete(ctx, p)
	}
	cmd, _ := find(p.Args[0])
	c, err := parse(cmd, p)
	switch {
	case err != nil:
		return c.usage(err)
	case c.run == nil: // the help was printed
		return ExitWell
	case c.patience < 0 || c.patience > maxPatience:
		return c.usage(usagef("--query-timeout: found %s, expected a time up to %s, as in 20s", c.patience, console.Duration(maxPatience)))
	}
	return c.runAction(command.WithPatience(ctx, c.patience), c.name, c.run)
}

// maxPatience limits --query-timeout.
const maxPatience = time.Hour

// runAction runs a command's action until it returns, or until a second interrupt.
func (c *call) runAction(ctx context.Context, name string, run action) ExitCode {
	type outcome struct {
		code ExitCode
		err  error
	}
	done := make(chan outcome, 1)
	go func() {
		defer func() { c.cleanUpAfterPanic(name, recover()) }()
		code, err := run(ctx, c)
		done <- outcome{code, err}
	}()
	var o outcome
	select {
	case o = <-done:
	case <-c.Again:
		c.abort(context.WithoutCancel(ctx), name)
		return ExitUnknown
	}
	switch {
	case isUsage(o.err):
		return c.usage(o.err)
	case o.err != nil:
		fmt.Fprintf(c.Stderr, "pgsqlms %s: %s\n", name, console.Clean(o.err.Error()))
	}
	return o.code
}

// errInterrupted is returned by an interrupted read-only command, which shows no partial result.
var errInterrupted = errors.New("interrupted")

// usageError is an error in the command line that is found after the flags are parsed.
type usageError struct{ error }

func usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// isUsage reports whether a different command line would avoid the error.
func isUsage(err error) bool {
	var usage usageError
	var choice survey.ChoiceError
	return errors.As(err, &usage) || errors.As(err, &choice)
}

func (c *call) usage(err error) ExitCode {
	if forNagios(c.Args) {
		return c.nagiosUnknown(err)
	}
	fmt.Fprintf(c.Stderr, "pgsqlms %s: %s; to do: pgsqlms %[1]s --help\n", c.name, console.Clean(err.Error()))
	return ExitUsage
}

// say prints a line before the execution begins. JSON output has no such lines.
func (c *call) say(line string) {
	if c.output == outputText {
		fmt.Fprintln(c.Stdout, console.Clean(line))
	}
}

func (c *call) warn(name, format string, args ...any) {
	fmt.Fprintf(c.Stderr, "pgsqlms %s: %s\n", name, console.Clean(fmt.Sprintf(format, args...)))
}
