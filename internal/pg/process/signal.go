package process

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
)

// ShutdownMode is a way to shut a server down.
type ShutdownMode string

// The modes, see pg_ctl(1).
const (
	Fast      ShutdownMode = "fast"      // ends the sessions and writes a checkpoint
	Immediate ShutdownMode = "immediate" // ends at once; the next start recovers
	Kill      ShutdownMode = "kill"      // the kernel ends every process; the next start recovers
)

// signal returns the signal that requests this mode; see postgres(1).
func (m ShutdownMode) signal() (syscall.Signal, error) {
	switch m {
	case Fast:
		return syscall.SIGINT, nil
	case Immediate:
		return syscall.SIGQUIT, nil
	case Kill:
		return syscall.SIGKILL, nil
	}
	return 0, fmt.Errorf("no shutdown mode %q, expected fast, immediate or kill", string(m))
}

// Shutdown signals the postmaster to shut down, and does not wait for it. Without a postmaster it does nothing.
// Processes stopped by SIGSTOP are continued, because they could not react otherwise and the postmaster waits for its
// children. With Kill the children are signalled too: they would notice the postmaster's death only at their next wait.
//
// It needs neither BinDir nor a readable configuration: the signal goes to the process that Processes found, whatever
// postmaster.pid says.
func (t *Table) Shutdown(_ context.Context, mode ShutdownMode) error {
	signal, err := mode.signal()
	if err != nil {
		return err
	}
	found, err := t.Processes()
	if err != nil || found.Postmaster == 0 {
		return err
	}
	if err := t.Signal(signal, found.Postmaster); err != nil {
		return err
	}
	if mode == Kill {
		return t.Signal(signal, found.Children...)
	}
	return t.Signal(syscall.SIGCONT, found.Frozen...)
}

// KillOrphans sends SIGKILL to the server processes without a postmaster, and does not wait for them. They keep a new
// postmaster from starting, and their shared memory is already lost, so an orderly exit would save nothing.
func (t *Table) KillOrphans(_ context.Context) error {
	found, err := t.Processes()
	if err != nil {
		return err
	}
	return t.Signal(syscall.SIGKILL, found.Orphans...)
}

// Reload tells the server to read its configuration files again.
func (t *Table) Reload(_ context.Context) error {
	found, err := t.Processes()
	if err != nil {
		return err
	}
	if found.Postmaster == 0 {
		return fmt.Errorf("no server runs on %s to reload", t.dataDir)
	}
	return t.Signal(syscall.SIGHUP, found.Postmaster)
}

// Signal sends a signal to each of the processes that belongs to the data directory, and continues after errors.
func (t *Table) Signal(signal syscall.Signal, pids ...int) error {
	var failed []error
	for _, pid := range pids {
		failed = append(failed, t.signalOne(signal, pid))
	}
	return errors.Join(failed...)
}

// signalOne signals a process only if it belongs to this data directory. It takes a handle first and inspects /proc
// afterwards: if the process ID is reused in between, the handle still refers to the old process. A process that is
// gone is not an error.
func (t *Table) signalOne(signal syscall.Signal, pid int) error {
	handle, err := os.FindProcess(pid)
	if err != nil {
		return err
	}
	defer handle.Release() //nolint:errcheck // only forgets the handle
	ours, err := t.Owns(pid)
	if err != nil || !ours {
		return err
	}
	err = handle.Signal(signal)
	if errors.Is(err, os.ErrProcessDone) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot send signal %d (%s) to process %d: %w", int(signal), signal, pid, err)
	}
	return nil
}

func (t *Table) Owns(pid int) (ours bool, err error) {
	dir, err := t.dataDirectory()
	if err != nil {
		return false, err
	}
	var p *process
	unasked := t.inspect(func() bool { p, err = t.examine(pid, dir); return !errors.Is(err, errDenied) })
	return p != nil, cmp.Or(unasked, err)
}
