package process

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"pgsqlms/internal/pg/textparse"
	"pgsqlms/internal/sys/runner"
)

// A standby that has reported its WAL position must not acknowledge more WAL to the old primary. So its WAL receiver
// gets SIGSTOP while idle, with a SIGTERM pending: it acknowledges nothing, no other receiver is started, and it exits
// as soon as it is continued. If no receiver runs, the startup process is stopped instead, since it would request one.
// This needs no SQL and leaves nothing behind if the node dies.

const (
	// haltWait limits the attempts to catch the process idle. A receiver under heavy load is busy most of the time.
	haltWait = time.Second

	// busyWait is how long a WAL receiver may be busy before it is ended instead. The startup
	// process asks for the next one after wal_retrieve_retry_interval.
	busyWait = haltWait / 4

	// requestWait is how long the postmaster may take to start a receiver it was asked for.
	requestWait = 10 * time.Millisecond
)

// errBusy means that the process was never caught idle.
var errBusy = errors.New("the WAL receiver could not be halted: it is never idle")

// HaltReceiver keeps a standby from acknowledging any more WAL until ResumeReceiver. It returns false if the startup
// process is still replaying: that requests no receiver before the end of the WAL, so there is nothing to halt yet.
func (t *Table) HaltReceiver(ctx context.Context) (halted bool, err error) {
	ctx, cancel := runner.WithTimeout(ctx, haltWait)
	defer cancel()
	ended := false
	for began := time.Now(); ; {
		r, err := t.recoveryProcesses()
		if err != nil {
			return false, err
		}
		if halted, err = t.haltOnce(r); halted || err != nil || r.startup == 0 {
			return halted, err
		}
		if r.receiver != 0 && !ended && time.Since(began) > busyWait {
			ended = true
			err = t.Signal(syscall.SIGTERM, r.receiver)
		}
		if err == nil {
			err = runner.Pause(ctx, time.Millisecond)
		}
		if r.receiver == 0 && (err != nil || time.Since(began) > haltWait) {
			return false, nil // it is still replaying
		}
		if err != nil {
			return false, errBusy
		}
	}
}

// haltOnce tries once to halt the WAL receiver, or the startup process, which would start one, and reports whether it
// did.
func (t *Table) haltOnce(r recoveryProcesses) (bool, error) {
	if r.receiver != 0 {
		idle, err := t.stopIdle(r.receiver)
		if !idle || err != nil {
			return false, err
		}
		return true, t.Signal(syscall.SIGTERM, r.receiver) // delivered when it is continued
	}
	// A startup process that waits for a reader still replays. If it were stopped, it would get the reader's lock and
	// keep it, and with a lock on a catalog no session could begin.
	if r.startup == 0 || t.showsConflict(r.startup) {
		return false, nil
	}
	idle, err := t.stopIdle(r.startup)
	if !idle || err != nil {
		return false, err
	}
	time.Sleep(requestWait)
	if now, err := t.recoveryProcesses(); err != nil || now.receiver != 0 { // a receiver was requested just before
		return false, errors.Join(err, t.Signal(syscall.SIGCONT, r.startup))
	}
	return true, nil
}

// Recovers reports whether a startup process runs: the instance is a standby, or on its way up.
func (t *Table) Recovers() (bool, error) {
	r, err := t.recoveryProcesses()
	return r.startup != 0, err
}

// ResumeReceiver continues the processes that HaltReceiver stopped. The receiver then exits, and the startup process
// starts a new one.
func (t *Table) ResumeReceiver() error {
	r, err := t.recoveryProcesses()
	if err != nil {
		return err
	}
	return t.Signal(syscall.SIGCONT, r.stopped...)
}

// recoveryProcesses holds the process IDs of a standby's startup process and WAL receiver, 0 for none.
type recoveryProcesses struct {
	startup, receiver int
	stopped           []int // those of them that a signal has stopped
}

func (t *Table) recoveryProcesses() (r recoveryProcesses, err error) {
	found, err := t.Processes()
	if err != nil {
		return r, err
	}
	for _, pid := range found.Children {
		switch kind, _ := parseTitle(t.title(pid)); kind {
		case Startup:
			r.startup = pid
		case walreceiver:
			r.receiver = pid
		default:
			continue
		}
		if slices.Contains(found.Frozen, pid) {
			r.stopped = append(r.stopped, pid)
		}
	}
	return r, nil
}

// stopIdle sends SIGSTOP to a process if it is waiting for events: then it holds no lock that a session could need, and
// has flushed what it received. A busy process is left running.
func (t *Table) stopIdle(pid int) (idle bool, err error) {
	base := filepath.Join(t.proc, strconv.Itoa(pid))
	before, err := readStatus(base)
	if err != nil {
		return false, nil // it is gone
	}
	if before.stopped() {
		return true, nil
	}
	if before.state != 'S' {
		return false, nil
	}
	if err := t.Signal(syscall.SIGSTOP, pid); err != nil {
		return false, err
	}
	for range 100 { // the signal arrives at once, the state changes a moment later
		now, err := readStatus(base)
		if err != nil {
			return false, nil // it is gone
		}
		if now.stopped() && waitsForEvents(base) {
			return true, nil
		}
		if now.stopped() {
			break
		}
		time.Sleep(100 * time.Microsecond)
	}
	return false, t.Signal(syscall.SIGCONT, pid)
}

// waitsForEvents reports whether a stopped process was in the system call in which PostgreSQL waits for its latch and
// its sockets. If the kernel does not show the call, the fact that the process slept a moment ago has to do.
func waitsForEvents(base string) bool {
	text, err := os.ReadFile(base + "/syscall")
	if err != nil {
		return true
	}
	call, _, _ := strings.Cut(strings.TrimSpace(string(text)), " ")
	return slices.Contains(eventCalls[runtime.GOARCH], call)
}

// eventCalls are the system call numbers of epoll_wait, where it exists, and epoll_pwait.
var eventCalls = map[string][]string{"amd64": {"232", "281"}, "arm64": {"22"}}

// signalPending reports whether a signal is pending for a stopped process.
func (t *Table) signalPending(pid int, signal syscall.Signal) bool {
	text, err := os.ReadFile(filepath.Join(t.proc, strconv.Itoa(pid), "status"))
	if err != nil {
		return false
	}
	for _, label := range []string{"SigPnd", "ShdPnd"} {
		for _, value := range textparse.Labelled(string(text))[label] {
			set, err := strconv.ParseUint(value, 16, 64)
			if err == nil && set&(1<<(signal-1)) != 0 {
				return true
			}
		}
	}
	return false
}

// PromoteSignal reports whether the startup process is stopped, and if so whether the signal to promote is pending for
// it.
func (t *Table) PromoteSignal() (stopped, pending bool, err error) {
	r, err := t.recoveryProcesses()
	if err != nil || r.startup == 0 || !slices.Contains(r.stopped, r.startup) {
		return false, false, err
	}
	return true, t.signalPending(r.startup, syscall.SIGUSR2), nil
}
