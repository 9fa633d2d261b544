//go:build realpg

package pg

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/pgtest"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
)

// These tests start real servers. They run as root, because acting as another
// user is half of what they test, and they fail where PostgreSQL is missing: a
// suite that skips itself proves nothing.

const serverPort = 5432 // of the sockets' names; nothing listens on TCP

var here pgtest.Machine

func TestMain(m *testing.M) {
	os.Exit(here.Run(m))
}

// reloadRedirects is why many tests need more than PostgreSQL 12.
const reloadRedirects = "a reload changes primary_conninfo"

// since skips the test on PostgreSQL versions before major.
func since(t *testing.T, major int, what string) {
	t.Helper()
	if here.Major < major {
		t.Skipf("PostgreSQL %d: %s from %d on", here.Major, what, major)
	}
}

// printed returns an LSN as the server writes it in a message.
func printed(lsn wal.LSN) string {
	if here.Major >= 19 {
		return fmt.Sprintf("%X/%08X", uint64(lsn>>32), uint32(lsn))
	}
	return lsn.String()
}

// emptyBinDir makes a directory for programs below top, from which a copy of the server finds its libraries and shared
// files.
func emptyBinDir(t *testing.T, top string) string {
	t.Helper()
	original := must(filepath.EvalSymlinks(here.Bin))
	root, bin, share := filepath.Dir(original), "bin", "share"
	if n := strings.Index(original, "/usr/lib/postgresql/"); n >= 0 { // Debian's layout, which may be unpacked anywhere
		root, bin, share = original[:n+1], original[n+1:], "usr/share"
	}
	require.NoError(t, os.MkdirAll(filepath.Join(top, bin), 0o755))
	for _, dir := range []string{filepath.Join(bin, "../lib"), share} {
		require.NoError(t, os.Symlink(filepath.Join(root, dir), filepath.Join(top, dir)))
	}
	return filepath.Join(top, bin)
}

// server is an instance with a directory of its own.
type server struct {
	started *Launched // by start
	*Instance
	t   *testing.T
	dir string
}

// newServer lays out a directory; data comes from newPrimary or newStandby.
func newServer(t *testing.T, change ...func(*Config)) *server {
	t.Helper()
	dir, err := os.MkdirTemp("", "pg-") // short, for the path of the socket
	require.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	require.NoError(t, os.Chmod(dir, 0o755))
	s := &server{t: t, dir: dir}
	require.NoError(t, os.Mkdir(s.file("socket"), 0o755))
	s.own(dir, s.file("socket"))
	config := Config{
		BinDir: here.Bin, PGData: s.file("data"), Host: s.file("socket"), Port: serverPort,
		User: here.User, LogPath: s.file("log"),
	}
	for _, c := range change {
		c(&config)
	}
	s.Instance = New(config)
	t.Cleanup(s.kill)
	return s
}

func (s *server) file(name string) string { return filepath.Join(s.dir, name) }
func (s *server) data(name string) string { return filepath.Join(s.dir, "data", name) }

func (s *server) own(paths ...string) {
	s.t.Helper()
	for _, path := range paths {
		require.NoError(s.t, os.Lchown(path, int(here.User.UID), int(here.User.GID)))
	}
}

func (s *server) kill() {
	if s.t.Failed() {
		log, _ := safefile.Read(s.file("log"), safefile.MaxLarge) // a test may have planted something there
		s.t.Logf("log of %s:\n%s", s.dir, tail(string(log), 40))
	}
	end := time.Now().Add(pgtest.Patience)
	for time.Now().Before(end) {
		found, err := s.Processes()
		if err == nil && !found.Running() {
			s.removeSharedMemory()
			return
		}
		_ = s.Shutdown(context.Background(), Kill)
		_ = s.KillOrphans(context.Background())
		time.Sleep(10 * time.Millisecond)
	}
	s.t.Errorf("%s: something still runs", s.dir)
}

// removeSharedMemory removes the segment a killed server leaves to its
// successor, which it will not have.
func (s *server) removeSharedMemory() {
	file, err := s.ReadPidFile()
	if err == nil && file.Shared.ID >= 0 {
		exec.Command("ipcrm", "-m", strconv.Itoa(file.Shared.ID)).Run() // it may be gone
	}
}

func tail(text string, lines int) string {
	all := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}

// configure appends lines to postgresql.conf.
func (s *server) configure(lines ...string) {
	s.t.Helper()
	require.NoError(s.t, here.Configure(s.data("postgresql.conf"), lines...))
}

// newPrimary returns a stopped instance, fresh from initdb.
func newPrimary(t *testing.T, change ...func(*Config)) *server {
	t.Helper()
	s := newServer(t, change...)
	out, err := exec.Command("cp", "-a", here.Template, s.file("data")).CombinedOutput()
	require.NoError(t, err, string(out))
	s.configure(pgtest.Basics(s.file("socket"))...)
	return s
}

