package machine

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// awaitEndlessly starts a process that runs beside in a second goroutine, and waits for a signal without a deadline.
// An event follows every 100 ms, so the time runs ahead as soon as it may.
func awaitEndlessly(n *Node, beside func(*Process)) {
	var tick func()
	tick = func() { n.After(100*time.Millisecond, tick) }
	tick()
	n.Start("test", func(p *Process) int {
		go beside(p)
		_ = p.Await(p.Context(), &Signal{}, func() bool { return false })
		return 0
	})
}

func TestTimeRunsAheadOfTheBubbleUntilAProcessIsWoken(t *testing.T) {
	inWorld(t, func(w *World, n *Node) {
		var signal Signal
		var lag time.Duration
		var woken time.Time
		n.Start("test", func(p *Process) int {
			assert.NoError(t, p.Await(p.Context(), &signal, func() bool { return lag > 0 }))
			woken = time.Now()
			return 0
		})
		w.After(10*time.Second, func() {})
		w.After(time.Minute, func() { lag = time.Until(w.Now()); signal.Notify() })
		began := time.Now()
		w.Run(time.Hour)
		assert.Equal(t, 50*time.Second, lag)
		assert.WithinDuration(t, began.Add(time.Minute), woken, time.Millisecond)
		assert.Equal(t, time.Hour, time.Since(began))
	})
}

func TestTimersOfAProcessRunOnTimeBesideAWaitWithoutADeadline(t *testing.T) {
	inWorld(t, func(w *World, n *Node) {
		var ended time.Duration
		awaitEndlessly(n, func(p *Process) {
			ctx, cancel := context.WithTimeout(p.Context(), time.Minute)
			defer cancel()
			assert.ErrorIs(t, p.Await(ctx, &Signal{}, func() bool { return false }), context.DeadlineExceeded)
			time.Sleep(longestSleep)
			assert.NoError(t, p.Call(p.Context(), Syscall, "call", ""))
			ended = w.Elapsed()
		})
		w.Run(time.Hour)
		assert.InDelta(t, time.Minute+longestSleep, ended, float64(10*time.Millisecond))
	})
}

func TestAProcessThatHasSleptWhileTimeRanAheadPanics(t *testing.T) {
	for name, act := range map[string]func(*Process){
		"Instant": func(p *Process) { _ = p.Instant("call", "", func() {}) },
		"Sleep":   func(p *Process) { _ = p.Sleep(p.Context(), time.Second) },
	} {
		inWorld(t, func(w *World, n *Node) {
			panicked := false
			awaitEndlessly(n, func(p *Process) {
				time.Sleep(2 * longestSleep)
				panicked = assert.Panics(t, func() { act(p) }, name)
			})
			w.Run(time.Minute)
			assert.True(t, panicked, name)
		})
	}
}

func TestAProcessThatSleepsKeepsTheTimeFromRunningAhead(t *testing.T) {
	inWorld(t, func(w *World, n *Node) {
		var woken time.Duration
		n.Start("test", func(*Process) int {
			time.Sleep(time.Minute)
			woken = w.Elapsed()
			return 0
		})
		w.After(10*time.Second, func() {})
		w.Run(time.Hour)
		assert.InDelta(t, time.Minute, woken, float64(10*time.Millisecond))
	})
}

func TestAKilledProcessHasEndedBeforeTheNextEvent(t *testing.T) {
	inWorld(t, func(w *World, n *Node) {
		var ended atomic.Bool
		p := n.Start("test", func(p *Process) int {
			assert.Error(t, p.Await(p.Context(), &Signal{}, func() bool { return false }))
			ended.Store(true)
			return 0
		})
		w.After(2*longestSleep, func() {}) // from which the time runs ahead
		w.After(3*longestSleep, p.Kill)
		w.After(3*longestSleep, func() { assert.True(t, ended.Load()) })
		w.Run(time.Minute)
	})
}
