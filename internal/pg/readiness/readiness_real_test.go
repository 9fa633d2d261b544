//go:build realpg

package readiness

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/pgtest"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
)

var machine pgtest.Machine

func TestMain(m *testing.M) { os.Exit(machine.Run(m)) }

// started returns a running server, and a function that runs statements in one of its databases.
func started(t *testing.T, settings ...string) (*pg.Instance, func(database string, statements ...string)) {
	t.Helper()
	dir := filepath.Join(filepath.Dir(machine.Template), t.Name())
	require.NoError(t, exec.Command("cp", "-a", machine.Template, dir).Run())
	require.NoError(t,
		machine.Configure(filepath.Join(dir, "postgresql.conf"), append(pgtest.Basics(dir), settings...)...))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "pg_hba.conf"),
		[]byte("local all all peer\nhost replication all 127.0.0.0/8 md5\n"), 0))
	require.NoError(t, machine.Tool("pg_ctl", "start", "-D", dir, "-l", filepath.Join(dir, "log"), "-o", "-p 5491"))
	t.Cleanup(func() { _ = machine.Tool("pg_ctl", "stop", "-D", dir, "-m", "immediate") })
	i := pg.New(pg.Config{BinDir: machine.Bin, PGData: dir, DataDir: dir, Host: dir, Port: 5491, User: machine.User})
	return i, func(database string, statements ...string) {
		t.Helper()
		for _, statement := range statements {
			_, err := rowsIn(t.Context(), i, database, statement, 0)
			require.NoError(t, err, statement)
		}
	}
}

func TestRealLocalesAndLibraries(t *testing.T) {
	i, run := started(t)
	run("", "CREATE DATABASE shop", "CREATE DATABASE odd", "CREATE ROLE plain",
		"UPDATE pg_database SET datcollate = 'xx_XX.UTF-8' WHERE datname = 'odd'",
		"ALTER DATABASE odd SET session_preload_libraries = '$libdir/auto_explain', '/bin/sh', '/no/such'")
	run("shop", "CREATE EXTENSION hstore SCHEMA public")
	conn, err := i.Connect(t.Context())
	require.NoError(t, err)
	defer conn.Close()
	icu, err := conn.Rows(t.Context(), "SELECT 1 FROM pg_collation WHERE collname = 'und-x-icu'", 1)
	require.NoError(t, err)
	mayLackICU := machine.Major < 17 && machine.Major != 15
	require.True(t, len(icu) > 0 || mayLackICU, "only conda-forge's PostgreSQL before 17 is built without ICU")
	providers := []Provider{Libc}
	if len(icu) > 0 {
		run("shop", `CREATE TABLE public.t (name text COLLATE "und-x-icu" PRIMARY KEY)`)
		providers = append(providers, ICU)
	}

	found, err := Test(t.Context(), i, nil)
	require.NoError(t, err)
	assert.Subset(t, found.Libraries, []string{"hstore", "auto_explain", "sh"})
	assert.NotContains(t, found.Libraries, "such")

	needs, err := ReadNeeds(t.Context(), i)
	require.NoError(t, err)
	assert.Subset(t, needs.Libraries, map[string][]string{"hstore": {"shop"}, "auto_explain": {"odd"}})
	assert.NotContains(t, needs.Libraries, "citext")
	assert.ElementsMatch(t, providers, needs.Providers)

	_, err = conn.Rows(t.Context(), "SET ROLE plain", 0)
	require.NoError(t, err)
	locales, err := ReadLocales(t.Context(), conn, machine.Major)
	require.NoError(t, err)
	assert.Equal(t, map[string][]string{"xx_XX.UTF-8": {"odd"}}, locales.Missing)
	assert.Equal(t, len(icu) > 0, locales.Versions[ICU] != "")
	if machine.Major >= databaseVersionMajor {
		assert.Regexp(t, `^2\.\d+$`, locales.Versions[Libc])
	}
}

// The password file has an entry only for the virtual IP, at which nothing listens.
func TestRealOnlySomeDatabasesAreSearched(t *testing.T) {
	i, run := started(t, "fsync = off")
	for n := range mostSearched { // beside postgres and template1
		run("", fmt.Sprint("CREATE DATABASE customer", n))
	}
	needs, err := ReadNeeds(t.Context(), i)
	require.NoError(t, err)
	assert.Equal(t, 2, needs.Unsearched)
}

func TestRealLoginAsAStandby(t *testing.T) {
	passfile := filepath.Join(machine.User.Home, "passwords")
	require.NoError(t, os.WriteFile(passfile, []byte("127.0.0.9:*:replication:standby:first\n"), 0o600))
	require.NoError(t, os.Chown(passfile, int(machine.User.UID), int(machine.User.GID)))
	i, run := started(t, "listen_addresses = '127.0.0.1'",
		"primary_conninfo = 'host=127.0.0.9 port=5491 user=standby passfile="+passfile+"'")
	cause := func() remote.LoginCause {
		found, err := Test(t.Context(), i, []string{"127.0.0.1"})
		require.NoError(t, err)
		return found.Refusals["127.0.0.1"].Cause
	}
	run("", "CREATE ROLE standby")
	for _, c := range []struct {
		change string
		cause  remote.LoginCause
	}{
		{"LOGIN REPLICATION PASSWORD 'first'", ""},
		{"NOLOGIN", remote.LoginRole},
		{"LOGIN NOREPLICATION", remote.LoginRole},
		{"REPLICATION VALID UNTIL '2000-01-01'", remote.LoginPassword},
		{"VALID UNTIL 'infinity' PASSWORD 'second'", remote.LoginPassword},
	} {
		run("", "ALTER ROLE standby "+c.change)
		assert.Equal(t, c.cause, cause(), c.change)
	}
	require.NoError(t,
		os.WriteFile(filepath.Join(i.Config().DataDir, "pg_hba.conf"), []byte("local all all peer\n"), 0))
	run("", "SELECT pg_reload_conf()")
	pgtest.WaitFor(t, "pg_hba.conf refuses", func() bool { return cause() == remote.LoginRule })

	elsewhere, err := i.ReadConninfo(t.Context(), "host=::1 port=5491 user=standby")
	require.NoError(t, err)
	assert.Zero(t, i.TryStandbyLogin(t.Context(), elsewhere, "127.0.0.1"),
		"another rule may admit the virtual IP's network")
	usual, err := i.Conninfo(t.Context())
	require.NoError(t, err)
	assert.Equal(t, remote.LoginUnanswered, i.TryStandbyLogin(t.Context(), usual, "127.0.0.2").Cause)
}

func TestRealOnlyLastingFailoverSlotsAreListed(t *testing.T) {
	if machine.Major < query.SlotSyncMajor {
		t.Skip("this version copies no slots")
	}
	i, run := started(t, "wal_level = logical")
	run("", "SELECT pg_create_logical_replication_slot('plain', 'pgoutput')",
		"SELECT pg_create_logical_replication_slot('copied', 'pgoutput', failover => true)")
	found, err := Test(t.Context(), i, nil)
	require.NoError(t, err)
	assert.Equal(t, []string{"copied"}, found.Slots)

	// A former primary's own slot is no copy.
	require.NoError(t, os.WriteFile(filepath.Join(i.Config().DataDir, "standby.signal"), nil, 0o644))
	require.NoError(t, machine.Tool("pg_ctl", "restart", "-D", i.Config().DataDir, "-l",
		filepath.Join(i.Config().DataDir, "log")))
	found, err = Test(t.Context(), i, nil)
	require.NoError(t, err)
	assert.Empty(t, found.Slots)
}
