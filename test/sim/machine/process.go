package machine

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"
)

// ErrKilled is what each call of a process returns after its end.
var ErrKilled = errors.New("the process was killed")

// Process is a program that runs on a node, as one or more goroutines.
type Process struct {
	Node *Node
	Name string // the action, such as "monitor" or "watch-postmaster"
	PID  int

	ctx    context.Context
	cancel context.CancelFunc
	dead   atomic.Bool
	doomed bool // see KillAtNextCall
	gone   chan struct{}
	onExit []func(Exit)

	begun        bool
	waits        atomic.Int32 // goroutines that wait for an event
	endlessWaits atomic.Int32 // those of them that await a signal without a deadline
	lastActive   atomic.Int64 // the elapsed time when its last wait ended
}

// Exit is how a process has ended.
type Exit struct {
	Code   int
	Killed bool
}

// NewPID returns a process ID that is unique in the world.
func (w *World) NewPID() int {
	w.lastPID++
	return w.lastPID
}

// Start runs main in a new process, a few milliseconds later. The node must have power.
func (n *Node) Start(name string, main func(*Process) int) *Process {
	p := &Process{Node: n, Name: name, PID: n.World.NewPID(), gone: make(chan struct{})}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	n.processes = append(n.processes, p)
	n.After(p.latency(Exec, p.key("exec", ""))/4, func() {
		if !p.Alive() {
			return
		}
		n.World.wake()
		p.begun = true
		go func() {
			code := main(p)
			if p.Call(p.ctx, Syscall, "exit", "") == nil {
				p.end(Exit{Code: code})
			}
		}()
	})
	return p
}

// Context returns a context that is cancelled when the process ends.
func (p *Process) Context() context.Context { return p.ctx }

// Alive reports whether the process has neither ended nor been killed.
func (p *Process) Alive() bool { return !p.dead.Load() }

// OnExit has f run on the node, in an event of its own, when the process has ended or been killed. It does not run
// after a power loss.
func (p *Process) OnExit(f func(Exit)) { p.onExit = append(p.onExit, f) }

// Kill ends the process as SIGKILL does. Its goroutines run on for a while, but none of their calls has any effect.
func (p *Process) Kill() { p.end(Exit{Killed: true}) }

func (p *Process) end(exit Exit) {
	if !p.Alive() {
		return
	}
	p.die()
	p.Node.processes = slices.DeleteFunc(slices.Clone(p.Node.processes),
		func(other *Process) bool { return other == p })
	for _, f := range p.onExit {
		p.Node.After(time.Nanosecond, func() { f(exit) })
	}
}

func (p *Process) die() {
	if !p.dead.Swap(true) {
		p.Node.World.woken.Store(true)
		close(p.gone)
		p.cancel()
	}
}
