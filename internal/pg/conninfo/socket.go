package conninfo

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"

	"pgsqlms/internal/sys/runner"
)

// DialSocket connects to a Unix socket as the system user. check verifies the listening process before anything is
// sent.
func (cl Client) DialSocket(ctx context.Context, path string, check func(*syscall.Ucred) error) (net.Conn, error) {
	for {
		conn, peer, err := cl.dialOnce(path)
		if err == nil {
			if err = check(peer); err == nil {
				return conn, nil
			}
			conn.Close()
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		if !backlogFull(err) {
			return nil, err
		}
		if err := runner.Pause(ctx, backlogStep); err != nil {
			return nil, fmt.Errorf("the server does not take connections from its queue: %w", err)
		}
	}
}

func (cl Client) dialOnce(path string) (conn net.Conn, peer *syscall.Ucred, err error) {
	err = cl.asRunner(func() error {
		conn, peer, err = connectSocket(path)
		return err
	})
	return conn, peer, err
}

// backlogStep is how long to wait before a full queue is tried again.
const backlogStep = 10 * time.Millisecond

// backlogFull reports whether err means that a Unix socket's listen queue is full, as with a busy or stopped server.
// There is no event to wait for.
func backlogFull(err error) bool { return errors.Is(err, syscall.EAGAIN) }

// connectSocket connects a Unix socket in the calling thread, whose credentials the kernel records for the peer at that
// moment. It also returns the listener's credentials.
func connectSocket(path string) (net.Conn, *syscall.Ucred, error) {
	fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC|syscall.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot make a socket: %w", err)
	}
	file := os.NewFile(uintptr(fd), path)
	defer file.Close() // the connection below has a descriptor of its own
	if err := syscall.Connect(fd, &syscall.SockaddrUnix{Name: path}); err != nil {
		return nil, nil, fmt.Errorf("cannot connect to %s: %w", path, err)
	}
	peer, err := syscall.GetsockoptUcred(fd, syscall.SOL_SOCKET, syscall.SO_PEERCRED)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot tell who listens on %s: %w", path, err)
	}
	conn, err := net.FileConn(file)
	return conn, peer, err
}
