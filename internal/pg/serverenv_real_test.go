//go:build realpg

package pg

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/query"
)

// A backup tool in /usr/local/bin, with its settings in the environment of the service, archives
// under the agent as it did under systemd.
func TestRealArchiveCommandOfAnAdministrator(t *testing.T) {
	t.Setenv("PATH", "/usr/sbin:/usr/bin:/sbin:/bin")
	t.Setenv("WALTOOL_PREFIX", "s3-")
	t.Setenv("PGPORT", "1")
	s := newPrimary(t)
	const tool = "/usr/local/bin/waltool"
	require.NoError(t,
		os.WriteFile(tool, []byte("#!/bin/sh\necho \"$PGDATA $HOME $PGPORT\" > "+s.file("seen")+"\ncp \"$1\" \""+s.dir+
			"/$WALTOOL_PREFIX$2\"\n"), 0o755))
	t.Cleanup(func() { os.Remove(tool) })
	s.configure("archive_mode = on", "archive_command = 'waltool %p %f'")
	s.start()
	s.write()
	name := s.sql("SELECT pg_walfile_name(pg_switch_wal())")
	s.wait("archived", func() bool { return s.sql("SELECT last_archived_wal FROM pg_stat_archiver") == name })
	require.FileExists(t, filepath.Join(s.dir, "s3-"+name))
	seen, err := os.ReadFile(s.file("seen"))
	require.NoError(t, err)
	require.Equal(t, s.file("data")+" "+here.User.Home+" \n", string(seen))
}

// speakGerman makes servers started from now on log in German. The locale is a link to C.UTF-8, which every machine
// has.
func (s *server) speakGerman() {
	s.t.Helper()
	config, err := exec.Command(filepath.Join(here.Bin, "pg_config"), "--configure").Output()
	require.NoError(s.t, err)
	if !strings.Contains(string(config), "--enable-nls") {
		s.t.Skip("this PostgreSQL was built without translations")
	}
	s.t.Setenv("LANGUAGE", "de")
	plain := must(filepath.Glob("/usr/lib/locale/C.*")) // newer C libraries translate nothing under that name
	require.NotEmpty(s.t, plain)
	if err := os.Symlink(plain[0], "/usr/lib/locale/de_AT.utf8"); !os.IsExist(err) {
		require.NoError(s.t, err)
	}
	s.configure("lc_messages = 'de_AT.UTF-8'")
}

// Refusals are understood in another language: removed WAL, and a slot that is missing, in use or logical.
func TestRealRefusalInAnotherLanguage(t *testing.T) {
	primary := newPrimary(t)
	primary.speakGerman()
	primary.configure("wal_keep_size = 0", "min_wal_size = 32MB", "max_wal_size = 32MB", "wal_level = logical")
	primary.start().write()
	standby := newStandby(t, primary, "b").start()
	primary.waitStreaming("b")
	primary.sql(
		"SELECT pg_create_physical_replication_slot('used'), pg_create_logical_replication_slot('cdc', 'pgoutput')")
	from := standby.status()
	end, err := standby.WALPosition(t.Context())
	require.NoError(t, err)
	require.NotNil(t, from.Replay)

	ask := func(slot string) (*pgconn.PgError, query.Cause) {
		conn, err := standby.ConnectReplication(t.Context(), standby.conninfo())
		require.NoError(t, err)
		defer conn.Close()
		err = conn.StartReplication(t.Context(), slot, end.Replayed, end.Replayed)
		var said *pgconn.PgError
		if err != nil {
			require.ErrorAs(t, err, &said)
		}
		return said, query.CauseOf(err)
	}
	for slot, want := range map[string]query.Cause{"none": query.CauseSlotMissing, "cdc": query.CauseSlotLogical} {
		said, cause := ask(slot)
		require.Contains(t, said.Message, "Slot", "%s", said.Message)
		require.Contains(t, strings.ToLower(said.Message), "nicht", "the server speaks German: %s", said.Message)
		require.Equal(t, want, cause)
	}
	primary.sql("SELECT pg_drop_replication_slot('cdc')")

	standby.stop(Fast)
	for range 5 {
		primary.sql("SELECT pg_catalog.pg_switch_wal(); CHECKPOINT")
	}
	_, source := standby.compared()
	require.Contains(t, source.Refusal, "entfernt")
	require.Equal(t, query.CauseRemoved, source.Cause)
}

// The reason why postgres -C fails is in English, whatever language the server logs in.
func TestRealComplaintInAnotherLanguage(t *testing.T) {
	s := newPrimary(t)
	s.speakGerman()
	s.configure("nonsense_here = 1")
	_, err := s.Settings(t.Context(), "port")
	require.ErrorContains(t, err, `unrecognized configuration parameter "nonsense_here"`)
}

// Links to a password file and to a client's certificate are followed, as by libpq.
func TestRealLinkedSecrets(t *testing.T) {
	s := newPrimary(t)
	require.NoError(t, os.WriteFile(s.data("pg_hba.conf"), []byte("local all all scram-sha-256\n"), 0o600))
	s.cfg.User.Home = s.dir
	s.store(certificate(t, "rep", nil), s.file("kept.crt"), s.file("kept.key"))
	require.NoError(t, os.Mkdir(s.file(".postgresql"), 0o700))
	require.NoError(t, os.WriteFile(s.file("kept.pass"), []byte(s.file("socket")+":*:*:*:open\n"), 0o600))
	s.own(s.file("kept.pass"), s.file(".postgresql"))
	for link, to := range map[string]string{
		".pgpass": "kept.pass", ".postgresql/postgresql.crt": "kept.crt", ".postgresql/postgresql.key": "kept.key",
	} {
		require.NoError(t, os.Symlink(s.file(to), s.file(link)))
	}
	password, err := s.Libpq().LocalPassword(s.cfg.Host, s.cfg.Port, s.cfg.Role())
	require.NoError(t, err)
	require.Equal(t, "open", password, "under the path of its socket, as libpq looks it up")
	configs, err := s.Configs(t.Context(), conninfo.New(map[string]string{"host": "127.0.0.1", "sslmode": "require"}))
	require.NoError(t, err)
	require.NotNil(t, configs[0].TLSConfig.GetClientCertificate)
}

// A server under the name that EDB gives it is started, known and stopped.
func TestRealServerOfAnotherName(t *testing.T) {
	s := newPrimary(t)
	bin := emptyBinDir(t, s.file("edb"))
	text, err := os.ReadFile(filepath.Join(here.Bin, "postgres"))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(bin, "edb-postgres"), text, 0o755))
	for _, name := range []string{"pg_ctl", "pg_controldata"} {
		require.NoError(t, os.Symlink(filepath.Join(here.Bin, name), filepath.Join(bin, name)))
	}
	s.cfg.BinDir = bin
	require.NoError(t, s.CheckBinaries())
	require.NoError(t, s.CheckVersion(t.Context()))
	s.start()
	require.NotZero(t, s.processes().Postmaster)
	s.stop(Fast)

	require.NoError(t, os.Rename(filepath.Join(bin, "edb-postgres"), filepath.Join(bin, "otherdb")))
	require.NoError(t, os.Symlink("otherdb", filepath.Join(bin, "postgres")))
	require.ErrorContains(t, s.CheckBinaries(), "otherdb, expected a program called postgres",
		"it would be started, and not be known")
}
