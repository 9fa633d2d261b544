package httpserver

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// checkWait is the time that HAProxy has for a check in the manual.
const checkWait = 2 * time.Second

// connect opens a connection that sends a text, and stays open until the test ends.
func connect(t *testing.T, network, address, text string) net.Conn {
	t.Helper()
	conn, err := net.Dial(network, address)
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	_, err = io.WriteString(conn, text)
	require.NoError(t, err)
	return conn
}

func codeAt(conn net.Conn, wait time.Duration) (int, error) {
	_ = conn.SetReadDeadline(time.Now().Add(wait))
	r, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return 0, err
	}
	return r.StatusCode, r.Body.Close()
}

const askPrimary = "GET /primary HTTP/1.1\r\nHost: n1\r\n\r\n"

func TestNoIdleOrSlowClientKeepsACheckOut(t *testing.T) {
	node, chunk := handler(t, primaryNode()), []byte(strings.Repeat("a", 64<<10))
	h := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/large" {
			node.ServeHTTP(w, r)
			return
		}
		_ = r.Context().Value(connKey{}).(*mendedConn).Conn.(*net.TCPConn).SetWriteBuffer(1)
		for range 64 {
			_, _ = w.Write(chunk)
		}
	})
	for name, sent := range map[string]string{
		"silent":           "",
		"idle":             askPrimary,
		"half a request":   "GET /primary HTTP/1.1\r\nHo",
		"half of the next": askPrimary + "GET /prim",
		"half a body":      "GET /primary HTTP/1.1\r\nContent-Length: 9\r\n\r\na",
		"does not read":    "GET /large HTTP/1.0\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			address := listening(t, h)
			oldest := connect(t, "tcp", address, "")
			for range maxClients + 50 {
				connect(t, "tcp", address, sent)
			}
			code, err := codeAt(connect(t, "tcp", address, askPrimary), checkWait)
			require.NoError(t, err)
			require.Equal(t, 200, code)
			_, err = codeAt(oldest, checkWait)
			require.ErrorIs(t, err, io.ErrUnexpectedEOF, "the number of connections is limited")
		})
	}
}

func TestNoSilentUserKeepsACheckFromTheSource(t *testing.T) {
	source := remoteOf(t, supplies(local(t, primaryNode())))
	for range maxClients + 50 {
		connect(t, "unix", source.Socket, "")
	}
	began := time.Now()
	_, err := source.Snapshot(t.Context())
	require.NoError(t, err)
	require.Less(t, time.Since(began), checkWait)
}

func TestACheckThatIsBeingAnsweredKeepsItsPlace(t *testing.T) {
	begun, release := make(chan struct{}), make(chan struct{})
	address := listening(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { close(begun); <-release }))
	check := connect(t, "tcp", address, askPrimary)
	<-begun
	oldest := connect(t, "tcp", address, "")
	for range maxClients {
		connect(t, "tcp", address, "")
	}
	_, err := codeAt(oldest, checkWait)
	close(release)
	require.ErrorIs(t, err, io.ErrUnexpectedEOF)
	_, err = codeAt(check, checkWait)
	require.NoError(t, err)
}

// Checks beyond the limit wait for a place.
func TestABurstOfChecksIsAnswered(t *testing.T) {
	release := make(chan struct{})
	address := listening(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-release }))
	var all sync.WaitGroup
	for range maxClients + 50 {
		conn := connect(t, "tcp", address, "GET / HTTP/1.0\r\n\r\n")
		all.Go(func() {
			_, err := codeAt(conn, time.Minute)
			assert.NoError(t, err)
		})
	}
	close(release)
	all.Wait()
}

// The process ends every ten minutes, and no check may fail for that.
func TestAnAcceptedConnectionIsAnsweredAtTheEnd(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	ctx, end := context.WithCancel(t.Context())
	closed, over := make(chan struct{}), make(chan error, 1)
	talk := serveHTTP(handler(t, primaryNode()))
	go func() {
		over <- serve(ctx, []net.Listener{listener}, func(ctx context.Context, d door) error {
			defer close(closed)
			return talk(ctx, d)
		})
	}()
	late := connect(t, "tcp", listener.Addr().String(), "")
	require.Equal(t, 200, askAt(t, listener.Addr().String(), askPrimary), "so the earlier one is accepted")
	end()
	<-closed
	require.Empty(t, over)
	_, err = io.WriteString(late, askPrimary)
	require.NoError(t, err)
	code, err := codeAt(late, checkWait)
	require.NoError(t, err)
	require.Equal(t, 200, code)
	require.NoError(t, <-over)
}
