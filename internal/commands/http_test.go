package commands

import (
	"bytes"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
)

func TestHTTPWithoutACluster(t *testing.T) {
	env := []string{"HA_SBIN_DIR=/nowhere", "RUNTIME_DIRECTORY=" + t.TempDir()}
	for request, want := range map[string]string{
		"GET /primary HTTP/1.0\r\n\r\n":     "HTTP/1.0 503 ",
		"GET /liveness HTTP/1.0\r\n\r\n":    "HTTP/1.0 503 ",
		"GET /metrics HTTP/1.0\r\n\r\n":     "HTTP/1.0 503 ",
		"OPTIONS /nothing HTTP/1.0\r\n\r\n": "HTTP/1.0 404 ",
	} {
		var out, errout bytes.Buffer
		code := Run(t.Context(), cli.Process{
			Args: []string{"http"}, Environ: env, Stdin: strings.NewReader(request), Stdout: &out, Stderr: &errout,
		})
		require.Equal(t, cli.ExitWell, code, errout.String())
		require.Regexp(t, "^"+want, out.String(), request)
	}
}

func TestHTTPCommandLine(t *testing.T) {
	for _, args := range [][]string{{"http", "8008"}, {"http", "--listen", "8008"}, {"http", "--output", "json"}} {
		r := runCommand(t, nil, args...)
		require.Equal(t, cli.ExitUsage, r.code, args)
		require.Contains(t, r.errout, "to do: pgsqlms http --help", args)
	}
	var errout bytes.Buffer
	require.Equal(t, cli.ExitUsage,
		Run(t.Context(), cli.Process{Args: []string{"http"}, Asks: true, Stdout: &errout, Stderr: &errout}),
		"a person would wait for ever")
	require.Contains(t, errout.String(), "--listen ADDRESS")
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()
	r := runCommand(t, nil, "http", "--listen", taken.Addr().String())
	require.Equal(t, cli.ExitUnknown, r.code)
	require.Contains(t, r.errout, "address already in use")
}
