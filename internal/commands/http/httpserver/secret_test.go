package httpserver

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// With "application_name= password=...", a standby's name is its password.
func TestTheDocumentShowsNoPassword(t *testing.T) {
	l := primaryNode()
	l.Database.Standbys = []Standby{{"password=hunter2", "streaming", "async"}}
	_, _, body := ask(t, handler(t, l), "GET /patroni HTTP/1.0\r\n\r\n")
	require.Contains(t, body, `"application_name":"password=`)
	require.NotContains(t, body, "hunter2")
}

// Every user of the node can ask the source.
func TestTheSourceRevealsNoPassword(t *testing.T) {
	l := primaryNode()
	l.Database.Standbys = []Standby{{"password=hunter2", "streaming", "async"}}
	told, err := remoteOf(t, supplies(local(t, l))).Snapshot(t.Context())
	require.NoError(t, err)
	require.Len(t, told.Database.Standbys, 1)
	require.NotContains(t, told.Database.Standbys[0].Name, "hunter2")
}
