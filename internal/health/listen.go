package health

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"

	"pgsqlms/internal/command"
)

const (
	// maxClients limits the concurrent connections; further ones wait. Load balancers and monitoring need fewer.
	maxClients = 256

	// answerWait bounds the time for an answer.
	answerWait = 15 * time.Second

	// idleWait is how long an idle connection is kept open.
	idleWait = 30 * time.Second

	// lastWait is the time that running requests get when the server ends, and that a client gets to read the last
	// answer.
	lastWait = time.Second

	// acceptRetry is the pause after a failed accept, as when no file descriptor is free.
	acceptRetry = 50 * time.Millisecond
)

// Listen serves HTTP at an address until ctx ends.
func Listen(ctx context.Context, address string, h http.Handler) error {
	var config net.ListenConfig
	listener, err := config.Listen(ctx, "tcp", address)
	if err != nil {
		return err
	}
	return serve(ctx, []net.Listener{listener}, httpHandler(h))
}

// systemdLife is the lifetime of a socket-activated process. The next request starts a new one, so an upgraded package
// is soon in use, and nothing runs without requests.
//
// A process for each request would take 6 ms of CPU time, so 200 requests a second would take more than a core from the
// database.
const systemdLife = 10 * time.Minute

// ListenForSystemd serves HTTP on the listening sockets that systemd has passed, for systemdLife. passed is false if
// there is none; with Accept=yes, systemd passes a connection.
func ListenForSystemd(ctx context.Context, environment []string, h http.Handler) (passed bool, err error) {
	return serveForSystemd(ctx, environment, httpHandler(h))
}

// serveForSystemd serves the sockets that are passed as sd_listen_fds(3) describes: one for each ListenStream.
func serveForSystemd(ctx context.Context, environment []string, talk connHandler) (passed bool, err error) {
	const first = 3
	count, _ := strconv.Atoi(command.Variable(environment, "LISTEN_FDS"))
	if command.Variable(environment, "LISTEN_PID") != strconv.Itoa(os.Getpid()) || count < 1 {
		return false, nil
	}
	if listens, err := syscall.GetsockoptInt(first, syscall.SOL_SOCKET, syscall.SO_ACCEPTCONN); err != nil ||
		listens == 0 {
		return false, nil //nolint:nilerr // not a listening socket
	}
	var listeners []net.Listener
	for n := range count {
		f := os.NewFile(uintptr(first+n), "systemd's socket")
		listener, err := net.FileListener(f)
		f.Close()
		if err != nil {
			return true, err
		}
		listeners = append(listeners, listener)
	}
	ctx, cancel := context.WithTimeout(ctx, systemdLife)
	defer cancel()
	return true, serve(ctx, listeners, talk)
}

// connHandler serves one connection. When ctx ends, it finishes the current request and begins no other.
type connHandler func(ctx context.Context, conn net.Conn)

// serve accepts connections until ctx ends or a socket stops listening.
func serve(ctx context.Context, listeners []net.Listener, talk connHandler) error {
	serving, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var all sync.WaitGroup
	for _, listener := range listeners {
		// systemd keeps later connections for the next process
		context.AfterFunc(serving, func() { _ = listener.Close() })
		all.Go(func() { fail(accept(serving, listener, talk, &all)) })
	}
	<-serving.Done()
	over := make(chan struct{})
	go func() {
		all.Wait()
		close(over)
	}()
	select {
	case <-over:
	case <-time.After(lastWait): // requests that still run end with the process
	}
	if ctx.Err() != nil {
		return nil
	}
	return context.Cause(serving)
}

func accept(ctx context.Context, listener net.Listener, talk connHandler, all *sync.WaitGroup) error {
	places := make(chan struct{}, maxClients)
	for {
		places <- struct{}{}
		conn, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) || errors.Is(err, syscall.EINVAL) {
			return err
		}
		if err != nil {
			<-places
			time.Sleep(acceptRetry)
			continue
		}
		all.Go(func() {
			defer func() { <-places }()
			defer conn.Close()
			talk(ctx, conn)
		})
	}
}

// httpHandler returns a connHandler that answers HTTP requests.
func httpHandler(h http.Handler) connHandler {
	return func(ctx context.Context, conn net.Conn) {
		in := bufio.NewReader(conn)
		for {
			_ = conn.SetReadDeadline(time.Now().Add(requestWait))
			_ = conn.SetWriteDeadline(time.Now().Add(requestWait + answerWait))
			r, err := readRequest(in)
			if err == nil && ctx.Err() != nil {
				r.Close = true
			}
			if respond(ctx, conn, h, r, err) != nil || err != nil || r.Close {
				drain(conn)
				return
			}
			if !awaitRequest(ctx, conn, in) {
				return
			}
		}
	}
}

// awaitRequest waits for another request on a kept connection, and reports whether one has begun.
func awaitRequest(ctx context.Context, conn net.Conn, in *bufio.Reader) bool {
	_ = conn.SetReadDeadline(time.Now().Add(idleWait))
	stop := context.AfterFunc(ctx, func() { _ = conn.SetReadDeadline(time.Now()) })
	_, err := in.Peek(1)
	return stop() && err == nil
}

// drain reads what the client still sends. Closing a connection with unread data resets it, and the answer may be lost.
func drain(conn net.Conn) {
	if half, ok := conn.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
		_ = conn.SetReadDeadline(time.Now().Add(lastWait))
		_, _ = io.Copy(io.Discard, conn)
	}
}
