package agent

import (
	"runtime/debug"
	"strings"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/ocf"
)

// The Go runtime ends a program that panics with exit code 2. That is OCF_ERR_ARGS, which bans the instance from the node, even a
// healthy one that was only monitored. So a panic is made an ordinary failure: by recoverPanic in the action's own goroutine, and by
// dieBySignal in all others and in the runtime itself.

// recoverPanic returns a panic of do as an error, and logs its stack.
func recoverPanic(log *ocf.Logger, do func() (ocf.ExitCode, error)) (code ocf.ExitCode, err error) {
	defer func() {
		if p := recover(); p != nil {
			log.Errorf("%v: %s", p, strings.ReplaceAll(string(debug.Stack()), "\n\t", " "))
			code, err = reason.Refuse(reason.Internal.With(p))
		}
	}()
	return do()
}

// dieBySignal makes the runtime end this process with SIGABRT after a panic. It first prints the stacks to standard error, which
// Pacemaker logs. Pacemaker counts a signal as a generic failure (1) without a reason (operation_finished in services_linux.c).
func dieBySignal() { debug.SetTraceback("crash") }
