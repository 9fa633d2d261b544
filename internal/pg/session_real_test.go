//go:build realpg

package pg

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
)

// withHostileDefaults starts a primary that has the replication role, and defaults under which a plain session fails.
func withHostileDefaults(t *testing.T) *server {
	s := newPrimary(t)
	s.plant("pg_hba.conf", "local all all trust\nlocal replication all trust\n")
	s.configure("default_transaction_isolation = serializable", "default_transaction_read_only = on",
		"datestyle = German",
		"bytea_output = escape", "extra_float_digits = -15", "log_statement = all", "log_min_duration_statement = 0",
		"pgaudit.log = 'read'")
	s.start()
	require.NoError(t, s.open().CreateReplicationRole(t.Context(), ""))
	s.sql("CREATE ROLE app; ALTER ROLE postgres SET role = app")
	for name, major := range map[string]int{"lock_timeout": 12, "idle_session_timeout": 14, "transaction_timeout": 17} {
		if here.Major >= major {
			s.sql("ALTER DATABASE postgres SET " + name + " = '1h'")
		}
	}
	return s
}

func (s *server) loginAs(role string, major int) Conninfo {
	return must(s.Libpq().Read(s.t.Context(),
		"host="+s.file("socket")+" user="+role+" options='-c statement_timeout=1h'", major))
}

func TestRealAllSessionsHaveTheSameSettings(t *testing.T) {
	s := withHostileDefaults(t)
	const statement = `SELECT concat_ws('|', current_user = session_user, current_setting('transaction_isolation'),
		current_setting('transaction_read_only'), '2001-02-03'::date, 'a'::bytea, 1.25::float8,
		(SELECT string_agg(name, ',') FROM pg_settings WHERE name LIKE '%timeout' AND setting = '3600000'))`
	const want = `t|read committed|off|2001-02-03|\x61|1.25`
	assert.Equal(t, want, s.sql(statement))
	for _, role := range []string{"postgres", query.ReplicationRole} {
		for _, expected := range []int{datadir.OldestMajor, here.Major, datadir.NewestMajor} {
			c, err := s.ConnectRemote(t.Context(), s.loginAs(role, expected))
			require.NoError(t, err)
			assert.Equal(t, want, must(ask(t.Context(), c, statement)), "%s, who expects version %d", role, expected)
			assert.Equal(t, "none", must(ask(t.Context(), c, "SHOW pgaudit.log")), role)
			c.Close()
		}
		c, err := s.ConnectReplication(t.Context(), s.loginAs(role, here.Major))
		require.NoError(t, err)
		assert.Equal(t, "off", must(ask(t.Context(), c, "SHOW default_transaction_read_only")))
		c.Close()

		dsn, _, err := s.Libpq().ForProgram(t.Context(), s.loginAs(role, here.Major), conninfo.Database, here.Major)
		require.NoError(t, err)
		require.NoError(t, here.Tool("psql", "-XAt", "-o", s.file("answer"), "-c", statement, dsn))
		assert.Equal(t, want+"\n", string(must(os.ReadFile(s.file("answer")))))
	}
}

func TestRealMonitorsAreNotLogged(t *testing.T) {
	s := withHostileDefaults(t)
	s.status()
	assert.NotRegexp(t, "statement:|duration:|FATAL", string(must(os.ReadFile(s.file("log")))))
}

func TestRealConnectsWithoutSuperuserRights(t *testing.T) {
	s := withHostileDefaults(t)
	config := must(s.connConfig())
	config.User = query.ReplicationRole
	conn, err := conninfo.Open(t.Context(), config)
	require.NoError(t, err)
	defer conn.Close(t.Context())
	assert.Equal(t, "read committed", must(ask(t.Context(), &query.Conn{PgConn: conn}, "SHOW transaction_isolation")))
}

func TestRealCheckupFindsCommitDefaults(t *testing.T) {
	s := withHostileDefaults(t)
	s.sql(`CREATE ROLE "A b" LOGIN; ALTER ROLE "A b" IN DATABASE template1 SET "Synchronous_Commit" = local; ALTER ROLE app SET synchronous_commit = off;
		ALTER DATABASE postgres SET synchronous_commit = 0; ALTER ROLE ALL SET synchronous_commit = off`)
	found := must(s.CheckupAt(t.Context(), s.loginAs(query.ReplicationRole, here.Major)))
	require.Equal(t, []query.SessionDefault{
		{Role: "A b", Database: "template1", Value: "local"}, {Database: "postgres", Value: "0"}, {Value: "off"},
	}, found.CommitDefaults)
	assert.Equal(t, here.Major >= 17, found.Settings["allow_alter_system"] == "on")
	for _, d := range found.CommitDefaults {
		s.sql(d.ResetSQL("synchronous_commit"))
	}
	assert.Empty(t, must(s.Checkup(t.Context())).CommitDefaults)
}

func TestRealSubscriptionsOfAllDatabasesAreFound(t *testing.T) {
	s := newPrimary(t)
	s.start()
	in := func(database, sql string) {
		require.NoError(t, here.Tool("psql", "-X", "-h", s.file("socket"), "-c", sql, database))
	}
	const disabled = ` CONNECTION '' PUBLICATION p WITH (connect = false`
	in("postgres", `CREATE SUBSCRIPTION "user"`+disabled+`)`)
	in("template1", `CREATE SUBSCRIPTION "A b"`+disabled+`, synchronous_commit = 'No')`)
	found := must(s.Subscriptions(t.Context()))
	require.Equal(t, []query.Subscription{{Name: "user", Database: "postgres", Commit: "off"},
		{Name: "A b", Database: "template1", Commit: "No"}}, found)
	for n, one := range found {
		in(one.Database, one.WaitSQL())
		assert.Equal(t, "on", must(s.Subscriptions(t.Context()))[n].Commit)
	}
}
