package httpserver

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// handler returns a Handler that answers from a fixed snapshot.
func handler(t testing.TB, l Snapshot) *Handler { return handlerOf(local(t, l)) }

func handlerOf(s Source) *Handler {
	only := func(context.Context, string) (Source, error) { return s, nil }
	return &Handler{Version: "1.2.3", Sources: only, Now: func() time.Time { return now }}
}

func local(t testing.TB, l Snapshot) *Local {
	t.Helper()
	kept := func(v any) *Cache {
		text, err := json.Marshal(v)
		require.NoError(t, err)
		return &Cache{Fresh: time.Hour, kept: text, at: time.Now()}
	}
	return &Local{
		Prober:   Prober{Now: func() time.Time { return now }},
		Clusters: kept(l.Cluster), Databases: kept(l.Database),
		Measure: func(context.Context) []byte { return []byte("up 1\n") }, MetricsCache: &Cache{Wait: time.Minute},
	}
}

// ask gives a handler one request, and reads what it answers.
func ask(t testing.TB, h http.Handler, request string) (code int, header http.Header, body string) {
	t.Helper()
	var out bytes.Buffer
	Once(t.Context(), strings.NewReader(request), &out, h)
	method, _, _ := strings.Cut(request, " ")
	r, err := http.ReadResponse(bufio.NewReader(&out), &http.Request{Method: method})
	require.NoError(t, err, "%q", request)
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	require.NoError(t, err)
	return r.StatusCode, r.Header, string(text)
}

// listening serves at a port until the test ends.
func listening(t *testing.T, h http.Handler) (address string) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	over := make(chan error, 1)
	go func() { over <- serve(t.Context(), []net.Listener{listener}, serveHTTP(h)) }()
	t.Cleanup(func() { require.NoError(t, <-over) })
	return listener.Addr().String()
}

// askAt sends a request as it is.
func askAt(t *testing.T, address, request string) (code int) {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	require.NoError(t, err)
	defer conn.Close()
	_, err = io.WriteString(conn, request)
	require.NoError(t, err)
	require.NoError(t, conn.(*net.TCPConn).CloseWrite())
	r, err := http.ReadResponse(bufio.NewReader(conn), nil)
	require.NoError(t, err, "%.60q", request)
	_ = r.Body.Close() // HEAD has none
	return r.StatusCode
}

