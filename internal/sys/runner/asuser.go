package runner

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"time"
)

// AsUser runs fn with u's credentials and returns its error. Files that fn opens and Unix sockets that fn connects
// itself, not in other goroutines, are opened and connected as u: the kernel checks both against the calling thread.
//
// A process that already is u runs fn directly. Otherwise fn runs on a separate thread, whose effective user, group and
// supplementary groups are u's. That thread exits after an idle period: polling makes many calls a second, and a new
// thread would cost more than the call itself. The rest of the process keeps its credentials: syscall.Setuid and its
// like would change every thread.
//
// The thread's real and saved user stay root. That keeps u from sending the thread signals or tracing it, while fn runs
// without root's power over files. For the same reason fn must not start a program or send a signal.
func AsUser(u User, fn func() error) error {
	if !mustSwitch(u) {
		return fn()
	}
	if syscall.Geteuid() != 0 {
		return errNotRoot(u)
	}
	t := threads.take(u)
	if t == nil {
		t = &userThread{key: keyOf(u), work: make(chan task)}
		go t.run(u)
	}
	result := make(chan error, 1)
	t.work <- task{fn, result}
	err, returned := <-result
	if !returned {
		return errors.New("the work was given up half-way") // runtime.Goexit, as in a failing test
	}
	return err
}

// userThread is an OS thread that runs tasks as one user, one at a time.
type userThread struct {
	key  string
	work chan task
}

type task struct {
	do     func() error
	result chan error
}

// keepThread is how long a thread waits for more work.
const keepThread = 200 * time.Millisecond

// run switches an OS thread to u and runs tasks on it until it is idle. It never unlocks that thread, so the runtime
// ends it with the goroutine. The process's main thread cannot be ended, only parked, and would show u's credentials as
// the whole process's: if the scheduler picks that one, it is held while another thread does the work.
func (t *userThread) run(u User) {
	runtime.LockOSThread()
	if syscall.Gettid() == syscall.Getpid() {
		defer runtime.UnlockOSThread()
		over := make(chan struct{})
		go func() {
			defer close(over)
			t.run(u)
		}()
		<-over
		return
	}
	failed := becomeThread(u)
	if failed != nil {
		failed = fmt.Errorf("cannot act as user %q: %w", u.Name, failed)
	}
	idle := time.NewTimer(keepThread)
	for {
		select {
		case next := <-t.work:
			if failed != nil {
				next.result <- failed
				return
			}
			t.execute(next)
			idle.Reset(keepThread)
		case <-idle.C:
			if threads.remove(t) {
				return
			}
			idle.Reset(keepThread) // it was just taken from the pool, and a task is coming
		}
	}
}

// execute runs a task and sends its result. It closes the result channel even if the task never returns. The thread is
// back in the pool before the result is sent.
func (t *userThread) execute(next task) {
	defer close(next.result)
	err := next.do()
	threads.give(t)
	next.result <- err
}

// threadPool holds the threads that wait for work.
type threadPool struct {
	mu   sync.Mutex
	free map[string][]*userThread
}

var threads = threadPool{free: map[string][]*userThread{}}

func keyOf(u User) string { return fmt.Sprint(u.UID, u.GID, u.Groups) }

func (p *threadPool) take(u User) *userThread {
	p.mu.Lock()
	defer p.mu.Unlock()
	key := keyOf(u)
	waiting := p.free[key]
	if len(waiting) == 0 {
		return nil
	}
	last := waiting[len(waiting)-1]
	p.free[key] = waiting[:len(waiting)-1]
	return last
}

func (p *threadPool) give(t *userThread) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free[t.key] = append(p.free[t.key], t)
}

// remove takes a thread out of the pool and reports whether it was there.
func (p *threadPool) remove(t *userThread) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	waiting := p.free[t.key]
	n := slices.Index(waiting, t)
	if n < 0 {
		return false
	}
	p.free[t.key] = slices.Delete(waiting, n, n+1)
	return true
}

// mustSwitch reports whether this process runs as a user other than u.
func mustSwitch(u User) bool { return uint32(syscall.Geteuid()) != u.UID }

func errNotRoot(u User) error {
	return fmt.Errorf("cannot act as user %q (uid %d): this process has uid %d, expected root or that user",
		u.Name, u.UID, syscall.Geteuid())
}

// credentialFor returns the credentials for running a program as u; nil keeps those of this process.
func credentialFor(u *User) (*syscall.Credential, error) {
	if u == nil || !mustSwitch(*u) {
		return nil, nil
	}
	if syscall.Geteuid() != 0 {
		return nil, errNotRoot(*u)
	}
	return &syscall.Credential{Uid: u.UID, Gid: u.GID, Groups: u.Groups}, nil
}
