package operator

import (
	"context"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/command"
	"pgsqlms/internal/console"
	"pgsqlms/internal/crm"
)

const (
	constraintWait = 20 * time.Second // to create a constraint, or to clear a failure
	removalWait    = 10 * time.Second // for one attempt to remove a constraint, or its note
	clearWait      = 30 * time.Second // to remove a constraint, retries included
	retryWait      = time.Second      // between two attempts to remove it
)

// How many answers of Pacemaker a step waits for, one after the other. Each may take as long as --query-timeout says.
const (
	noteAnswers     = 2 // for the attribute and the CIB
	creationAnswers = 1
	removalAnswers  = 2 // the deletion, and the look at the CIB
)

// slowness returns how long so many answers may take by --query-timeout; zero without that flag.
func slowness(ctx context.Context, answers int) time.Duration {
	return time.Duration(answers) * command.Patience(ctx)
}

// removalBound returns the time for one attempt to remove a constraint.
func removalBound(ctx context.Context) time.Duration {
	return max(removalWait, slowness(ctx, removalAnswers))
}

// activeConstraint is a constraint that a command has created, or may have, and has not removed yet.
type activeConstraint struct {
	constraint string
	remove     func(context.Context) error
	byHand     string // the command that removes it manually
	rest       string // what else is left behind if the command exits at once; may be empty
}

// createConstraint creates the command's constraint. Ctrl-C does not end that: it would be unknown whether the constraint exists.
func (c *call) createConstraint(ctx context.Context, constraint *activeConstraint, create func(context.Context) error) error {
	c.constraint.Store(constraint)
	ctx, cancel := command.WithTimeout(context.WithoutCancel(ctx), constraintWait)
	defer cancel()
	return create(ctx)
}

// removeConstraint removes the command's constraint, with retries, and reports whether it is gone. It returns the last error
// even if a retry succeeded.
func (c *call) removeConstraint(ctx context.Context) (trouble string, gone bool) {
	ctx, cancel := context.WithTimeout(ctx, clearWait+slowness(ctx, removalAnswers))
	defer cancel()
	for {
		err := c.constraint.Load().remove(ctx)
		if err == nil {
			c.constraint.Store(nil)
			return trouble, true
		}
		trouble = console.FirstLine(err)
		select {
		case <-ctx.Done():
			return trouble, false
		case <-time.After(retryWait):
		}
	}
}

// removeOnce makes one attempt to remove a constraint, and verifies in the CIB that it is gone.
func removeOnce(ctx context.Context, readCIB func(context.Context) (crm.CIB, error), remove func(context.Context) error, ours func(crm.Location) bool) error {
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

// abort ends a command after a second interrupt, when it may be blocked anywhere. It makes one attempt to remove the
// constraint, and names it if that fails.
func (c *call) abort(ctx context.Context, name string) {
	h := c.constraint.Load()
	if h == nil {
		c.warn(name, "interrupted again, and ended at once")
		return
	}
	c.warn(name, "interrupted again: removes constraint %s, within %s, and ends; a third time ends it at once, and leaves the constraint behind",
		h.constraint, console.Duration(removalBound(ctx)))
	c.removeOrReport(ctx, name, h)
}

// cleanUpAfterPanic removes the constraint and panics again with the recovered value; it does nothing for nil. Every
// goroutine of a command defers it, so that a bug leaves no constraint behind and is still seen.
func (c *call) cleanUpAfterPanic(name string, recovered any) {
	if recovered == nil {
		return
	}
	if h := c.constraint.Load(); h != nil {
		ctx := command.WithPatience(context.Background(), c.patience)
		c.warn(name, "a bug in pgsqlms: removes constraint %s, within %s, and ends", h.constraint, console.Duration(removalBound(ctx)))
		c.removeOrReport(ctx, name, h)
	}
	c.warn(name, "a bug in pgsqlms; to do: report it as pgsqlms --help says, with the lines below")
	panic(recovered)
}

// removeOrReport makes one attempt to remove a constraint, and prints the result.
func (c *call) removeOrReport(ctx context.Context, name string, h *activeConstraint) {
	say := func(format string, args ...any) { c.warn(name, format, args...) }
	if err := h.remove(ctx); err != nil {
		say("constraint %s is left behind: %s; to do: %s", h.constraint, console.FirstLine(err), h.byHand)
	} else {
		say("constraint %s is removed", h.constraint)
	}
	if h.rest != "" {
		say("%s", h.rest)
	}
}
