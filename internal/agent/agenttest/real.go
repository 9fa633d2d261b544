//go:build realpg

package agenttest

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/command"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/parameters"
	"pgsqlms/internal/pg"
)

// RealAgent acts on a PostgreSQL of its own, fresh from initdb, with these settings and standby.signal. Root runs it; what
// it asks of the cluster, a fake answers.
func RealAgent(t *testing.T, settings string) RealInstance {
	a := NewRealAgent(t)
	a.Run(t, "initdb", "-D", a.Conf.DataDir, "-A", "peer", "--no-sync", "--no-locale")
	a.Configure(t, "listen_addresses = ''\nshared_buffers = 4MB\n"+settings)
	require.NoError(t, a.Server.StartStandby(t.Context()))
	return a
}

// RealInstance is an agent with what only a test does to its instance.
type RealInstance struct{ *Agent }

// RecurringMonitor is Pacemaker's request for one of node b, a minute from its timeout.
func RecurringMonitor() ocf.Request {
	return ocf.ParseRequest([]string{"monitor"}, []string{
		"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b", "OCF_RESKEY_CRM_meta_interval=15000", "OCF_RESKEY_CRM_meta_timeout=60000",
	}, time.Now())
}

// otherPrograms is read before a connection takes all variables that libpq might know out of the environment.
var otherPrograms = os.Getenv("PGSQLMS_BINDIR")

// NewRealAgent has no data yet.
func NewRealAgent(t *testing.T) RealInstance {
	user, err := command.LookupUser(t.Context(), "postgres")
	require.NoError(t, err)
	bin := otherPrograms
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
	a.Conf = config.Config{
		Parameters: parameters.Parameters{BinDir: bin, PGData: data, DataDir: data, Host: dir, Port: 5432},
		User:       user, LogPath: filepath.Join(dir, "log"),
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

// Run is one of PostgreSQL's programs, as the system user.
func (a RealInstance) Run(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := command.Run(t.Context(), command.Cmd{
		Path: filepath.Join(a.Conf.BinDir, name), Args: args, Env: []string{"PGHOST=" + a.Conf.Host}, User: &a.Conf.User,
	})
	require.NoError(t, err)
	require.Zero(t, out.Code, "%s %s", out.Stdout, out.Stderr)
	return strings.TrimSpace(out.Stdout)
}

func (a RealInstance) SQL(t *testing.T, text string) string {
	t.Helper()
	return a.Run(t, "psql", "-XAtqc", text, "postgres")
}

// Configure adds settings, which win over those of before, for the next start or reload.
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

// Before13 says that PostgreSQL is 12, where a reload changes neither primary_conninfo nor a delay of the replay that is under way.
func (a RealInstance) Before13(t *testing.T) bool {
	t.Helper()
	version, err := os.ReadFile(filepath.Join(a.Conf.DataDir, "PG_VERSION"))
	require.NoError(t, err)
	return strings.TrimSpace(string(version)) == "12"
}

func (a RealInstance) NeedsReload(t *testing.T) {
	t.Helper()
	if a.Before13(t) {
		t.Skip("PostgreSQL 12: a reload does not change what this test changes")
	}
}

// Promoted waits for the end of its promotion.
func (a RealInstance) Promoted(t *testing.T) {
	t.Helper()
	require.NoError(t, a.DB.Promote(t.Context()))
	require.Eventually(t, func() bool {
		status, err := a.Server.AwaitStatus(t.Context())
		return err == nil && !status.InRecovery
	}, time.Minute, timing.PollInterval)
}

// Down waits until nothing of it runs.
func (a RealInstance) Down(t *testing.T, how pg.ShutdownMode) {
	t.Helper()
	require.NoError(t, a.DB.Shutdown(t.Context(), how))
	require.Eventually(t, func() bool {
		p, err := a.DB.Processes()
		return err == nil && p.Postmaster == 0 && len(p.Orphans) == 0
	}, time.Minute, timing.PollInterval)
}

// Copied is another instance with the data of this one, which is down.
func (a RealInstance) Copied(t *testing.T) RealInstance {
	t.Helper()
	b := NewRealAgent(t)
	out, err := exec.CommandContext(t.Context(), "cp", "-a", a.Conf.DataDir, b.Conf.DataDir).CombinedOutput()
	require.NoError(t, err, "%s", out)
	b.Configure(t, "")
	return b
}
