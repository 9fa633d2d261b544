package httpserver

import (
	"context"
	"io"
	"net"
	"net/http"
)

// Once answers a single request from in, as when systemd starts a process for each connection.
func Once(ctx context.Context, in io.Reader, out io.Writer, h http.Handler) {
	near, far := net.Pipe() // it has the deadlines that a file may lack
	go func() {
		_, _ = io.Copy(far, in)
		far.Close()
	}()
	ctx, over := context.WithCancel(ctx)
	defer over()
	s := httpServer(h)
	s.SetKeepAlivesEnabled(false)
	s.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateClosed {
			over()
		}
	}
	_ = s.Serve(lenient{door{&single{stdio{near, out}}, &places{}}}) // it returns once the connection is accepted
	<-ctx.Done()
}

// stdio is a connection that writes to another place than it reads from.
type stdio struct {
	net.Conn
	out io.Writer
}

func (s stdio) Write(text []byte) (int, error) { return s.out.Write(text) }

// single is a listener with one connection.
type single struct{ conn net.Conn }

func (l *single) Accept() (conn net.Conn, err error) {
	if conn, l.conn = l.conn, nil; conn == nil {
		err = net.ErrClosed
	}
	return conn, err
}

func (*single) Close() error { return nil }

func (*single) Addr() net.Addr { return &net.UnixAddr{} }
