package machine

import "time"

// Timer is an event that has not happened yet.
type Timer struct {
	at      time.Duration
	order   uint64 // among the timers of one instant
	run     func()
	stopped bool

	node *Node // if set, the timer waits while that is frozen, and is lost with its power
	boot int
	disk *Disk // if set, the timer waits while that hangs
}

// Stop keeps the timer from running. It may be called on nil, and after the timer has run.
func (t *Timer) Stop() {
	if t != nil {
		t.stopped = true
	}
}

// Pending reports whether the timer is still to run. It may be called on nil.
func (t *Timer) Pending() bool { return t != nil && !t.stopped && !t.lost() }

func (t *Timer) lost() bool { return t.node != nil && (!t.node.on || t.node.boots != t.boot) }

func (t *Timer) fire() {
	switch {
	case t.lost():
	case t.node != nil && t.node.frozen, t.disk != nil && t.disk.hung:
		t.node.held = append(t.node.held, t)
	default:
		t.stopped = true
		t.run()
	}
}

// set puts a timer into the queue. One that has no order yet comes after those that were set before.
func (w *World) set(d time.Duration, t *Timer) *Timer {
	w.mustNotLag()
	now := w.Elapsed()
	t.at = now + max(d, 0)
	w.mu.Lock()
	defer w.mu.Unlock()
	if t.order == 0 {
		w.ordinal++
		t.order = w.ordinal
	}
	w.queue.push(t)
	if t.at < w.alarmAt {
		w.alarmAt = t.at
		w.alarm.Reset(t.at - now)
	}
	return t
}

func (t *Timer) before(other *Timer) bool {
	if t.at != other.at {
		return t.at < other.at
	}
	return t.order < other.order
}

// queue has the timers, the earliest last. It holds a few dozen, and a new one is mostly among the first to be due.
type queue []*Timer

func (q *queue) push(t *Timer) {
	timers := append(*q, t)
	i := len(timers) - 1
	for ; i > 0 && !t.before(timers[i-1]); i-- {
		timers[i] = timers[i-1]
	}
	timers[i], *q = t, timers
}

func (q queue) first() *Timer { return q[len(q)-1] }

func (q *queue) pop() *Timer {
	t := q.first()
	*q = (*q)[:len(*q)-1]
	return t
}
