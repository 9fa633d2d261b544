// Package machine is what the simulator's models stand on: simulated time, randomness from a seed, nodes, networks and
// processes. It knows nothing of Pacemaker or PostgreSQL.
//
// A World lives in a testing/synctest bubble. It handles one event at a time, and begins the next one only when every
// goroutine of the bubble is blocked. Models run in events alone: in the function of a timer or a watcher, or in a
// process between the return of Process.Call and the return to the agent. So they need no locks, and a seed replays
// exactly.
package machine

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"
)

// World is a set of nodes, their networks, and the queue of all that will happen.
type World struct {
	Seed  uint64
	Nodes []*Node
	// Corosync carries Pacemaker's messages, Data the connections to PostgreSQL. A partition cuts both.
	Corosync, Data *Network
	Timeline
	// OnCall, if set, runs before a call takes effect. It may inject any fault, and returns by how much the call is
	// delayed.
	OnCall func(Call) time.Duration

	clock
	delays   delays
	woken    atomic.Bool // a goroutine may be running
	watchers []func(Change)
	lastPID  int
	instant  sync.Mutex // held during Process.Instant

	mu      sync.Mutex // guards what follows, which the goroutines of a process reach at the same time
	queue   queue
	ordinal uint64
	alarm   *time.Timer   // wakes Run
	alarmAt time.Duration // negative unless Run sleeps

	digest     uint64
	recorded   []uint64 // the keys of the calls at recordedAt
	recordedAt time.Duration
}

// New makes a world of nodes n1, n2 and so on, all without power. It must be called in a synctest bubble.
func New(seed uint64, nodes int) *World {
	w := &World{
		Seed: seed, began: time.Now(), alarm: time.NewTimer(time.Hour), alarmAt: -1, lastPID: 1000,
	}
	w.world = w
	for i := range nodes {
		n := &Node{World: w, Name: fmt.Sprintf("n%d", i+1), Index: i, Slowdown: 1}
		n.DataDisk, n.SystemDisk = &Disk{node: n}, &Disk{node: n}
		w.Nodes = append(w.Nodes, n)
	}
	w.Corosync, w.Data = newNetwork(w, "corosync"), newNetwork(w, "data")
	return w
}

// Node returns the node of that name, or nil.
func (w *World) Node(name string) *Node {
	for _, n := range w.Nodes {
		if n.Name == name {
			return n
		}
	}
	return nil
}

// Digest returns a hash of all calls that processes have made, with their arguments and times.
func (w *World) Digest() uint64 { return w.digest }

// After runs f when d has passed, whatever becomes of any node. Timers of one instant run in the order in which they
// were set.
func (w *World) After(d time.Duration, f func()) *Timer { return w.set(d, &Timer{run: f}) }

// Run handles events for the duration d.
func (w *World) Run(d time.Duration) { w.RunUntil(d, func() bool { return false }) }

// RunUntil handles events until done, which is asked after each, returns true, but no longer than limit. It returns
// done's answer.
func (w *World) RunUntil(limit time.Duration, done func() bool) bool {
	defer w.catchUp()
	end := w.Elapsed() + limit
	for {
		if w.woken.Load() {
			synctest.Wait()
			w.woken.Store(false)
		}
		if done() {
			return true
		}
		now := w.Elapsed()
		switch t, next := w.takeDue(now, end); {
		case t != nil:
			t.fire()
		case now >= end:
			return false
		case w.idle(now):
			w.runAhead(next)
		default:
			w.sleepUntil(next)
		}
	}
}

// takeDue removes the first timer that is due from the queue. If there is none, it returns when the next one is, or
// end.
func (w *World) takeDue(now, end time.Duration) (due *Timer, next time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.queue) > 0 && w.queue.first().stopped {
		w.queue.pop()
	}
	switch {
	case len(w.queue) == 0:
		return nil, end
	case w.queue.first().at <= now:
		return w.queue.pop(), now
	}
	return nil, min(end, w.queue.first().at)
}

// sleepUntil lets the bubble's time pass until then, or until an earlier timer that a process sets meanwhile.
func (w *World) sleepUntil(then time.Duration) {
	w.catchUp()
	w.mu.Lock()
	w.alarmAt = then
	w.alarm.Reset(then - w.Elapsed())
	w.mu.Unlock()
	<-w.alarm.C
	w.mu.Lock()
	w.alarmAt = -1
	w.mu.Unlock()
	w.woken.Store(true)
}

// wake must be called by an event before it starts or unblocks a goroutine of a living process.
func (w *World) wake() {
	w.catchUp()
	w.woken.Store(true)
}

// Close kills all processes and waits for their goroutines, as a bubble cannot end before. Watchers learn nothing of
// it.
func (w *World) Close() {
	for _, n := range w.Nodes {
		for _, p := range n.processes {
			p.die()
		}
	}
	time.Sleep(48 * time.Hour) // longer than any time limit of the agent
}

// ChangeKind says what has happened to a node or a network.
type ChangeKind int

// The kinds of change.
const (
	Booted ChangeKind = iota
	PoweredOff
	Frozen
	Thawed
	ClockJumped
	DiskChanged  // one of the node's disks has begun or ceased to hang
	LinksChanged // in either network; there is no Node
)

// Change is what a watcher is told.
type Change struct {
	Kind ChangeKind
	Node *Node
}

// Watch has f called after each change, within the event that makes it.
func (w *World) Watch(f func(Change)) { w.watchers = append(w.watchers, f) }

func (w *World) changed(kind ChangeKind, n *Node) {
	for _, f := range w.watchers {
		f(Change{kind, n})
	}
}
