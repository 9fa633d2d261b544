package runner

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"
)

// appendTool is the program that appends, from coreutils. With -a it appends, and it keeps reading if the file cannot
// be opened.
const appendTool = "/usr/bin/tee"

// Appender appends to a file through a helper program that may outlive this process. On hung storage a write never
// returns, and a process with a thread in that write cannot exit, even on SIGKILL (state D in ps(1)), so its parent
// would wait as well. The helper blocks instead. The first write starts it.
type Appender struct {
	path string
	wait time.Duration
	lock chan struct{} // holds a value while a goroutine uses the fields below

	opening chan appending // nil before the first write
	slow    bool           // startWait has already expired once
	appending
}

// appending is the running helper, or the error from starting it.
type appending struct {
	pipe    *os.File
	program *Process
	err     error
}

// NewAppender returns an Appender for the file at an absolute path. wait limits a write to a full pipe, and Close's
// wait for the helper to exit.
func NewAppender(path string, wait time.Duration) *Appender {
	return &Appender{path: path, wait: wait, lock: make(chan struct{}, 1)}
}

var (
	errBusy = errors.New("another one is written")
	errSlow = errors.New(appendTool + " cannot be started in time")
)

// startWait limits the helper's start. That takes milliseconds, or a hundred times as long on a busy machine. Once it
// has expired, later writes do not wait.
const startWait = time.Second

// Write passes text to the helper. An error means that not all of it was passed: the helper cannot be started, or is
// blocked with a full pipe, which holds 64 KiB; see pipe(7).
func (a *Appender) Write(text string) error {
	if !a.take() {
		return errBusy
	}
	defer a.release()
	if a.opening == nil {
		a.opening = make(chan appending, 1)
		go func() { a.opening <- open(a.path) }()
	}
	if a.pipe == nil && a.err == nil {
		if !a.opened() { // the helper itself is on hung storage
			return errSlow
		}
	}
	if a.err != nil {
		return a.err
	}
	if err := a.pipe.SetWriteDeadline(time.Now().Add(a.wait)); err != nil {
		return err
	}
	_, err := a.pipe.WriteString(text)
	return err
}

func (a *Appender) opened() bool {
	wait := startWait
	if a.slow {
		wait = 0
	}
	select {
	case a.appending = <-a.opening:
		return true
	case <-time.After(wait):
		a.slow = true
		return false
	}
}

func open(path string) appending {
	reading, writing, err := os.Pipe()
	if err != nil {
		return appending{err: fmt.Errorf("no pipe to %s: %w", appendTool, err)}
	}
	defer reading.Close()
	program, err := Start(context.Background(), Cmd{Path: appendTool, Args: []string{"-a", "--", path}, Stdin: reading})
	if err != nil {
		writing.Close()
		return appending{err: err}
	}
	return appending{pipe: writing, program: program}
}

// Close closes the pipe and waits, for a limited time, until the helper has written everything. It may be called more
// than once.
func (a *Appender) Close() {
	if !a.take() {
		return
	}
	defer a.release()
	if a.pipe == nil {
		return
	}
	a.pipe.Close()
	a.pipe, a.err = nil, os.ErrClosed
	select {
	case <-a.program.Done():
	case <-time.After(a.wait):
	}
}

// Release lets the helper exit, which closes the file. The next write starts a new one.
func (a *Appender) Release() {
	if !a.take() {
		return
	}
	defer a.release()
	if a.pipe != nil {
		a.pipe.Close()
		a.opening, a.slow, a.appending = nil, false, appending{}
	}
}

// take acquires the lock and reports whether it did. The wait is limited, so that the process can exit while another
// goroutine is blocked here.
func (a *Appender) take() bool {
	select {
	case a.lock <- struct{}{}:
		return true
	case <-time.After(a.wait):
		return false
	}
}

func (a *Appender) release() { <-a.lock }
