package cli

import (
	"context"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
)

const (
	ConstraintWait = 20 * time.Second // to create a constraint, or to clear a failure
	RemovalWait    = 10 * time.Second // for one attempt to remove a constraint, or its note
	ClearWait      = 30 * time.Second // to remove a constraint, retries included
	retryWait      = time.Second      // between two attempts to remove it
)

// How many answers of Pacemaker a step waits for, one after the other. Each may take as long as --query-timeout says.
const (
	NoteAnswers     = 2 // for the attribute and the CIB
	CreationAnswers = 1
	RemovalAnswers  = 2 // the deletion, and the look at the CIB
)

// Slowness returns how long so many answers may take by --query-timeout; zero without that flag.
func Slowness(ctx context.Context, answers int) time.Duration {
	return time.Duration(answers) * runner.MaxTimeout(ctx)
}

// removalBound returns the time for one attempt to remove a constraint.
func removalBound(ctx context.Context) time.Duration {
	return max(RemovalWait, Slowness(ctx, RemovalAnswers))
}

// ActiveConstraint is a constraint that a command has created, or may have, and has not removed yet.
type ActiveConstraint struct {
	Constraint string
	Remove     func(context.Context) error
	ByHand     string // the command that removes it manually
	Rest       string // what else is left behind if the command exits at once; may be empty
}

// CreateConstraint creates the command's constraint. Ctrl-C does not end that: it would be unknown whether the
// constraint exists.
func (c *Call) CreateConstraint(
	ctx context.Context, constraint *ActiveConstraint, create func(context.Context) error,
) error {
	c.Constraint.Store(constraint)
	ctx, cancel := runner.WithTimeout(context.WithoutCancel(ctx), ConstraintWait)
	defer cancel()
	return create(ctx)
}

// RemoveConstraint removes the command's constraint, with retries, and reports whether it is gone. It returns the last
// error even if a retry succeeded.
func (c *Call) RemoveConstraint(ctx context.Context) (trouble string, gone bool) {
	ctx, cancel := context.WithTimeout(ctx, ClearWait+Slowness(ctx, RemovalAnswers))
	defer cancel()
	for {
		err := c.Constraint.Load().Remove(ctx)
		if err == nil {
			c.Constraint.Store(nil)
			return trouble, true
		}
		trouble = console.FirstLine(err)
		if runner.Pause(ctx, retryWait) != nil {
			return trouble, false
		}
	}
}

// RemoveOnce makes one attempt to remove a constraint, and verifies in the CIB that it is gone.
func RemoveOnce(
	ctx context.Context, readCIB func(context.Context) (crm.CIB, error), remove func(context.Context) error,
	ours func(crm.Location) bool,
) error {
	ctx, cancel := context.WithTimeout(ctx, removalBound(ctx))
	defer cancel()
	if err := remove(ctx); err != nil {
		return err
	}
	cib, err := readCIB(ctx)
	if err != nil {
		return err
	}
	if n := slices.IndexFunc(cib.Locations, ours); n >= 0 {
		return fmt.Errorf("%s is still there", cib.Locations[n].ID)
	}
	return nil
}

// Abort ends a command after a second interrupt, when it may be blocked anywhere. It makes one attempt to remove the
// constraint, and names it if that fails.
func (c *Call) Abort(ctx context.Context, name string) {
	h := c.Constraint.Load()
	if h == nil {
		c.Warn(name, "interrupted again, and ended at once")
		return
	}
	c.Warn(name, "interrupted again: removes constraint %s, within %s, and ends; a third time ends it at once, and "+
		"leaves the constraint behind",
		h.Constraint, console.Duration(removalBound(ctx)))
	c.removeOrReport(ctx, name, h)
}

// CleanUpAfterPanic removes the constraint and panics again with the recovered value; it does nothing for nil. Every
// goroutine of a command defers it, so that a bug leaves no constraint behind and is still seen.
func (c *Call) CleanUpAfterPanic(name string, recovered any) {
	if recovered == nil {
		return
	}
	if h := c.Constraint.Load(); h != nil {
		ctx := runner.WithMaxTimeout(context.Background(), c.Patience)
		c.Warn(name, "a bug in pgsqlms: removes constraint %s, within %s, and ends", h.Constraint,
			console.Duration(removalBound(ctx)))
		c.removeOrReport(ctx, name, h)
	}
	c.Warn(name, "a bug in pgsqlms; to do: report it as pgsqlms --help says, with the lines below")
	panic(recovered)
}

// removeOrReport makes one attempt to remove a constraint, and prints the result.
func (c *Call) removeOrReport(ctx context.Context, name string, h *ActiveConstraint) {
	say := func(format string, args ...any) { c.Warn(name, format, args...) }
	if err := h.Remove(ctx); err != nil {
		say("constraint %s is left behind: %s; to do: %s", h.Constraint, console.FirstLine(err), h.ByHand)
	} else {
		say("constraint %s is removed", h.Constraint)
	}
	if h.Rest != "" {
		say("%s", h.Rest)
	}
}
