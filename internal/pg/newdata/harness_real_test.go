//go:build realpg

package newdata

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/pgtest"
	"pgsqlms/internal/pg/safefile"
)

const serverPort = 5432 // in the names of the sockets; nothing listens on TCP

var here pgtest.Machine

func TestMain(m *testing.M) { os.Exit(here.Run(m)) }

// server is an instance with a temporary directory of its own.
type server struct {
	*pg.Instance
	t   *testing.T
	dir string
}

// newServer returns an instance without data.
func newServer(t *testing.T) *server {
	t.Helper()
	dir, err := os.MkdirTemp("", "pg-") // short, for the path of the socket
	require.NoError(t, err)
	s := &server{t: t, dir: dir}
	require.NoError(t, errors.Join(os.Chmod(dir, 0o755), os.Mkdir(s.file("socket"), 0o755)))
	s.own(dir, s.file("socket"))
	s.Instance = pg.New(pg.Config{
		BinDir: here.Bin, PGData: s.file("data"), Host: s.file("socket"), Port: serverPort, User: here.User,
		LogPath: s.file("log"),
	})
	t.Cleanup(func() {
		if t.Failed() {
			log, _ := safefile.Read(s.file("log"), safefile.MaxLarge)
			t.Logf("log of %s:\n%s", dir, log)
		}
		s.wait("nothing runs", func() bool {
			_ = errors.Join(s.Shutdown(context.Background(), pg.Immediate), s.KillOrphans(context.Background()))
			return !s.processes().Running()
		})
		_ = os.RemoveAll(dir)
	})
	return s
}

// newPrimary returns a stopped instance, fresh from initdb.
func newPrimary(t *testing.T) *server {
	t.Helper()
	s := newServer(t)
	out, err := exec.Command("cp", "-a", here.Template, s.file("data")).CombinedOutput()
	require.NoError(t, err, string(out))
	s.configure(pgtest.Basics(s.file("socket"))...)
	return s
}

// newStandby returns a stopped copy of a running instance, with standby.signal.
func newStandby(t *testing.T, of *server, name string) *server {
	t.Helper()
	s := newServer(t)
	require.NoError(t,
		here.Tool("pg_basebackup", "-D", s.file("data"), "-h", of.file("socket"), "-c", "fast", "--no-sync"))
	s.configure(pgtest.Basics(s.file("socket"))...)
	s.follow(of, name)
	require.NoError(t, s.SetStandby(t.Context()))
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

// plant writes a file of the system user's into the data directory.
func (s *server) plant(name, text string) {
	s.t.Helper()
	require.NoError(s.t, os.WriteFile(s.data(name), []byte(text), 0o600))
	s.own(s.data(name))
}

// reconfigure replaces the instance by one with a changed Config.
func (s *server) reconfigure(change func(*pg.Config)) {
	c := s.Config()
	change(&c)
	s.Instance = pg.New(c)
}

// configure appends lines to postgresql.conf.
func (s *server) configure(lines ...string) {
	s.t.Helper()
	require.NoError(s.t, here.Configure(s.data("postgresql.conf"), lines...))
}

func (s *server) follow(of *server, name string) {
	s.configure(fmt.Sprintf("primary_conninfo = 'host=%s user=%s application_name=%s'", of.file("socket"),
		here.User.Name, name))
}

func (s *server) wait(what string, condition func() bool) {
	s.t.Helper()
	pgtest.WaitFor(s.t, what, condition)
}

// start launches the server and waits until it accepts connections.
func (s *server) start() *server {
	s.t.Helper()
	launched, err := s.Launch(s.t.Context())
	require.NoError(s.t, err)
	s.wait("the server accepts connections", func() bool {
		ended, how := launched.Exited()
		require.False(s.t, ended, "the server ended: %v", how)
		return s.PostmasterStatus() == pg.StatusReady
	})
	return s
}

// stop shuts the server down and waits until all its processes have exited.
func (s *server) stop(mode pg.ShutdownMode) {
	s.t.Helper()
	require.NoError(s.t, s.Shutdown(s.t.Context(), mode))
	s.waitGone()
}

func (s *server) waitGone() { s.wait("nothing runs", func() bool { return !s.processes().Running() }) }

func (s *server) processes() pg.Processes {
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

// open connects as the system user. The caller closes the connection.
func (s *server) open() *pgconn.PgConn {
	s.t.Helper()
	ctx, to := s.t.Context(), s.conninfoTo(s)
	configs, err := s.Libpq().Configs(ctx, to)
	require.NoError(s.t, err)
	require.NoError(s.t, s.Libpq().ForSQL(ctx, configs[0], to))
	conn, err := pgconn.ConnectConfig(ctx, configs[0])
	require.NoError(s.t, err)
	return conn
}

// sql runs statements and returns the first value of the last one's result.
func (s *server) sql(statements string) string {
	s.t.Helper()
	conn := s.open()
	results, err := conn.Exec(s.t.Context(), statements).ReadAll()
	require.NoError(s.t, errors.Join(err, conn.Close(s.t.Context())))
	if rows := results[len(results)-1].Rows; len(rows) > 0 {
		return string(rows[0][0])
	}
	return ""
}

func (s *server) isPrimary() bool { return s.sql("SELECT pg_is_in_recovery()") == "f" }

// write generates some WAL.
func (s *server) write() {
	s.sql("CREATE TABLE IF NOT EXISTS public.t (n int); INSERT INTO public.t SELECT generate_series(1, 1000)")
}

// waitStreaming waits until the named standby has replayed all WAL of this server.
func (s *server) waitStreaming(standby string) {
	s.t.Helper()
	s.wait(standby+" has everything", func() bool {
		return s.sql("SELECT state = 'streaming' AND replay_lsn >= pg_current_wal_lsn() FROM pg_stat_replication "+
			"WHERE application_name = '"+standby+"'") == "t"
	})
}

// process returns the ID of a server process of that type.
func (s *server) process(backendType string) int {
	s.t.Helper()
	pid, err := strconv.Atoi(s.sql("SELECT min(pid) FROM pg_stat_activity WHERE backend_type = '" + backendType + "'"))
	require.NoError(s.t, err, backendType)
	return pid
}

// freeze sends SIGSTOP to a process and waits until it has stopped.
func (s *server) freeze(pid int) {
	signal(s.t, pid, syscall.SIGSTOP)
	s.wait("it is stopped", func() bool { return len(s.processes().Frozen) > 0 })
}

func signal(t *testing.T, pid int, what syscall.Signal) {
	t.Helper()
	require.NoError(t, syscall.Kill(pid, what))
}

func cloneOf(c pg.Conninfo) Clone { return Clone{From: c, Fast: true, Stall: stallTest} }