// Standard input and a port give the same answers.
func TestRequests(t *testing.T) {
	address := listening(t, handler(t, primaryNode()))
	for request, want := range map[string]int{
		"GET / HTTP/1.0\r\n\r\n":                                            200, // HAProxy's own form
		"OPTIONS / HTTP/1.0\r\n\r\n":                                        200,
		"HEAD /primary HTTP/1.1\r\nHost: n1\r\n\r\n":                        200,
		"GET /replica HTTP/1.1\r\nHost: n1\r\n\r\n":                         503,
		"OPTIONS /replica?lag=10MB HTTP/1.0\r\n\r\n":                        503,
		"GET /patroni HTTP/1.0\r\n\r\n":                                     200,
		"GET /metrics HTTP/1.0\r\n\r\n":                                     200,
		"GET /replica?lag=much HTTP/1.0\r\n\r\n":                            400,
		"GET /replica?lag=%zz HTTP/1.0\r\n\r\n":                             400,
		"OPTIONS * HTTP/1.1\r\nHost: www\r\n\r\n":                           503,
		"OPTIONS OPTIONS/master HTTP/1.0\r\n\r\n":                           200, // of "option httpchk OPTIONS/master"
		"OPTIONS OPTIONS/replica HTTP/1.0\r\n\r\n":                          503,
		"OPTIONS GET/primary?lag=1MB HTTP/1.0\r\n\r\n":                      200,
		"OPTIONS master HTTP/1.0\r\n\r\n":                                   200,
		"OPTIONS GET HTTP/1.0\r\n\r\n":                                      404,
		"GET/primary HTTP/1.0\r\n\r\n":                                      200,
		"GET /primary HTTP/1.1\r\n\r\n":                                     200,
		"GET /primary HTTP/1.1\r\nHost: a b\r\nHost: c\r\nnonsense\r\n\r\n": 200,
		"\r\nGET  //primary/  HTTP/1.1\n\n":                                 200,
		"GET /replica/ HTTP/1.0\r\n\r\n":                                    503,
		"GET http://n1:8008/replica HTTP/1.1\r\n\r\n":                       503,
		"GET http://n1:8008/primary/?lag=1 HTTP/1.1\r\n\r\n":                200,
		"GET /primary?tag_dc=west HTTP/1.0\r\n\r\n":                         503,
		"GET /readiness/?mode=writ HTTP/1.0\r\n\r\n":                        503,
		"GET /health?mode=full HTTP/1.0\r\n\r\n":                            200,
		"GET /primary?mode=tcp HTTP/1.0\r\n\r\n":                            200,
		"GET /read-only?replication_state=stopped HTTP/1.0\r\n\r\n":         503,
		"GET /primary?_=1 HTTP/1.0\r\n\r\n":                                 200,
		"GET /health?t=1 HTTP/1.0\r\n\r\n":                                  200,
		"GET /metrics?t=1 HTTP/1.0\r\n\r\n":                                 200,
		"GET /nothing HTTP/1.0\r\n\r\n":                                     404,
		"GET /primary/../../etc/passwd HTTP/1.0\r\n\r\n":                    404,
		"POST /restart HTTP/1.0\r\nContent-Length: 2\r\n\r\n{}":             405,
		"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n":                                  405,
		"hello\r\n\r\n":                                                     400,
		"GET / HTTP/1.0":                                                    400,
		"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03\r\n\r\n":              400, // TLS
		"GET /" + strings.Repeat("a", 2000) + " HTTP/1.0\r\n\r\n":           414,
		"GET /" + strings.Repeat("a", 20000) + " HTTP/1.0\r\n\r\n":          431,
		"GET / HTTP/1.0\r\nX: " + strings.Repeat("a", 20000) + "\n":         431,
	} {
		code, _, body := ask(t, handler(t, primaryNode()), request)
		require.Equal(t, want, code, "%.60q", request)
		require.Equal(t, want, askAt(t, address, request), "at a port: %.60q", request)
		if strings.HasPrefix(request, "HEAD") || strings.HasPrefix(request, "OPTIONS /") {
			require.Empty(t, body, request)
		}
	}
	_, header, _ := ask(t, handler(t, primaryNode()), "PUT / HTTP/1.0\r\n\r\n")
	require.Equal(t, "GET, HEAD, OPTIONS", header.Get("Allow"))
}

// Releases have answered these. A load balancer that is set up with one of them must not lose its nodes at an upgrade.
func TestAParameterThatIsNoConditionChangesNoAnswer(t *testing.T) {
	for role, node := range map[string]Snapshot{"primary": primaryNode(), "standby": standbyNode()} {
		h := handler(t, node)
		for _, path := range append(slices.Collect(maps.Keys(checks)), "/patroni", "/metrics") {
			for _, method := range methods {
				for _, asked := range []string{"?", "?lag=0&", "?lag=much&", "?mode=writ&", "?tag_dc=west&"} {
					want, _, wantBody := ask(t, h, method+" "+path+strings.TrimRight(asked, "?&")+" HTTP/1.0\r\n\r\n")
					for _, parameter := range []string{"_=1", "t=1&t=2", "probe", "from=http://lb/a"} {
						code, _, body := ask(t, h, method+" "+path+asked+parameter+" HTTP/1.0\r\n\r\n")
						require.Equal(t, want, code, "%s %s%s%s on a %s", method, path, asked, parameter, role)
						require.Equal(t, wantBody, body)
					}
				}
			}
		}
	}
}

// The fields are Patroni's, and none reveals anything that would help an intruder.
func TestDocument(t *testing.T) {
	l := primaryNode()
	l.Cluster.Parameters, l.Cluster.Record = map[string]string{"pgdata": "/secret/place"}, "serial=1"
	l.Database.Standbys = []Standby{{"n2", "streaming", "quorum"}}
	code, header, body := ask(t, handler(t, l), "GET /patroni HTTP/1.0\r\n\r\n")
	require.Equal(t, 200, code)
	require.Equal(t, "application/json", header.Get("Content-Type"))
	require.JSONEq(t, `{"state": "running", "role": "primary", "timeline": 3, "xlog": {"location": 83886080},
		"replication": [{"application_name": "n2", "state": "streaming", "sync_state": "quorum"}],
		"dcs_last_seen": 1795269600, "patroni": {"version": "1.2.3", "scope": "pgsqld", "name": "n1"}}`, body)
	_, _, body = ask(t, handler(t, standbyNode()), "GET /replica HTTP/1.0\r\n\r\n")
	require.JSONEq(t, `{"state": "running", "role": "replica", "timeline": 3, "replication_state": "streaming", "sync_standby": true,
		"xlog": {"received_location": 83886080, "replayed_location": 83820544, "paused": false},
		"dcs_last_seen": 1795269600, "patroni": {"version": "1.2.3", "scope": "pgsqld", "name": "n1"}}`, body)
}

