package blackbox

import (
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// systemd passes its sockets on from file 3, and says so in the environment. Without a cluster nobody is a primary.
func TestHTTPAtSystemdsSocket(t *testing.T) {
	first, second := socketAt(t, "tcp", "127.0.0.1:0"), socketAt(t, "tcp", "127.0.0.1:0")
	cmd := activate(t, "http", []string{"HA_SBIN_DIR=" + t.TempDir(), "RUNTIME_DIRECTORY=" + t.TempDir()},
		first, second)
	for path, want := range map[string]int{
		"/primary": 503, "/replica?lag=1MB": 503, "/patroni": 200, "/nothing": 404, "/?lag=x": 400, "/metrics": 503,
	} {
		require.Equal(t, want, codeOf(t, first, path), path)
		require.Equal(t, want, codeOf(t, second, path), path)
	}
	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(t, cmd.Wait(), "it ends well when it is told to")
}

// With a source, the process that reads the requests runs none of Pacemaker's tools. Without an answer from there, no
// path is 200.
func TestHTTPWithASource(t *testing.T) {
	tools, shelves := toolsFor(t, ownCIB(t)), t.TempDir()
	source := socketAt(t, "unix", filepath.Join(t.TempDir(), "s"))
	activate(t, "http-source", []string{"HA_SBIN_DIR=" + tools, "RUNTIME_DIRECTORY=" + shelves}, source)
	front := func(command, source string) socket {
		port := socketAt(t, "tcp", "127.0.0.1:0")
		activate(t, command, []string{"HA_SBIN_DIR=" + t.TempDir(), "PGSQLMS_HTTP_SOURCE=" + source}, port)
		return port
	}
	for _, command := range []string{"http", "http --resource pgsqld"} {
		port := front(command, source.Addr().String())
		require.Equal(t, 200, codeOf(t, port, "/liveness"), command)
		require.Equal(t, 503, codeOf(t, port, "/primary"), command)
	}
	require.Equal(t, 503, codeOf(t, front("http --resource other", source.Addr().String()), "/patroni"))
	made, err := filepath.Glob(filepath.Join(shelves, "*other*"))
	require.NoError(t, err)
	require.Empty(t, made, "any user can name a resource")
	require.Equal(t, 503, codeOf(t, front("http", filepath.Join(tools, "missing")), "/patroni"))
}

// A second resource, even one before it in the CIB, does not take the checks of the first. It has checks of its own.
func TestHTTPWithASecondResource(t *testing.T) {
	cib, state := ownCIB(t), t.TempDir()
	tools := toolsFor(t, cib)
	boot := func() socket { // with an empty /run
		source, port := socketAt(t, "unix", filepath.Join(t.TempDir(), "s")), socketAt(t, "tcp", "127.0.0.1:0")
		activate(t, "http-source",
			[]string{"HA_SBIN_DIR=" + tools, "RUNTIME_DIRECTORY=" + t.TempDir(), "PGSQLMS_STATE_DIR=" + state}, source)
		activate(t, "http", []string{"PGSQLMS_HTTP_SOURCE=" + source.Addr().String()}, port)
		return port
	}
	text, err := os.ReadFile(cib)
	require.NoError(t, err)
	// Under another name the first has no record, so only its age tells it from the second.
	first := strings.ReplaceAll(string(text), `<primitive id="pgsqld"`, `<primitive id="one"`)
	require.NoError(t, os.WriteFile(cib, []byte(first), 0o644))
	require.Contains(t, bodyOf(t, boot(), "/patroni"), `"scope":"one"`)

	dir := t.TempDir()
	second := `<resources><clone id="a-clone"><primitive id="a" class="ocf" provider="heartbeat" type="pgsqlms">` +
		`<instance_attributes id="a-i"><nvpair id="a-1" name="pgdata" value="` + dir + `"/>` +
		`<nvpair id="a-2" name="pghost" value="` + dir + `"/><nvpair id="a-3" name="bindir" value="` + dir + `"/>` +
		`</instance_attributes></primitive></clone>`
	require.NoError(t, os.WriteFile(cib, []byte(strings.Replace(first, "<resources>", second, 1)), 0o644))
	port := boot()
	require.Contains(t, bodyOf(t, port, "/patroni"), `"scope":"one"`)
	require.Contains(t, bodyOf(t, port, "/patroni?resource=a"), `"scope":"a"`)
	require.Contains(t, bodyOf(t, port, "/patroni?resource=b"), `no resource "b"`)
}

// toolsFor returns a directory with the tools of a Pacemaker that has the CIB in this file.
func toolsFor(t *testing.T, cib string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for tool, script := range map[string]string{"cibadmin": "exec cat " + cib, "crm_node": "echo n1"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, tool), []byte("#!/bin/sh\n"+script+"\n"), 0o755))
	}
	return dir
}

