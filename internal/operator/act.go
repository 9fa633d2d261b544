package operator

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"pgsqlms/internal/console"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/diagnosis"
)

const (
	constraintWait = 20 * time.Second // to create a constraint, or to clear a failure
	clearWait      = 30 * time.Second // to remove a constraint, retries included
	retryWait      = time.Second      // between two attempts to remove it
)

// consent holds the flags --yes and --dry-run.
type consent struct {
	yes    bool // do not ask for confirmation
	dryRun bool // show the plan only
}

func (a *consent) flags(f *flag.FlagSet, dryRun string) {
	f.BoolVar(&a.yes, "yes", false, "do it without asking")
	f.BoolVar(&a.dryRun, "dry-run", false, dryRun)
}

// validate returns a usage error if the command would have to ask for confirmation and cannot.
func (a consent) validate(c *call) error {
	if !a.yes && !a.dryRun && (!c.Asks || c.output == outputJSON) {
		return usagef("cannot ask without a terminal, or with --output json: nothing was done; expected --yes or --dry-run")
	}
	return nil
}

// ignorePipeAndSuspend ignores SIGPIPE and SIGTSTP until stop is called. Otherwise a closed pipe would end the process, or
// Ctrl-Z suspend it, before its constraint is removed.
func ignorePipeAndSuspend() (stop func()) {
	ignored := make(chan os.Signal, 1)
	signal.Notify(ignored, syscall.SIGPIPE, syscall.SIGTSTP)
	return func() { signal.Stop(ignored) }
}

// say prints a line before the execution begins. JSON output has no such lines.
func (c *call) say(line string) {
	if c.output == outputText {
		fmt.Fprintln(c.Stdout, console.Clean(line))
	}
}

// activeConstraint is a constraint that a command has created, or may have, and has not removed yet.
type activeConstraint struct {
	constraint string
	remove     func(context.Context) error
	byHand     string // the command that removes it manually
	rest       string // what else is left behind if the command exits at once; may be empty
}

// removeConstraint removes the command's constraint, with retries, and reports whether it is gone. It returns the last error
// even if a retry succeeded.
func (c *call) removeConstraint(ctx context.Context) (trouble string, gone bool) {
	ctx, cancel := context.WithTimeout(ctx, clearWait)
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
func removeOnce(ctx context.Context, cluster *crm.Cluster, remove func(context.Context) error, ours func(crm.Location) bool) error {
	ctx, cancel := context.WithTimeout(ctx, constraintWait/2)
	defer cancel()
	if err := remove(ctx); err != nil {
		return err
	}
	cib, err := cluster.CIB(ctx)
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
		h.constraint, console.Duration(constraintWait/2))
	c.removeOrReport(ctx, name, h)
}

// cleanUpAfterPanic removes the constraint and panics again with the recovered value; it does nothing for nil. Every
// goroutine of a command defers it, so that a bug leaves no constraint behind and is still seen.
func (c *call) cleanUpAfterPanic(name string, recovered any) {
	if recovered == nil {
		return
	}
	if h := c.constraint.Load(); h != nil {
		c.warn(name, "an error in this program: removes constraint %s, within %s, and ends", h.constraint, console.Duration(constraintWait/2))
		c.removeOrReport(context.Background(), name, h)
	}
	c.warn(name, "an error in this program; to do: report it as pgsqlms --help says, with the lines below")
	panic(recovered)
}

func (c *call) warn(name, format string, args ...any) {
	fmt.Fprintf(c.Stderr, "pgsqlms %s: %s\n", name, console.Clean(fmt.Sprintf(format, args...)))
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

// writeNothingDone writes the closing line for an outcome with which nothing was changed. It returns false for other
// outcomes.
func writeNothingDone(e *console.Ending, o outcome, checks diagnosis.Findings) bool {
	switch o {
	case outcomeRefused:
		e.Line("refused, nothing was done: %s", console.Plural(checks.Count(diagnosis.LevelError), "error"))
	case outcomeDryRun:
		e.Line("nothing was done")
	case outcomeDeclined:
		e.Line("not confirmed, nothing was done")
	default:
		return false
	}
	return true
}
