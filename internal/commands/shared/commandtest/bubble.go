package commandtest

import (
	"os"
	"os/signal"
	"syscall"
	"testing"
	"testing/synctest"
)

// InBubble runs the test of a procedure with package synctest's clock. That stands still while a fake tool runs, so a
// bound expires at the same step on any machine.
func InBubble(t *testing.T, test func(*testing.T)) {
	// A procedure catches signals. The first use of package signal starts goroutines, which must be outside the bubble.
	first := make(chan os.Signal, 1)
	signal.Notify(first, syscall.SIGUSR1)
	signal.Stop(first)
	synctest.Test(t, test)
}
