package machine

import (
	"context"
	"slices"
	"time"
)

// Kind says what a call costs, and what can hold it up.
type Kind int

// The kinds of call.
const (
	Syscall  Kind = iota // a look at /proc, a signal
	Query                // a round trip to a server
	Exec                 // another program is run
	DataIO               // waits while Node.DataDisk hangs
	SystemIO             // waits while Node.SystemDisk hangs
	DataExec             // a program that reads the data directory: Exec and DataIO in one
)

var latencies = [...]struct{ low, high time.Duration }{
	Syscall:  {20 * time.Microsecond, 200 * time.Microsecond},
	Query:    {300 * time.Microsecond, 3 * time.Millisecond},
	Exec:     {5 * time.Millisecond, 30 * time.Millisecond},
	DataIO:   {50 * time.Microsecond, time.Millisecond},
	SystemIO: {time.Millisecond, 10 * time.Millisecond},
	DataExec: {5 * time.Millisecond, 30 * time.Millisecond},
}

// Call is one call of a process, as World.OnCall sees it.
type Call struct {
	Process *Process
	Name    string // the method's, such as "SetScore"
	Detail  string // its arguments
}

// Call is how each method of a model begins. It lets the time of the call pass. If it returns nil, the method takes
// effect, and has the world to itself until it returns or waits. Otherwise the method returns the error, ErrKilled or
// ctx's, and changes nothing. A method without a context passes p.Context(). Calls that a process makes at the same
// time must differ in name or detail.
func (p *Process) Call(ctx context.Context, kind Kind, name, detail string) error {
	if !p.mayCall() {
		return ErrKilled
	}
	key := p.record(name, detail)
	if err := p.park(ctx, p.latency(kind, key), key, p.Node.diskOf(kind)); err != nil {
		return err
	}
	if delay := p.announce(name, detail); delay > 0 || !p.Alive() || p.Node.frozen {
		return p.park(ctx, delay, key, p.Node.diskOf(kind))
	}
	return nil
}

// Instant runs effect without letting time pass, unless the process is dead. It is for calls that the agent makes while
// it holds a sync.Mutex or is in a sync.Once: synctest does not take a goroutine that waits for those as blocked, so
// time would stand still. It runs on a frozen node, too, and World.OnCall does not see it. The effect must not wait.
func (p *Process) Instant(name, detail string, effect func()) error {
	if !p.mayCall() {
		return ErrKilled
	}
	p.Node.World.instant.Lock()
	defer p.Node.World.instant.Unlock()
	p.record(name, detail)
	p.trace(name, detail)
	effect()
	return nil
}

// KillAtNextCall has the process killed after the call that is under way has taken effect, and before it does anything
// else.
func (p *Process) KillAtNextCall() { p.doomed = true }

func (p *Process) mayCall() bool {
	if p.doomed {
		p.Node.World.instant.Lock()
		defer p.Node.World.instant.Unlock()
		p.Kill()
	}
	return p.Alive()
}

// Sleep lets d pass within a method, after Call.
func (p *Process) Sleep(ctx context.Context, d time.Duration) error {
	return p.park(ctx, d, p.key("sleep", ""), nil)
}

// Signal wakes those who wait for a change of a model. The zero value is ready for use.
type Signal struct{ waiters []func() }

// Notify has the waiters look at their conditions again, each in an event of its own.
func (s *Signal) Notify() {
	for _, wake := range s.waiters {
		wake()
	}
	s.waiters = nil
}

// Await waits within a method, after Call, until done returns true. It asks at once, and after each Notify.
// Without a deadline in ctx, the time may run ahead of the bubble's meanwhile.
func (p *Process) Await(ctx context.Context, s *Signal, done func() bool) error {
	if _, bounded := ctx.Deadline(); !bounded {
		p.endlessWaits.Add(1)
		defer p.endlessWaits.Add(-1)
	}
	for !done() {
		key, woken := p.key("await", ""), make(chan struct{})
		s.waiters = append(s.waiters, func() {
			if p.Alive() {
				p.Node.After(p.latency(Syscall, key), p.closing(woken))
			}
		})
		if err := p.wait(ctx, woken, key); err != nil {
			return err
		}
	}
	return nil
}

// park blocks until an event that is d ahead.
func (p *Process) park(ctx context.Context, d time.Duration, key uint64, disk *Disk) error {
	if !p.Alive() {
		return ErrKilled
	}
	return p.wait(ctx, p.wakeAfter(d, key, disk), key)
}

func (p *Process) wakeAfter(d time.Duration, key uint64, disk *Disk) <-chan struct{} {
	woken := make(chan struct{})
	p.Node.World.set(d, &Timer{order: key, node: p.Node, boot: p.Node.boots, disk: disk, run: p.closing(woken)})
	return woken
}

// closing returns the event that unblocks a goroutine.
func (p *Process) closing(woken chan<- struct{}) func() {
	return func() {
		p.Node.World.wake()
		close(woken)
	}
}

// wait blocks until woken is closed. When ctx ends it returns in an event, too: many goroutines may share that
// deadline, and would else go on in any order.
func (p *Process) wait(ctx context.Context, woken <-chan struct{}, key uint64) error {
	p.waits.Add(1)
	defer func() {
		p.waits.Add(-1)
		p.lastActive.Store(int64(p.Node.World.Elapsed()))
	}()
	select {
	case <-woken:
		return nil
	case <-p.gone:
		return ErrKilled
	case <-ctx.Done():
	}
	if !p.Alive() {
		return ErrKilled
	}
	select {
	case <-p.wakeAfter(p.latency(Syscall, key), key, nil):
		return ctx.Err()
	case <-p.gone:
		return ErrKilled
	}
}

// key identifies a call without regard to the order in which goroutines arrive. It is never 0.
func (p *Process) key(name, detail string) uint64 {
	w := p.Node.World
	return hash(w.Seed^uint64(w.Elapsed())*0x9e3779b97f4a7c15, p.Node.Name, p.Name, name, detail) | 1<<63
}

// record adds a call to the digest, and returns its key. The same call in the same instant counts once: a loop whose
// pause and deadline end together looks once or twice, as Go's select has it.
func (p *Process) record(name, detail string) uint64 {
	w, key := p.Node.World, p.key(name, detail)
	w.mustNotLag()
	w.mu.Lock()
	defer w.mu.Unlock()
	if now := w.Elapsed(); now != w.recordedAt {
		w.recordedAt, w.recorded = now, w.recorded[:0]
	}
	if !slices.Contains(w.recorded, key) {
		w.digest, w.recorded = w.digest+key, append(w.recorded, key)
	}
	return key
}

func (p *Process) trace(name, detail string) {
	if p.Node.World.Calls {
		p.Node.Notef("    %s[%d] %s %s", p.Name, p.PID, name, detail)
	}
}

func (p *Process) announce(name, detail string) (delay time.Duration) {
	w := p.Node.World
	p.trace(name, detail)
	if w.OnCall == nil {
		return 0
	}
	return w.Delay(w.OnCall(Call{p, name, detail}))
}

func (p *Process) latency(kind Kind, key uint64) time.Duration {
	l := latencies[kind]
	return p.Node.UnderLoad(l.low + time.Duration(key%uint64(l.high-l.low)))
}

func (n *Node) diskOf(kind Kind) *Disk {
	switch kind {
	case DataIO, DataExec:
		return n.DataDisk
	case SystemIO:
		return n.SystemDisk
	default:
		return nil
	}
}
