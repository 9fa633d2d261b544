//go:build realpg

package setuptest

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/pgtest"
)

// Server controls the real instance that a builder's layout names.
type Server struct {
	t       *testing.T
	here    *pgtest.Machine
	builder *plan.Builder
}

// NewServer gives b an instance that is fresh from initdb. The end of the test stops and removes it.
func NewServer(t *testing.T, here *pgtest.Machine, b *plan.Builder) Server {
	dir, err := os.MkdirTemp("", "setup-")
	require.NoError(t, err)
	require.NoError(t, os.Chown(dir, int(here.User.UID), int(here.User.GID)))
	b.Root, b.Resource, b.Layout = dir, "pgsqld", local.PlainLayout(here.User, here.Bin, dir+"/data")
	b.Layout.Host, b.Layout.Port = dir, local.DefaultPort
	require.NoError(t, exec.Command("cp", "-a", here.Template, b.Layout.DataDir).Run())
	require.NoError(t, here.Configure(b.Layout.ConfigFile, pgtest.Basics(dir)...))
	t.Cleanup(func() {
		_ = here.Tool("pg_ctl", "stop", "-m", "immediate", "-D", b.Layout.DataDir)
		_ = os.RemoveAll(dir)
	})
	return Server{t: t, here: here, builder: b}
}

// Ctl runs pg_ctl. Its stop returns once postmaster.pid is gone, which is before the postmaster has exited.
func (s Server) Ctl(args ...string) {
	b := s.builder
	require.NoError(s.t, s.here.Tool("pg_ctl", append(args, "-D", b.Layout.DataDir, "-l", b.Root+"/log")...))
	if args[0] == "stop" {
		pgtest.WaitFor(s.t, "the exit of PostgreSQL", func() bool {
			found, err := pg.New(b.Layout.Config).Processes()
			return err == nil && !found.Running()
		})
	}
}

// SQL runs a statement with psql.
func (s Server) SQL(database, statement string) {
	require.NoError(s.t, s.here.Tool("psql", "-h", s.builder.Root, "-c", statement, database))
}

// CreateTable starts the stopped instance, creates a table, and stops the instance again.
func (s Server) CreateTable(name string) {
	s.Ctl("start")
	s.SQL("postgres", "create table "+name+" ()")
	s.Ctl("stop")
}

// CreateRole creates the replication role in the running instance.
func (s Server) CreateRole() {
	conn, err := pg.New(s.builder.Layout.Config).Connect(s.t.Context())
	require.NoError(s.t, err)
	defer conn.Close()
	require.NoError(s.t, conn.CreateReplicationRole(s.t.Context(), "a"))
}
