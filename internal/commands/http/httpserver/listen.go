package httpserver

import (
	"context"
	"net"
	"net/http"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"

	"pgsqlms/internal/sys/runner"
)

const (
	// requestWait is how long a client may take to send its request.
	requestWait = 5 * time.Second

	// answerWait bounds the time for an answer.
	answerWait = 15 * time.Second

	// idleWait is how long an idle connection is kept open.
	idleWait = 30 * time.Second

	// lastWait is the time that running requests get when the server ends.
	lastWait = time.Second
)

// Listen serves HTTP at an address until ctx ends.
func Listen(ctx context.Context, address string, h http.Handler) error {
	var config net.ListenConfig
	listener, err := config.Listen(ctx, "tcp", address)
	if err != nil {
		return err
	}
	return serve(ctx, []net.Listener{listener}, serveHTTP(h))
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
	return serveForSystemd(ctx, environment, serveHTTP(h))
}

// serveForSystemd serves the sockets that are passed as sd_listen_fds(3) describes: one for each ListenStream.
func serveForSystemd(ctx context.Context, environment []string, talk protocol) (passed bool, err error) {
	const first = 3
	count, _ := strconv.Atoi(runner.Variable(environment, "LISTEN_FDS"))
	if runner.Variable(environment, "LISTEN_PID") != strconv.Itoa(os.Getpid()) || count < 1 {
		return false, nil
	}
	if listens, err := syscall.GetsockoptInt(first, syscall.SOL_SOCKET, syscall.SO_ACCEPTCONN); err != nil ||
		listens == 0 {
		return false, nil // not a listening socket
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

// protocol serves the connections of a door until that is closed.
type protocol func(ctx context.Context, d door) error

// serve accepts connections until ctx ends or a socket stops listening.
func serve(ctx context.Context, listeners []net.Listener, talk protocol) error {
	serving, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var open places
	var doors sync.WaitGroup
	for _, listener := range listeners {
		// systemd keeps later connections for the next process
		context.AfterFunc(serving, func() { _ = listener.Close() })
		doors.Go(func() { fail(talk(serving, door{listener, &open})) })
	}
	doors.Wait()
	// Not http.Server.Shutdown, which drops a connection that is accepted and whose request is not read yet. Requests
	// that still run after this wait end with the process.
	for end := time.Now().Add(lastWait); !open.areFree() && time.Now().Before(end); {
		time.Sleep(pollInterval)
	}
	if ctx.Err() != nil {
		return nil
	}
	return context.Cause(serving)
}

func serveHTTP(h http.Handler) protocol {
	return func(_ context.Context, d door) error {
		s := httpServer(h)
		defer s.SetKeepAlivesEnabled(false)
		return s.Serve(lenient{d})
	}
}

// connKey finds a request's connection in its context.
type connKey struct{}

// httpServer returns the server for the connections of a lenient listener.
func httpServer(h http.Handler) *http.Server {
	const slack = 4 << 10 // what net/http adds to MaxHeaderBytes
	return &http.Server{
		ReadTimeout: requestWait, WriteTimeout: answerWait, IdleTimeout: idleWait, MaxHeaderBytes: maxRequest - slack,
		DisableGeneralOptionsHandler: true, // it would answer "OPTIONS *" with 200 on every node
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, connKey{}, c)
		},
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if c, found := r.Context().Value(connKey{}).(*mendedConn); found {
				c.setWorking(true)
				defer c.setWorking(false)
			}
			if r.ContentLength != 0 { // the answer does not wait for a body
				w.Header().Set("Connection", "close")
			}
			h.ServeHTTP(w, r)
		}),
	}
}