// A silent client times out, and neither it nor one that only checks the port gets an answer.
func TestSilentClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent, other := net.Pipe()
		defer other.Close()
		var out bytes.Buffer
		began := time.Now()
		Once(t.Context(), silent, &out, handler(t, primaryNode()))
		require.Equal(t, requestWait, time.Since(began))
		Once(t.Context(), strings.NewReader(""), &out, handler(t, primaryNode()))
		require.Equal(t, requestWait, time.Since(began))
		require.Empty(t, out.String())
	})
}

// Without current metrics the answer is 503, so that Prometheus stores nothing.
func TestNoMetrics(t *testing.T) {
	s := local(t, primaryNode())
	s.Measure = func(context.Context) []byte { return nil }
	code, _, _ := ask(t, handlerOf(s), "GET /metrics HTTP/1.0\r\n\r\n")
	require.Equal(t, 503, code)

	old, err := json.Marshal(cachedMetrics{now.Add(-clusterValidity), "up 1\n"})
	require.NoError(t, err)
	s.MetricsCache = &Cache{kept: old, Wait: time.Millisecond}
	s.Measure = func(context.Context) []byte { <-t.Context().Done(); return nil }
	code, _, _ = ask(t, handlerOf(s), "GET /metrics HTTP/1.0\r\n\r\n")
	require.Equal(t, 503, code, "the last ones are old, and new ones do not come")
}

func TestListen(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	over := make(chan error, 1)
	go func() { over <- serve(ctx, []net.Listener{listener}, serveHTTP(handler(t, primaryNode()))) }()
	for path, want := range map[string]int{"/primary": 200, "/replica": 503, "/nothing": 404} {
		r, err := http.Get("http://" + listener.Addr().String() + path)
		require.NoError(t, err)
		require.NoError(t, r.Body.Close())
		require.Equal(t, want, r.StatusCode, path)
	}
	cancel()
	require.NoError(t, <-over)
	_, err = net.Dial("tcp", listener.Addr().String())
	require.Error(t, err)
}

// A connection serves several requests, and a body is not taken for one.
func TestConnectionIsKept(t *testing.T) {
	conn, err := net.Dial("tcp", listening(t, handler(t, primaryNode())))
	require.NoError(t, err)
	defer conn.Close()
	const body = "GET /primary HTTP/1.1\r\n\r\n"
	_, err = io.WriteString(conn,
		body+"OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n"+
			"GET /replica/ HTTP/1.1\r\nHost: a\r\nContent-Length: 25\r\n\r\n"+body)
	require.NoError(t, err)
	answers := bufio.NewReader(conn)
	for _, want := range []int{200, 503, 503} {
		r, err := http.ReadResponse(answers, nil)
		require.NoError(t, err)
		_, err = io.Copy(io.Discard, r.Body)
		require.NoError(t, err)
		require.NoError(t, r.Body.Close())
		require.Equal(t, want, r.StatusCode)
	}
	_, err = answers.ReadByte()
	require.ErrorIs(t, err, io.EOF)
}

// Any input gets a valid response, or none.
func FuzzRequest(f *testing.F) {
	for _, seed := range []string{
		"GET /primary HTTP/1.0\r\n\r\n", "HEAD /replica?lag=1MB HTTP/1.1\r\nHost: a\r\n\r\n",
		"OPTIONS * HTTP/1.1\r\n\r\n", "GET http://a/sync HTTP/1.1\n\n", "GET /?lag=\x00",
	} {
		f.Add([]byte(seed))
	}
	h := handler(f, standbyNode())
	f.Fuzz(func(t *testing.T, request []byte) {
		var out bytes.Buffer
		Once(t.Context(), bytes.NewReader(request), &out, h)
		if out.Len() == 0 {
			return
		}
		r, err := http.ReadResponse(bufio.NewReader(&out), nil)
		require.NoError(t, err)
		require.Contains(t, []int{200, 400, 404, 405, 414, 417, 431, 501, 503, 505}, r.StatusCode)
		require.NoError(t, r.Body.Close())
	})
}
