package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/text/console"
)

func NewCall(p Process) *Call {
	return &Call{Process: p, Output: OutputText, Now: time.Now, UID: os.Geteuid}
}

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

	ShowStatus nodereport.StatusWriter // for a repair of this node

	// Again is closed on the second termination signal, and may be nil. The first signal cancels the context of Run.
	Again <-chan struct{}
}

func (p Process) Style() console.Style { return console.NewStyle(p.Terminal, p.Columns, p.Environ) }

// ExitCode is a command's exit status.
type ExitCode int

// The exit codes of all commands.
const (
	ExitWell    ExitCode = 0 // done, or all is well
	ExitWrong   ExitCode = 1 // something is wrong in the cluster, and the output says what
	ExitUsage   ExitCode = 2 // the command line is not understood; nothing was done
	ExitUnknown ExitCode = 3 // the state is unknown, or the command failed; the output or standard error says why
)

// Command describes one command.
type Command struct {
	Name    string
	Purpose string // one line, for the list and for the command's own help
	// what it changes, and the downtime, in whole sentences; empty if it changes nothing
	Effect  string
	Args    string                      // what may follow the flags, for the usage line
	Example string                      // shell lines, each with a comment
	Formats []Output                    // accepted by --output; nil for defaultFormats, empty if there is no such flag
	Setup   func(*pflag.FlagSet) Action // declares the command's own flags, and returns its action

	// Nested are the commands that follow this one's name, as in "config set". A command that has some has no setup.
	Nested []Command
}

// Action runs a command.
type Action func(context.Context, *Call) (ExitCode, error)

// Call is one invocation of a command.
type Call struct {
	Process
	Name       string // of the command, as in "status" or "config set"
	Flags      *pflag.FlagSet
	Operands   []string      // the arguments that are not flags
	Resource   string        // --resource
	Patience   time.Duration // --query-timeout
	Output     Output        // --output
	Now        func() time.Time
	UID        func() int
	Constraint atomic.Pointer[ActiveConstraint]
	Run        Action
	Remedies   Remedies
	OneLine    bool // print each JSON document on one line
}

// RunAction runs a command's action until it returns, or until a second interrupt.
func (c *Call) RunAction(ctx context.Context, name string, run Action) ExitCode {
	type outcome struct {
		code ExitCode
		err  error
	}
	done := make(chan outcome, 1)
	go func() {
		defer func() { c.CleanUpAfterPanic(name, recover()) }()
		code, err := run(ctx, c)
		done <- outcome{code, err}
	}()
	var o outcome
	select {
	case o = <-done:
	case <-c.Again:
		c.Abort(context.WithoutCancel(ctx), name)
		return ExitUnknown
	}
	switch {
	case IsUsage(o.err):
		return c.Usage(o.err)
	case o.err != nil:
		c.Warn(name, "%v", o.err)
	}
	return o.code
}

// ErrInterrupted is returned by an interrupted read-only command, which shows no partial result.
var ErrInterrupted = errors.New("interrupted")

// usageError is an error in the command line that is found after the flags are parsed.
type usageError struct{ error }

func Usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// IsUsage reports whether a different command line would avoid the error.
func IsUsage(err error) bool {
	var usage usageError
	var choice survey.ChoiceError
	return errors.As(err, &usage) || errors.As(err, &choice)
}

func (c *Call) Usage(err error) ExitCode {
	if forNagios(c.Args) {
		return c.NagiosUnknown(err)
	}
	fmt.Fprintf(c.Stderr, "pgsqlms %s: %s; to do: pgsqlms %[1]s --help\n", c.Name, console.Clean(err.Error()))
	return ExitUsage
}

// Say prints a line before the execution begins. JSON output has no such lines.
func (c *Call) Say(line string) {
	if c.Output == OutputText {
		fmt.Fprintln(c.Stdout, c.Remedies.InText(console.Clean(line)))
	}
}

func (c *Call) Warn(name, format string, args ...any) {
	fmt.Fprintf(c.Stderr, "pgsqlms %s: %s\n", name, c.Remedies.InText(console.Clean(fmt.Sprintf(format, args...))))
}
