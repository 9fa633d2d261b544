package check

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/survey"
)

// systemctlSaying returns a fake systemctl that reports a socket with these addresses.
func systemctlSaying(t *testing.T, enabled string, addresses ...string) string {
	t.Helper()
	script := "#!/bin/sh\n[ $1 = show ] || { echo " + enabled + "; exit; }\n"
	for _, address := range addresses {
		script += "echo 'Listen=" + address + " (Stream)'\n"
	}
	path := filepath.Join(t.TempDir(), "systemctl")
	require.NoError(t, os.WriteFile(path, []byte(script), 0o755))
	return path
}

func TestHealthSocket(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, r.URL.Path, http.StatusServiceUnavailable)
	}))
	defer server.Close()
	mute, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer mute.Close()
	answers := server.Listener.Addr().String()
	// a connection there reaches the socket of before
	changed := fmt.Sprintf("0.0.0.0:%d", server.Listener.Addr().(*net.TCPAddr).Port)

	ctx, cancel := context.WithTimeout(t.Context(), survey.CheckWait+time.Second)
	defer cancel()
	s, err := healthSocket(ctx, systemctlSaying(t, "disabled", answers))
	require.NoError(t, err)
	require.Zero(t, s)

	s, err = healthSocket(ctx, systemctlSaying(t, "enabled", answers, changed, mute.Addr().String()))
	require.NoError(t, err)
	require.Len(t, s.Ports, 3)
	require.Equal(t, HealthPort{Address: answers, Code: 503, Said: "/liveness"}, s.Ports[0])
	require.ErrorIs(t, s.Ports[1].Err, ErrPortClosed)
	require.ErrorIs(t, s.Ports[2].Err, os.ErrDeadlineExceeded)

	require.ErrorIs(t, listensHere(netip.MustParseAddrPort("203.0.113.77:8008")), ErrForeignAddress)
}