// ownCIB writes a healthy cluster's CIB that names neither the user nor the paths of this machine's PostgreSQL.
func ownCIB(t *testing.T) (file string) {
	t.Helper()
	text, err := os.ReadFile("../../internal/crm/testdata/healthy.cib.xml")
	require.NoError(t, err)
	owner, err := systemUser()
	require.NoError(t, err)
	dir := t.TempDir()
	own := strings.NewReplacer(`"/usr/lib/`, `"`+dir+"/", `"/var/`, `"`+dir+"/", "=/etc/", "="+dir+"/",
		`name="pgdata"`, `name="system_user" value="`+owner.Username+`"/><nvpair id="p" name="pgdata"`)
	file = filepath.Join(dir, "cib.xml")
	require.NoError(t, os.WriteFile(file, []byte(own.Replace(string(text))), 0o644))
	return file
}

// socket listens, and can be passed on.
type socket interface {
	net.Listener
	File() (*os.File, error)
}

func socketAt(t *testing.T, network, address string) socket {
	t.Helper()
	listener, err := net.Listen(network, address)
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	return listener.(socket)
}

// activate runs a command as systemd does for a socket unit.
func activate(t *testing.T, command string, env []string, sockets ...socket) *exec.Cmd {
	t.Helper()
	cmd := exec.Command("/bin/sh", "-c", `LISTEN_PID=$$ exec "$0" `+command, agentPath())
	cmd.Env = append([]string{"LISTEN_FDS=" + strconv.Itoa(len(sockets)), "PGSQLMS_STATE_DIR=" + t.TempDir()}, env...)
	for _, s := range sockets {
		file, err := s.File()
		require.NoError(t, err)
		t.Cleanup(func() { file.Close() })
		cmd.ExtraFiles = append(cmd.ExtraFiles, file)
	}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill() })
	return cmd
}

func codeOf(t *testing.T, at socket, path string) int {
	t.Helper()
	code, _ := answerOf(t, at, path)
	return code
}

func bodyOf(t *testing.T, at socket, path string) string {
	t.Helper()
	_, body := answerOf(t, at, path)
	return body
}

func answerOf(t *testing.T, at socket, path string) (code int, body string) {
	t.Helper()
	client := http.Client{Timeout: time.Minute}
	r, err := client.Get("http://" + at.Addr().String() + path)
	require.NoError(t, err)
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	require.NoError(t, err)
	return r.StatusCode, string(text)
}

// inetd, and systemd with Accept=yes, pass a connection on as standard input and output.
func TestHTTPOfOneConnection(t *testing.T) {
	cmd := exec.Command(agentPath(), "http")
	cmd.Env = []string{"HA_SBIN_DIR=" + t.TempDir(), "RUNTIME_DIRECTORY=" + t.TempDir()}
	cmd.Stdin = strings.NewReader("OPTIONS /primary HTTP/1.0\r\n\r\n")
	out, err := cmd.Output()
	require.NoError(t, err)
	require.True(t, strings.HasPrefix(string(out), "HTTP/1.0 503 Service Unavailable\r\n"), "%s", out)
}
