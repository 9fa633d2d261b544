package procedure

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
)

// PollInterval is the pause between two queries of Pacemaker. crm_mon costs about 50 ms of CPU time.
const PollInterval = 500 * time.Millisecond

// eagerInterval is the shortest pause of an eager runner.
const eagerInterval = 100 * time.Millisecond

// Runner prints the steps of a procedure and does its waiting.
type Runner struct {
	Call  *cli.Call
	Began time.Time     // when the execution began
	Every time.Duration // the pause between two checks of a wait
	eager time.Time     // when its eager waiting began; zero if it is not eager

	passingUntil time.Time // see AwaitPassing; zero until it waits
}

func NewRunner(c *cli.Call) Runner { return Runner{Call: c, Every: PollInterval} }

// Eagerly returns the runner for a wait that begins now, and usually ends within a second or two. Its pauses are a
// tenth of the time waited so far, between eagerInterval and the usual pause.
func (r *Runner) Eagerly() *Runner {
	return &Runner{Call: r.Call, Began: r.Began, Every: r.Every, eager: time.Now()}
}

// Begin starts the clock, and ignores SIGPIPE and SIGTSTP until stop is called.
func (r *Runner) Begin() (stop func()) {
	stop = IgnorePipeAndSuspend()
	r.Began = r.Call.Now()
	return stop
}

// Perform carries out the steps of a plan between Begin and End.
func (r *Runner) Perform(ctx context.Context, v View, steps func(context.Context) Outcome) (cli.ExitCode, error) {
	stop := r.Begin()
	defer stop()
	o := steps(ctx)
	v.summary().Seconds = r.Seconds()
	return End(r.Call, v, o)
}

// Seconds returns the time since begin.
func (r *Runner) Seconds() float64 { return r.Call.Now().Sub(r.Began).Seconds() }

// Say prints a step with the time since begin. JSON output has no steps.
func (r *Runner) Say(format string, args ...any) {
	if r.Call.Output == cli.OutputText {
		step := r.Call.Remedies.InText(console.Clean(fmt.Sprintf(format, args...)))
		fmt.Fprintf(r.Call.Stdout, "%7.1f s  %s\n", r.Seconds(), step)
	}
}

// Condition is what a procedure waits for. It returns what is still missing, or an error that more waiting cannot
// resolve. Both are nil when the condition holds.
type Condition func(ctx context.Context) (missing, fatal error)

// ErrNotYet is what is missing if a condition has nothing more to say.
var ErrNotYet = errors.New("not yet")

// Await checks a condition until it holds or fails, for bound at most. If the time is over or ctx ends, it returns what
// was missing at the last check.
func (r *Runner) Await(ctx context.Context, bound time.Duration, check Condition) (missing, fatal error) {
	ctx, cancel := context.WithTimeout(ctx, bound)
	defer cancel()
	return r.Poll(ctx, check)
}

// Poll is await for a context that has its own bound.
func (r *Runner) Poll(ctx context.Context, check Condition) (missing, fatal error) {
	for {
		if missing, fatal = check(ctx); missing == nil || fatal != nil {
			return nil, fatal
		}
		if r.Pause(ctx); ctx.Err() != nil {
			return missing, nil
		}
	}
}

// Pause waits between two checks, or until ctx ends.
func (r *Runner) Pause(ctx context.Context) {
	pause := r.Every
	if !r.eager.IsZero() {
		pause = min(pause, max(eagerInterval, time.Since(r.eager)/10))
	}
	_ = runner.Pause(ctx, pause)
}

// IgnorePipeAndSuspend ignores SIGPIPE and SIGTSTP until stop is called. Otherwise a closed pipe would end the process,
// or Ctrl-Z suspend it, before its constraint is removed.
func IgnorePipeAndSuspend() (stop func()) {
	ignored := make(chan os.Signal, 1)
	signal.Notify(ignored, syscall.SIGPIPE, syscall.SIGTSTP)
	return func() { signal.Stop(ignored) }
}
