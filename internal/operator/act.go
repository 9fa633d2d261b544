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
	constraintWait = 20 * time.Second // for a constraint to be made, or a failure to be forgotten
	clearWait      = 30 * time.Second // for a constraint to be removed, tried again and again
	againWait      = time.Second      // between two attempts to remove it
)

// consent is what the command line says of the question whether to do it.
type consent struct {
	yes    bool // it is not asked
	dryRun bool // nothing is done
}

func (a *consent) flags(f *flag.FlagSet, dryRun string) {
	f.BoolVar(&a.yes, "yes", false, "do it without asking")
	f.BoolVar(&a.dryRun, "dry-run", false, dryRun)
}

// possible refuses a command line that would have to ask and cannot.
func (a consent) possible(c *call) error {
	if !a.yes && !a.dryRun && (!c.Asks || c.output == outputJSON) {
		return usagef("cannot ask without a terminal, or with --output json: nothing was done; expected --yes or --dry-run")
	}
	return nil
}

// outliveReaders keeps a reader that goes away, as of a pipe, from ending this process
// half-way, before the constraint is removed, and Ctrl-Z from stopping it there. The function
// that it returns ends that.
func outliveReaders() (stop func()) {
	unheeded := make(chan os.Signal, 1)
	signal.Notify(unheeded, syscall.SIGPIPE, syscall.SIGTSTP)
	return func() { signal.Stop(unheeded) }
}

// say is for what a person should know before anything is done.
func (c *call) say(line string) {
	if c.output == outputText {
		fmt.Fprintln(c.Stdout, console.Clean(line))
	}
}

// activeConstraint is a constraint that a command has made, or may have, until it has removed it.
type activeConstraint struct {
	constraint string
	remove     func(context.Context) error
	byHand     string // what to do where that fails
	rest       string // what else is left where the command ends at once; empty for nothing
}

// removeConstraint removes the constraint that the command has made, and looks whether it is gone. It returns the last
// error, even if a retry succeeded.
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
		case <-time.After(againWait):
		}
	}
}

// removeOnce tries to remove a constraint, and looks whether one that is ours is still there.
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

// endAtOnce ends a command that has been told twice to end, and may stand still anywhere: its
// constraint is removed, if that can be done at once, or named.
func (c *call) endAtOnce(ctx context.Context, name string) {
	h := c.constraint.Load()
	if h == nil {
		c.warn(name, "interrupted again, and ended at once")
		return
	}
	c.warn(name, "interrupted again: removes constraint %s, within %s, and ends; a third time ends it at once, and leaves the constraint behind",
		h.constraint, console.Duration(constraintWait/2))
	c.removeOrName(ctx, name, h)
}

// removeInPanic is for what a deferred function has recovered, nil for nothing, wherever the
// command works: a mistake in this program is to leave no constraint behind, and to be seen
// all the same.
func (c *call) removeInPanic(name string, mistake any) {
	if mistake == nil {
		return
	}
	if h := c.constraint.Load(); h != nil {
		c.warn(name, "an error in this program: removes constraint %s, within %s, and ends", h.constraint, console.Duration(constraintWait/2))
		c.removeOrName(context.Background(), name, h)
	}
	c.warn(name, "an error in this program; to do: report it as pgsqlms --help says, with the lines below")
	panic(mistake)
}

func (c *call) warn(name, format string, args ...any) {
	fmt.Fprintf(c.Stderr, "pgsqlms %s: %s\n", name, console.Clean(fmt.Sprintf(format, args...)))
}

// removeOrName removes a constraint at once, or names it.
func (c *call) removeOrName(ctx context.Context, name string, h *activeConstraint) {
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

// nothingDone is for the outcomes before anything was done; false for the others.
func nothingDone(e *console.Ending, o outcome, checks diagnosis.Findings) bool {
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
