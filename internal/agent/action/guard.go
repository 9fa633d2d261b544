package action

import (
	"context"
	"errors"
	"runtime/debug"
	"strings"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/sys/runner"
)

// The Go runtime ends a program that panics with exit code 2. That is OCF_ERR_ARGS, which bans the instance from the
// node, even a healthy one that was only monitored. So a panic is made an ordinary failure: by RecoverPanic in the
// action's own goroutine, and by DieBySignal in all others and in the runtime itself.

// RecoverPanic returns a panic of do as an error, and logs its stack.
func RecoverPanic(log *ocf.Logger, do func() (ocf.ExitCode, error)) (code ocf.ExitCode, err error) {
	defer func() {
		if p := recover(); p != nil {
			log.Errorf("%v: %s", p, strings.ReplaceAll(string(debug.Stack()), "\n\t", " "))
			code, err = reason.Refuse(reason.Internal.With(p))
		}
	}()
	return do()
}

// DieBySignal makes the runtime end this process with SIGABRT after a panic. It first prints the stacks to standard
// error, which Pacemaker logs. Pacemaker counts a signal as a generic failure (1) without a reason (operation_finished
// in services_linux.c).
func DieBySignal() { debug.SetTraceback("crash") }

// WithinTimeout abandons an action that has not returned after its deadline, such as one that is blocked in a system
// call on hung storage. Pacemaker would kill it a moment later without an exit reason, and fence the node if it is a
// stop.
func WithinTimeout(req ocf.Request, do func() (ocf.ExitCode, error)) (ocf.ExitCode, error) {
	ctx, cancel := context.WithDeadline(context.Background(), req.Overdue())
	defer cancel()
	code, err := runner.Within(ctx, 0, do)
	if errors.Is(err, runner.ErrGivenUp) {
		return reason.Refuse(reason.ActionTimedOut.With(req.Action, req.Timeout))
	}
	return code, err
}
