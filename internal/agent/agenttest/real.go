//go:build realpg

package agenttest

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/sys/runner"
)

// RealAgent returns an agent with a running standby, fresh from initdb, with these settings. It needs root. The cluster
// is a fake.
func RealAgent(t *testing.T, settings string) RealInstance {
	a := NewRealAgent(t)
	a.Run(t, "initdb", "-D", a.Conf.DataDir, "-A", "peer", "--no-sync", "--no-locale")
	a.Configure(t, "listen_addresses = ''\nshared_buffers = 4MB\n"+settings)
	require.NoError(t, a.Server.StartStandby(t.Context()))
	return a
}

// RealInstance is an agent with helpers that act on its real instance.
type RealInstance struct{ *Agent }

// binDirOverride is read at start-up, because a connection removes all variables that libpq might know from the
// environment.
var binDirOverride = os.Getenv("PGSQLMS_BINDIR")

// NewRealAgent returns an agent whose data directory does not exist yet.
func NewRealAgent(t *testing.T) RealInstance {
	user, err := runner.LookupUser(t.Context(), "postgres")
	require.NoError(t, err)
	bin := binDirOverride
	if bin == "" {
		found, err := filepath.Glob("/usr/lib/postgresql/*/bin")
		require.NoError(t, err)
		require.NotEmpty(t, found, "no PostgreSQL below /usr/lib/postgresql, and PGSQLMS_BINDIR is not set")
		bin = found[len(found)-1]
	}
	dir, err := os.MkdirTemp("", "pg-") // short, for the path of the socket
	require.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	require.NoError(t, os.Chmod(dir, 0o755))
	require.NoError(t, os.Chown(dir, int(user.UID), int(user.GID)))

	data := filepath.Join(dir, "data")
	a, _ := New(map[string]string{})
	*a.Conf = action.Config{
		BinDir: bin, PGData: data, DataDir: data, Host: dir, Port: 5432,
		User: user, LogPath: filepath.Join(dir, "log"),
	}
	a.UseRunDir(t.TempDir())
	a.Req.Deadline = time.Now().Add(time.Minute)
	a.UseInstance()
	t.Cleanup(func() {
		_ = a.DB.Shutdown(context.Background(), pg.Kill)
		require.NoError(t, a.Server.EndOrphans(context.Background()))
		if t.Failed() {
			log, _ := os.ReadFile(a.Conf.LogPath)
			t.Logf("%s", log)
		}
	})
	return RealInstance{a}
}

// Run runs one of PostgreSQL's programs as the system user, and returns its output.
func (a RealInstance) Run(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := runner.Run(t.Context(), runner.Cmd{
		Path: filepath.Join(a.Conf.BinDir, name), Args: args, Env: []string{"PGHOST=" + a.Conf.Host},
		User: &a.Conf.User,
	})
	require.NoError(t, err)
	require.Zero(t, out.Code, "%s %s", out.Stdout, out.Stderr)
	return strings.TrimSpace(out.Stdout)
}

// SQL runs statements with psql, and returns their output.
func (a RealInstance) SQL(t *testing.T, text string) string {
	t.Helper()
	return a.Run(t, "psql", "-XAtqc", text, "postgres")
}

// AwaitSQL waits until a query returns want.
func (a RealInstance) AwaitSQL(t *testing.T, text, want string) {
	t.Helper()
	require.Eventually(t, func() bool { return a.SQL(t, text) == want }, time.Minute, timing.PollInterval, text)
}

// Configure adds settings, which override earlier ones, for the next start or reload.
func (a RealInstance) Configure(t *testing.T, settings string) {
	t.Helper()
	f, err := os.OpenFile(filepath.Join(a.Conf.DataDir, "postgresql.auto.conf"), os.O_APPEND|os.O_WRONLY, 0)
	require.NoError(t, err)
	defer f.Close()
	if a.Before13(t) {
		settings = strings.ReplaceAll(settings, "wal_keep_size = '1GB'", "wal_keep_segments = 64")
	}
	_, err = f.WriteString("unix_socket_directories = '" + a.Conf.Host + "'\n" + settings)
	require.NoError(t, err)
}

// Before13 reports whether PostgreSQL is 12, where a reload changes neither primary_conninfo nor a replay delay in
// progress.
func (a RealInstance) Before13(t *testing.T) bool {
	t.Helper()
	version, err := os.ReadFile(filepath.Join(a.Conf.DataDir, "PG_VERSION"))
	require.NoError(t, err)
	return strings.TrimSpace(string(version)) == "12"
}

// NeedsReload skips the test on PostgreSQL 12; see Before13.
func (a RealInstance) NeedsReload(t *testing.T) {
	t.Helper()
	if a.Before13(t) {
		t.Skip("PostgreSQL 12: a reload does not change what this test changes")
	}
}

// Promoted promotes the instance and waits until it is a primary.
func (a RealInstance) Promoted(t *testing.T) {
	t.Helper()
	require.NoError(t, a.DB.Promote(t.Context()))
	require.Eventually(t, func() bool {
		status, err := a.Server.AwaitStatus(t.Context())
		return err == nil && !status.InRecovery
	}, time.Minute, timing.PollInterval)
}

// Down shuts the instance down and waits until none of its processes runs.
func (a RealInstance) Down(t *testing.T, how pg.ShutdownMode) {
	t.Helper()
	require.NoError(t, a.DB.Shutdown(t.Context(), how))
	require.Eventually(t, func() bool {
		p, err := a.DB.Processes()
		return err == nil && !p.Running()
	}, time.Minute, timing.PollInterval)
}

// Copied returns another instance with a copy of this one's data. This one must be down.
func (a RealInstance) Copied(t *testing.T) RealInstance {
	t.Helper()
	b := NewRealAgent(t)
	out, err := exec.CommandContext(t.Context(), "cp", "-a", a.Conf.DataDir, b.Conf.DataDir).CombinedOutput()
	require.NoError(t, err, "%s", out)
	b.Configure(t, "")
	return b
}

// ReceiveAs connects a WAL receiver that confirms what it has flushed, and does not connect again. It uses TCP if the
// instance listens on an address. ReceiveAs returns its PID.
func (a RealInstance) ReceiveAs(t *testing.T, name, directory string) int {
	directory = filepath.Join(a.Conf.Host, directory)
	_, err := runner.Run(t.Context(), runner.Cmd{Path: "/bin/mkdir", Args: []string{directory}, User: &a.Conf.User})
	require.NoError(t, err)
	host := cmp.Or(a.SQL(t, "SHOW listen_addresses"), a.Conf.Host)
	return a.Spawn(t, "pg_receivewal", "--synchronous", "--no-loop", "-D", directory, "-d",
		"host="+host+" application_name="+name)
}

// Spawn starts a program of PostgreSQL, which runs until the end of the test at most, and returns its PID.
func (a RealInstance) Spawn(t *testing.T, program string, args ...string) int {
	t.Helper()
	started, err := runner.Start(t.Context(), runner.Cmd{
		Path: filepath.Join(a.Conf.BinDir, program), Args: args, User: &a.Conf.User,
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = syscall.Kill(started.Pid, syscall.SIGKILL); <-started.Done() })
	return started.Pid
}
