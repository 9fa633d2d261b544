package machine

import (
	"context"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

func inWorld(t *testing.T, test func(w *World, n *Node)) {
	t.Helper()
	synctest.Test(t, func(*testing.T) {
		w := New(1, 2)
		defer w.Close()
		for _, n := range w.Nodes {
			n.Boot()
		}
		test(w, w.Nodes[0])
	})
}

func TestConcurrentCallsReplay(t *testing.T) {
	play := func() (order []int) {
		inWorld(t, func(w *World, n *Node) {
			n.Start("test", func(p *Process) int {
				var calls sync.WaitGroup
				for i := range 100 {
					calls.Go(func() {
						assert.NoError(t, p.Call(p.Context(), Syscall, "call", strconv.Itoa(i)))
						order = append(order, i)
					})
				}
				calls.Wait()
				return 0
			})
			w.Run(time.Second)
		})
		return order
	}
	first := play()
	assert.Len(t, first, 100)
	assert.Equal(t, first, play())
}

func TestTimersWaitForAThawAndAreLostWithThePower(t *testing.T) {
	inWorld(t, func(w *World, n *Node) {
		var ran []time.Duration
		note := func() { ran = append(ran, w.Elapsed()) }
		n.After(time.Second, note)
		n.After(5*time.Second, note)
		n.Freeze()
		w.After(2*time.Second, n.Thaw)
		w.After(3*time.Second, n.PowerOff)
		w.After(4*time.Second, n.Boot)
		w.Run(time.Minute)
		assert.Equal(t, []time.Duration{2 * time.Second}, ran)
	})
}

func TestACallOnAHungDiskEndsWithItsContext(t *testing.T) {
	inWorld(t, func(w *World, n *Node) {
		var err error
		n.DataDisk.SetHung(true)
		n.Start("test", func(p *Process) int {
			ctx, cancel := context.WithTimeout(p.Context(), time.Second)
			defer cancel()
			err = p.Call(ctx, DataIO, "read", "")
			return 0
		})
		w.Run(time.Minute)
		assert.ErrorIs(t, err, context.DeadlineExceeded)
	})
}

func TestAKillAtACallLeavesItWithoutEffect(t *testing.T) {
	inWorld(t, func(w *World, n *Node) {
		w.OnCall = func(c Call) time.Duration {
			c.Process.Kill()
			return 0
		}
		var exit Exit
		errs := make(chan error, 1)
		n.Start("test", func(p *Process) int {
			errs <- p.Call(p.Context(), Exec, "call", "")
			return 0
		}).OnExit(func(e Exit) { exit = e })
		w.Run(time.Second)
		assert.ErrorIs(t, <-errs, ErrKilled)
		assert.True(t, exit.Killed)
	})
}

func TestAMessageWakesAWaiterUnlessTheLinkIsCut(t *testing.T) {
	inWorld(t, func(w *World, n *Node) {
		var signal Signal
		arrived := false
		send := func() { w.Data.Send(w.Nodes[1], n, func() { arrived = true; signal.Notify() }) }
		p := n.Start("test", func(p *Process) int {
			assert.NoError(t, p.Await(p.Context(), &signal, func() bool { return arrived }))
			return 0
		})
		for _, cut := range []bool{true, false} {
			w.Data.SetCut(w.Nodes[:1], w.Nodes[1:], cut)
			w.After(time.Second, send)
			w.Run(time.Minute)
			assert.Equal(t, cut, p.Alive())
		}
	})
}
