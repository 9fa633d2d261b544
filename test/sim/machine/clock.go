package machine

import (
	"sync/atomic"
	"time"
)

// clock is the simulated time. That is the bubble's while a process has work to do, because the agent's own timers
// follow that one. In between it runs ahead: each step of the bubble's time costs several switches between goroutines,
// and most events wake none. So a model takes the time from World or Node, and never from package time.
type clock struct {
	began      time.Time
	ahead      atomic.Int64 // the elapsed time while the bubble lags, otherwise 0
	catchingUp atomic.Bool
}

// Elapsed returns the simulated time since the world was made.
func (c *clock) Elapsed() time.Duration {
	if ahead := c.ahead.Load(); ahead > 0 {
		return time.Duration(ahead)
	}
	return c.inBubble()
}

// inBubble is time.Since(c.began), which takes a slow path in a bubble.
func (c *clock) inBubble() time.Duration {
	return time.Duration(time.Now().UnixNano() - c.began.UnixNano())
}

// Now returns the simulated time of day, which no jump of a node's clock changes.
func (c *clock) Now() time.Time { return c.began.Add(c.Elapsed()) }

// runAhead sets the time without the bubble.
func (c *clock) runAhead(to time.Duration) { c.ahead.Store(int64(to)) }

// catchUp brings the bubble to the simulated time.
func (c *clock) catchUp() {
	if ahead := time.Duration(c.ahead.Load()); ahead > 0 {
		c.catchingUp.Store(true)
		time.Sleep(ahead - c.inBubble())
		c.catchingUp.Store(false)
		c.ahead.Store(0)
	}
}

// mustNotLag panics if a process acts at a time that the events have passed. The run would be wrong from there on.
func (c *clock) mustNotLag() {
	if c.catchingUp.Load() {
		panic("a process has a long timer beside a wait without a deadline; give that wait a deadline, or raise " +
			"longestSleep")
	}
}

// longestSleep bounds how long after its last wait a process may have a timer, while it also waits without a deadline.
const longestSleep = 2 * time.Second

// idle reports whether only an event can give a process work to do.
func (w *World) idle(now time.Duration) bool {
	for _, n := range w.Nodes {
		for _, p := range n.processes {
			if p.mayHaveTimer(now) {
				return false
			}
		}
	}
	return true
}

// mayHaveTimer is false before the process has begun, and once it has only awaited signals, without a deadline, for
// longestSleep.
func (p *Process) mayHaveTimer(now time.Duration) bool {
	endless := p.endlessWaits.Load()
	return p.begun &&
		(endless == 0 || p.waits.Load() > endless || now <= time.Duration(p.lastActive.Load())+longestSleep)
}
