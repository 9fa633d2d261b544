package ocf

import (
	"errors"
	"fmt"
	"strings"

	"pgsqlms/internal/text/shell"
)

// Reason is one kind of refusal: its message, its exit code, and what an administrator should do about it. The agent
// keeps its reasons in one table, from which the reference page is generated.
type Reason struct {
	Name string   // short and stable, for the reference page
	Code ExitCode // the action's exit code
	Text string   // format of the exit reason: who, what was found, what was expected
	Help string   // the remedy, as the second half of a sentence
}

// AfterCause begins the text of a reason that says only what failed. The cause is put in its place, first, because
// Pacemaker keeps only the first 128 characters of an exit reason.
const AfterCause = "%w" + resultMark

const resultMark = "; result: "

// Error is a refusal with its exit code.
type Error struct {
	Name string // the Reason's name
	Code ExitCode
	Text string
	Help string
	Err  error // the cause, may be nil

	causeFirst bool
}

// HelpMark separates the finding from the remedy in an exit reason.
const HelpMark = "; to do: "

// Explain returns the exit reason for an error: its text, followed by the remedy.
func Explain(err error) string {
	var refused *Error
	if errors.As(err, &refused) && refused.Help != "" {
		return err.Error() + HelpMark + refused.Help
	}
	return err.Error()
}

// Explain is the function Explain, with this request's resource and node filled in.
func (r Request) Explain(err error) string {
	text := err.Error()
	return text + Fill(Explain(err)[len(text):], r.Instance, r.Node())
}

// Fill replaces the placeholders of a Reason's remedy: RESOURCE, and NODE for the node that has refused. One whose
// value is empty stays.
func Fill(help, resource, node string) string {
	return strings.NewReplacer(append(filling("RESOURCE", resource), filling("NODE", node)...)...).Replace(help)
}

// filling returns the arguments of a strings.Replacer for one placeholder; none if the value is empty.
func filling(placeholder, value string) []string {
	if value == "" {
		return nil
	}
	return []string{" " + placeholder, " " + shell.Word(value)}
}

// Naming fills in a placeholder of the remedy that Request.Explain has no value for, and returns e.
func (e *Error) Naming(placeholder, value string) *Error {
	e.Help = strings.NewReplacer(filling(placeholder, value)...).Replace(e.Help)
	return e
}

// With returns the error for this reason, with args filled into its text.
func (r Reason) With(args ...any) *Error {
	text, causeFirst := strings.CutPrefix(r.Text, AfterCause)
	return &Error{Name: r.Name, Code: r.Code, Text: fmt.Sprintf(text, args...), Help: r.Help, causeFirst: causeFirst}
}

// Because is like With for a refusal that has a cause. The cause's text is appended, or comes first: see AfterCause.
func (r Reason) Because(cause error, args ...any) *Error {
	e := r.With(args...)
	e.Err = cause
	return e
}

func (e *Error) Error() string {
	switch {
	case e.Err == nil:
		return e.Text
	case e.causeFirst:
		return e.Err.Error() + resultMark + e.Text
	}
	return e.Text + ": " + e.Err.Error()
}

func (e *Error) Unwrap() error { return e.Err }

// CodeOf returns the exit code that err carries, ErrGeneric if it carries none, and Success if err is nil.
func CodeOf(err error) ExitCode {
	if err == nil {
		return Success
	}
	if refused, ok := errors.AsType[*Error](err); ok {
		return refused.Code
	}
	return ErrGeneric
}