// newStandby returns a stopped copy of a running instance, with standby.signal.
func newStandby(t *testing.T, of *server, name string) *server {
	t.Helper()
	s := newServer(t)
	require.NoError(t, here.Tool("pg_basebackup", "-D", s.file("data"), "-h", of.file("socket"), "-c", "fast",
		"--no-sync", "-X", "stream"))
	s.configure(pgtest.Basics(s.file("socket"))...)
	s.follow(of, name)
	require.NoError(t, s.SetStandby(t.Context()))
	return s
}

func (s *server) follow(of *server, name string) {
	s.configure(fmt.Sprintf("primary_conninfo = 'host=%s port=%d user=%s application_name=%s'",
		of.file("socket"), serverPort, here.User.Name, name))
}

// start launches the server and waits until it takes connections.
func (s *server) start() *server {
	s.t.Helper()
	launched, err := s.Launch(s.t.Context())
	require.NoError(s.t, err)
	s.wait("the server takes connections", func() bool {
		ended, how := launched.Exited()
		require.False(s.t, ended, "the server ended: %v", how)
		return s.PostmasterStatus() == StatusReady
	})
	s.started = launched
	return s
}

// stop shuts the server down and waits for the end of everything.
func (s *server) stop(mode ShutdownMode) {
	s.t.Helper()
	require.NoError(s.t, s.Shutdown(s.t.Context(), mode))
	s.waitGone()
	if s.started != nil { // PostgreSQL takes a zombie for the owner of postmaster.pid
		s.wait("the postmaster is reaped", func() bool { ended, _ := s.started.process.Exited(); return ended })
	}
}

func (s *server) waitGone() {
	s.t.Helper()
	s.wait("nothing runs", func() bool {
		found, err := s.Processes()
		require.NoError(s.t, err)
		return !found.Running()
	})
}

func (s *server) wait(what string, condition func() bool) {
	s.t.Helper()
	pgtest.WaitFor(s.t, what, condition)
}

// open connects, and closes at the end of the test.
func (s *server) open() *query.Conn {
	s.t.Helper()
	c, err := s.Connect(s.t.Context())
	require.NoError(s.t, err)
	s.t.Cleanup(c.Close)
	return c
}

// sql runs statements and returns the first value of the last one's first row.
func (s *server) sql(statements string) string {
	s.t.Helper()
	c := s.open()
	defer c.Close()
	value, err := ask(s.t.Context(), c, statements)
	require.NoError(s.t, err)
	return value
}

func ask(ctx context.Context, c *query.Conn, statements string) (string, error) {
	tables, err := c.Query(ctx, statements)
	if err != nil || len(tables) == 0 || len(tables[len(tables)-1]) == 0 {
		return "", err
	}
	return tables[len(tables)-1][0].Text(0), nil
}

func (s *server) status() query.Status {
	s.t.Helper()
	c := s.open()
	defer c.Close()
	status, err := c.Status(s.t.Context())
	require.NoError(s.t, err)
	return status
}

// write generates some WAL.
func (s *server) write() {
	s.t.Helper()
	s.sql("CREATE TABLE IF NOT EXISTS public.t (n int); INSERT INTO public.t SELECT generate_series(1, 1000)")
}

// waitStreaming waits until a standby has flushed all its primary has.
func (s *server) waitStreaming(standby string) {
	s.t.Helper()
	s.wait(standby+" has everything", func() bool {
		status := s.status()
		for _, row := range status.Standbys {
			if row.ApplicationName == standby && row.State == "streaming" && row.Replay != nil {
				return *row.Replay >= status.Current.LSN
			}
		}
		return false
	})
}

func (s *server) processes() Processes {
	s.t.Helper()
	found, err := s.Processes()
	require.NoError(s.t, err)
	return found
}

func (s *server) state() datadir.State {
	s.t.Helper()
	control, err := s.Control(s.t.Context())
	require.NoError(s.t, err)
	return control.State
}

// signal sends a signal for the test's setup, bypassing the code under test.
func signal(t *testing.T, pid int, what syscall.Signal) {
	t.Helper()
	require.NoError(t, syscall.Kill(pid, what))
}

// plain connects the way any client does, with no regard for our settings.
func (s *server) plain(settings map[string]string) (*pgconn.PgConn, error) {
	config, err := s.connConfig()
	if err != nil {
		return nil, err
	}
	config.RuntimeParams = settings
	conn, err := pgconn.ConnectConfig(s.t.Context(), config)
	if err == nil {
		s.t.Cleanup(func() { conn.Close(context.Background()) })
	}
	return conn, err
}

func isRoot(t *testing.T) {
	t.Helper()
	status, err := os.ReadFile("/proc/self/status")
	require.NoError(t, err)
	require.True(t, bytes.Contains(status, []byte("\nUid:\t0\t0\t0\t0\n")),
		"the process is no longer root:\n%s", status)
}
