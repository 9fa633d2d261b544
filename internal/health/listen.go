package health

import (
	"context"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"
)

const (
	// mostClients are more than a cluster's load balancers and monitoring have connections at a time. Others wait.
	mostClients = 256

	// answerWait is more than an answer takes.
	answerWait = 15 * time.Second

	// idleWait is how long a connection is kept for a next request.
	idleWait = 30 * time.Second

	// unreadWait is for the request of a connection that has just been accepted: a server that ends reads no more.
	unreadWait = 200 * time.Millisecond

	// lastWait is what requests under way get when the server ends.
	lastWait = time.Second
)

// Listen answers at an address until ctx ends.
func Listen(ctx context.Context, address string, h http.Handler) error {
	var config net.ListenConfig
	listener, err := config.Listen(ctx, "tcp", address)
	if err != nil {
		return err
	}
	return serve(ctx, listener, h)
}

// systemdLife is how long a process answers that systemd has started for its socket. The next request starts the next one, so
// that an upgrade of the package is in use soon, and nothing runs where nobody asks.
const systemdLife = 10 * time.Minute

// ListenForSystemd answers at the socket that systemd has passed on, as sd_listen_fds(3) says, for a while. passed is false if there
// is none: with Accept=yes, what is passed is a connection.
func ListenForSystemd(ctx context.Context, environment []string, h http.Handler) (passed bool, err error) {
	const first = 3
	if !slices.Contains(environment, "LISTEN_PID="+strconv.Itoa(os.Getpid())) || !slices.Contains(environment, "LISTEN_FDS=1") {
		return false, nil
	}
	if listens, err := syscall.GetsockoptInt(first, syscall.SOL_SOCKET, syscall.SO_ACCEPTCONN); err != nil || listens == 0 {
		return false, nil //nolint:nilerr // it is something else
	}
	f := os.NewFile(first, "systemd's socket")
	listener, err := net.FileListener(f)
	f.Close()
	if err != nil {
		return true, err
	}
	ctx, cancel := context.WithTimeout(ctx, systemdLife)
	defer cancel()
	return true, serve(ctx, listener, h)
}

func serve(ctx context.Context, listener net.Listener, h http.Handler) error {
	server := http.Server{
		Handler: h, MaxHeaderBytes: maxRequest, ReadTimeout: requestWait, WriteTimeout: answerWait, IdleTimeout: idleWait,
		ErrorLog: log.New(io.Discard, "", 0), // of strangers' requests
	}
	over := make(chan struct{})
	go func() {
		defer close(over)
		<-ctx.Done()
		_ = listener.Close() // systemd keeps later connections for the next process
		time.Sleep(unreadWait)
		bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastWait)
		defer cancel()
		if server.Shutdown(bounded) != nil {
			_ = server.Close() // what is still under way breaks off
		}
	}()
	if err := server.Serve(&limited{listener, make(chan struct{}, mostClients)}); ctx.Err() == nil {
		return err
	}
	<-over
	return nil
}

// limited is a listener with so many connections at a time as places has room.
type limited struct {
	net.Listener
	places chan struct{}
}

func (l *limited) Accept() (net.Conn, error) {
	l.places <- struct{}{}
	c, err := l.Listener.Accept()
	if err != nil {
		<-l.places
		return nil, err
	}
	return &placed{Conn: c, leave: l.places}, nil
}

// placed gives its place back when it is closed the first time.
type placed struct {
	net.Conn
	leave chan struct{}
	once  sync.Once
}

func (c *placed) Close() error {
	err := c.Conn.Close()
	c.once.Do(func() { <-c.leave })
	return err
}
