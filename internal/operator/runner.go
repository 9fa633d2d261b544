package operator

import (
	"context"
	"errors"
	"fmt"
	"time"

	"os"
	"os/signal"
	"syscall"

	"pgsqlms/internal/console"
)

// pollInterval is the pause between two queries of Pacemaker. crm_mon costs about 50 ms of CPU time.
const pollInterval = 500 * time.Millisecond

// eagerInterval is the shortest pause of an eager runner.
const eagerInterval = 100 * time.Millisecond

// runner prints the steps of a procedure and does its waiting.
type runner struct {
	c     *call
	began time.Time     // when the execution began
	every time.Duration // the pause between two checks of a wait
	eager time.Time     // when its eager waiting began; zero if it is not eager
}

func newRunner(c *call) runner { return runner{c: c, every: pollInterval} }

// eagerly returns the runner for a wait that begins now, and usually ends within a second or two. Its pauses are a tenth of
// the time waited so far, between eagerInterval and the usual pause.
func (r *runner) eagerly() *runner {
	return &runner{c: r.c, began: r.began, every: r.every, eager: time.Now()}
}

// begin starts the clock, and ignores SIGPIPE and SIGTSTP until stop is called.
func (r *runner) begin() (stop func()) {
	stop = ignorePipeAndSuspend()
	r.began = r.c.now()
	return stop
}

// seconds returns the time since begin.
func (r *runner) seconds() float64 { return r.c.now().Sub(r.began).Seconds() }

// say prints a step with the time since begin. JSON output has no steps.
func (r *runner) say(format string, args ...any) {
	if r.c.output == outputText {
		fmt.Fprintf(r.c.Stdout, "%7.1f s  %s\n", r.seconds(), console.Clean(fmt.Sprintf(format, args...)))
	}
}

// condition is what a procedure waits for. It returns what is still missing, or an error that more waiting cannot resolve.
// Both are nil when the condition holds.
type condition func(ctx context.Context) (missing, fatal error)

// errNotYet is what is missing if a condition has nothing more to say.
var errNotYet = errors.New("not yet")

// await checks a condition until it holds or fails, for bound at most. If the time is over or ctx ends, it returns what
// was missing at the last check.
func (r *runner) await(ctx context.Context, bound time.Duration, check condition) (missing, fatal error) {
	ctx, cancel := context.WithTimeout(ctx, bound)
	defer cancel()
	return r.poll(ctx, check)
}

// poll is await for a context that has its own bound.
func (r *runner) poll(ctx context.Context, check condition) (missing, fatal error) {
	for {
		if missing, fatal = check(ctx); missing == nil || fatal != nil {
			return nil, fatal
		}
		if r.pause(ctx); ctx.Err() != nil {
			return missing, nil
		}
	}
}

// pause waits between two checks, or until ctx ends.
func (r *runner) pause(ctx context.Context) {
	pause := r.every
	if !r.eager.IsZero() {
		pause = min(pause, max(eagerInterval, time.Since(r.eager)/10))
	}
	select {
	case <-ctx.Done():
	case <-time.After(pause):
	}
}

// ignorePipeAndSuspend ignores SIGPIPE and SIGTSTP until stop is called. Otherwise a closed pipe would end the process, or
// Ctrl-Z suspend it, before its constraint is removed.
func ignorePipeAndSuspend() (stop func()) {
	ignored := make(chan os.Signal, 1)
	signal.Notify(ignored, syscall.SIGPIPE, syscall.SIGTSTP)
	return func() { signal.Stop(ignored) }
}
