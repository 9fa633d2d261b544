package httpserver

import (
	"context"
	"encoding/json"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/metadata"
)

// remoteOf returns a Remote for a socket that talk serves.
func remoteOf(t *testing.T, talk func(context.Context, *client)) Remote {
	t.Helper()
	socket := filepath.Join(t.TempDir(), "s")
	listener, err := net.Listen("unix", socket)
	require.NoError(t, err)
	over := make(chan error, 1)
	go func() { over <- serve(t.Context(), []net.Listener{listener}, eachConn(talk)) }()
	t.Cleanup(func() { require.NoError(t, <-over) })
	return Remote{Socket: socket}
}

func supplies(s Source) func(context.Context, *client) {
	return Sources(func(context.Context, string) (Source, error) { return s, nil }).serveConn
}

func allPaths() []string { return append(slices.Collect(maps.Keys(checks)), "/patroni", "/metrics") }

// Nothing that an answer depends on is lost on the way from the source.
func TestSourceGivesTheSameAnswers(t *testing.T) {
	for name, l := range map[string]Snapshot{
		"primary":   primaryNode(),
		"standby":   standbyNode(),
		"no quorum": changed(primaryNode(), func(l *Snapshot) { l.Cluster.Quorum = false }),
		"demoted":   changed(primaryNode(), func(l *Snapshot) { l.Cluster.Leaving = true }),
		"maintenance": changed(primaryNode(), func(l *Snapshot) {
			l.Cluster.Quorum, l.Cluster.Maintenance = false, true
		}),
		"old": changed(primaryNode(), func(l *Snapshot) { l.Cluster.Asked = now.Add(-clusterValidity) }),
	} {
		far := handlerOf(remoteOf(t, supplies(local(t, l))))
		for _, path := range allPaths() {
			want, _, wantBody := ask(t, handler(t, l), "GET "+path+" HTTP/1.0\r\n\r\n")
			code, _, body := ask(t, far, "GET "+path+" HTTP/1.0\r\n\r\n")
			require.Equal(t, want, code, "%s %s", name, path)
			require.Equal(t, wantBody, body, "%s %s", name, path)
		}
	}
}

// The parameter that makes a standby site is not passed on, but its meaning is.
func TestSourceTellsOfAStandbySite(t *testing.T) {
	for remote, want := range map[string]int{"": 503, "host=192.0.2.10": 200} {
		f, l := survey.Survey{Taken: now, Node: "n1"}, standbyNode()
		f.Resource.Name, f.Resource.Params = "pgsqld", map[string]string{metadata.RemotePrimary: remote}
		l.Cluster = clusterOf(f, now)
		code, _, _ := ask(t, handlerOf(remoteOf(t, supplies(local(t, l)))), "GET /standby-leader HTTP/1.0\r\n\r\n")
		require.Equal(t, want, code, remote)
	}
}

func TestSourceKeepsTheParameters(t *testing.T) {
	l := changed(primaryNode(), func(l *Snapshot) { l.Cluster.Parameters = map[string]string{"start_opts": "hunter2"} })
	told, err := remoteOf(t, supplies(local(t, l))).Snapshot(t.Context())
	require.NoError(t, err)
	text, err := json.Marshal(told)
	require.NoError(t, err)
	require.Contains(t, string(text), "pgsqld")
	require.NotContains(t, string(text), "hunter2")
}

func TestNoAnswerOfTheSourceIs503(t *testing.T) {
	for name, s := range map[string]Source{
		"missing":  Remote{Socket: filepath.Join(t.TempDir(), "s")},
		"hangs up": remoteOf(t, func(context.Context, *client) {}),
		"garbage": remoteOf(t, func(_ context.Context, conn *client) {
			_, _ = conn.Write([]byte(`{"look":{"Database":{"running":true}},`))
		}),
	} {
		for _, path := range allPaths() {
			code, _, body := ask(t, handlerOf(s), "GET "+path+" HTTP/1.0\r\n\r\n")
			require.Equal(t, 503, code, "%s %s", name, path)
			require.Contains(t, body, "pgsqlms-http-source.socket")
		}
	}
}

// A source ends after its ten minutes, also in the middle of a query.
func TestNextSourceIsAsked(t *testing.T) {
	var ended atomic.Bool
	next := supplies(local(t, primaryNode()))
	s := remoteOf(t, func(ctx context.Context, conn *client) {
		if ended.Swap(true) {
			next(ctx, conn)
		}
	})
	code, _, _ := ask(t, handlerOf(s), "GET /primary HTTP/1.0\r\n\r\n")
	require.Equal(t, 200, code)
}
