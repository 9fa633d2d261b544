package process

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// Watched is a handle on a postmaster, to wait for its exit although it is not our child.
type Watched struct {
	PID  int
	file *os.File
}

// Watch returns a handle on the running postmaster. It needs Linux 5.3.
func (t *Table) Watch() (*Watched, error) {
	lock, err := t.ReadPidFile()
	if err != nil {
		return nil, err
	}
	// Take the handle before checking the process, so that its ID cannot be reused in between.
	fd, err := unix.PidfdOpen(lock.PID, 0)
	if err == nil {
		err = unix.SetNonblock(fd, true) // Go waits without a thread for files that do not block
	}
	if err != nil {
		return nil, fmt.Errorf("process %d of postmaster.pid cannot be watched: %w", lock.PID, err)
	}
	w := &Watched{PID: lock.PID, file: os.NewFile(uintptr(fd), "postmaster")}
	if ours, err := t.Owns(lock.PID); err != nil || !ours {
		w.Close()
		return nil,
			errors.Join(fmt.Errorf("process %d of postmaster.pid is no postmaster of %s", lock.PID, t.dataDir), err)
	}
	return w, nil
}

// Close releases the handle.
func (w *Watched) Close() { w.file.Close() }

// Ended blocks until the postmaster exits or ctx ends, without polling.
func (w *Watched) Ended(ctx context.Context) error {
	stop := context.AfterFunc(ctx, w.Close)
	defer stop()
	conn, err := w.file.SyscallConn()
	if err != nil {
		return err
	}
	err = conn.Read(func(fd uintptr) bool { // a pidfd becomes readable when the process exits
		ready, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
		return err == nil && ready > 0
	})
	return errors.Join(ctx.Err(), err)
}

// LeftPidFile reports whether a postmaster that has ended left its postmaster.pid behind. Every shutdown removes the
// file, even an immediate one, so only a killed postmaster leaves it.
func (t *Table) LeftPidFile(pid int) (bool, error) {
	lock, err := t.ReadPidFile()
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return lock.PID == pid, err
}

// HasPidFile reports whether there is a postmaster.pid.
func (t *Table) HasPidFile() (bool, error) {
	_, err := t.ReadPidFile()
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}
