//go:build realpg

package agent

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/pg/unlogged"
	"pgsqlms/internal/pg/wal"
)

const countBoth = "SET enable_seqscan = off; SELECT (SELECT count(*) FROM import WHERE id > 0), (SELECT count(p) " +
	"FROM import)"

// withUnlogged returns a primary with data checksums, and 1000 rows in the unlogged table import.
func withUnlogged(t *testing.T, settings string) agenttest.RealInstance {
	a := agenttest.NewRealAgent(t)
	a.Run(t, "initdb", "-D", a.Conf.DataDir, "-A", "peer", "--no-sync", "--no-locale", "--data-checksums")
	a.Configure(t, "listen_addresses = ''\nshared_buffers = 4MB\nfsync = off\nstatement_timeout = 30s\n"+settings)
	require.NoError(t, a.Server.StartStandby(t.Context()))
	a.Promoted(t)
	a.SQL(t, `CREATE UNLOGGED TABLE import (id serial PRIMARY KEY, p point, big text);
		INSERT INTO import (p) SELECT point(n, n) FROM generate_series(1, 1000) n`)
	return a
}

// asStandby shuts the instance down, and starts it as the agent does.
func asStandby(t *testing.T, a agenttest.RealInstance, how pg.ShutdownMode) {
	a.Down(t, how)
	require.NoError(t, a.Server.StartStandby(t.Context()))
}

// keptFiles returns the second names of the files in the default tablespace, and the mark.
func keptFiles(t *testing.T, a agenttest.RealInstance) []string {
	files, err := filepath.Glob(a.Conf.DataDir + "/base/*/pgsql_tmp.*/*")
	require.NoError(t, err)
	marks, err := filepath.Glob(a.Conf.DataDir + "/global/pgsql_tmp.*")
	require.NoError(t, err)
	return append(files, marks...)
}

func monitorUnlogged(t *testing.T, a agenttest.RealInstance) {
	a.Next()
	a.UseRequest(agenttest.RecurringMonitor())
	_, err := actionsOn(a.Parts).monitor(t.Context())
	require.NoError(t, err)
}

func TestRealUnloggedRowsOutliveACleanRestart(t *testing.T) {
	a := withUnlogged(t, "recovery_end_command = 'echo 100%% %r > ended'\n")
	space := filepath.Join(a.Conf.Host, "space")
	require.NoError(t, os.Mkdir(space, 0o700))
	require.NoError(t, os.Chown(space, int(a.Conf.User.UID), int(a.Conf.User.GID)))
	a.SQL(t, "CREATE TABLESPACE space LOCATION '"+space+"'")
	a.SQL(t, "CREATE DATABASE other")
	inOther := func(sql string) string { return a.Run(t, "psql", "-XAtqc", sql, "other") }
	inOther("CREATE UNLOGGED TABLE t (n int PRIMARY KEY) TABLESPACE space; INSERT INTO t VALUES (7)")
	a.SQL(t, `CREATE INDEX ON import USING hash (id) TABLESPACE space;
		UPDATE import SET big = (SELECT string_agg(md5(n::text), '') FROM generate_series(1, 1000) n) WHERE id = 1`)
	a.SQL(t, "VACUUM import")

	asStandby(t, a, pg.Fast)
	monitorUnlogged(t, a)
	asStandby(t, a, pg.Immediate) // as after a refused promotion, or a power loss during the election
	backup := filepath.Join(a.Conf.Host, "backup")
	a.Run(t, "pg_basebackup", "-D", backup, "-Ft", "-X", "none", "--no-sync")
	tar, err := os.ReadFile(filepath.Join(backup, "base.tar"))
	require.NoError(t, err)
	require.False(t, strings.Contains(string(tar), "pgsql_tmp.pgsqlms-unlogged/"), "a clone gets no kept file")
	a.Promoted(t)

	require.Equal(t, "1000|1000", a.SQL(t, countBoth))
	require.Equal(t, "32000", a.SQL(t, "SELECT length(big || '') FROM import WHERE id = 1"))
	require.Greater(t, len(a.SQL(t, "INSERT INTO import DEFAULT VALUES RETURNING id")), 3, "the sequence goes on")
	require.Equal(t, "7", inOther("SET enable_seqscan = off; SELECT n FROM t WHERE n = 7"))
	require.Empty(t, keptFiles(t, a))

	ended, err := os.ReadFile(filepath.Join(a.Conf.DataDir, "ended"))
	require.NoError(t, err)
	require.Regexp(t, `^100% 0000000[1-9][0-9A-F]{16}\n$`, string(ended), "the administrator's own command")
	conn, err := pg.New(a.Conf.Instance()).Connect(t.Context())
	require.NoError(t, err)
	defer conn.Close()
	snapshot, err := settings.Read(t.Context(), conn)
	require.NoError(t, err)
	require.Equal(t, "echo 100%% %r > ended", snapshot.Settings["recovery_end_command"].Value, "as on the other nodes")
	require.False(t, snapshot.Settings["recovery_end_command"].OnCommandLine)
}

// The index has been split often, so its pages hold high numbers of the counter that the recovery sets back.
func TestRealUnloggedGiSTIndexGoesOnWorking(t *testing.T) {
	a := withUnlogged(t, "")
	const fill = "INSERT INTO public.import (p) SELECT point(random(), random()) FROM generate_series(1, 30000)"
	a.SQL(t, "CREATE INDEX ON import USING gist (p);"+fill)
	asStandby(t, a, pg.Fast)
	asStandby(t, a, pg.Fast) // before PostgreSQL 15, only the second start sets it back
	a.Promoted(t)
	conn, err := pg.New(a.Conf.Instance()).Connect(t.Context())
	require.NoError(t, err)
	defer conn.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // an insert that loops ignores statement_timeout
	defer cancel()
	_, err = conn.Rows(ctx, fill, 0)
	require.NoError(t, err)
	require.Equal(t, "61000", a.SQL(t, `SET enable_seqscan = off; SET enable_bitmapscan = off;
		SELECT count(*) FROM import WHERE p <@ box '(0,0),(1000,1000)'`))
	a.Down(t, pg.Fast)
	a.Run(t, "pg_checksums", "--check", "-D", a.Conf.DataDir)
}

func TestRealUnloggedRowsAreNotBroughtBack(t *testing.T) {
	for name, untilPromotion := range map[string]func(*testing.T, agenttest.RealInstance){
		"after a crash": func(t *testing.T, a agenttest.RealInstance) {
			a.SQL(t, "CHECKPOINT")
			asStandby(t, a, pg.Immediate)
			require.Empty(t, keptFiles(t, a))
		},
		"after another primary's WAL": func(t *testing.T, a agenttest.RealInstance) { followAnother(t, a) },
		"after a monitor has seen that WAL": func(t *testing.T, a agenttest.RealInstance) {
			followAnother(t, a)
			monitorUnlogged(t, a)
			require.Empty(t, keptFiles(t, a))
		},
		"after a promotion that only the record shows": func(t *testing.T, a agenttest.RealInstance) {
			asStandby(t, a, pg.Fast)
			a.UseRequest(agenttest.RecurringMonitor())
			for _, node := range []string{"b", "c"} {
				require.NotEmpty(t, keptFiles(t, a))
				a.KnowsOnly(election.Record{Serial: 1, Node: node, History: wal.History{Timeline: 1}}.String())
				a.KeptRows.DiscardSuperseded(t.Context())
			}
		},
		"if a file is missing": func(t *testing.T, a agenttest.RealInstance) {
			dir, index := filepath.Split(a.SQL(t, "SELECT pg_relation_filepath('import_pkey')"))
			asStandby(t, a, pg.Fast)
			require.NoError(t, os.Remove(filepath.Join(a.Conf.DataDir, dir, "pgsql_tmp.pgsqlms-unlogged", index)))
		},
		"if checksums were turned off": func(t *testing.T, a agenttest.RealInstance) {
			asStandby(t, a, pg.Fast)
			a.Down(t, pg.Fast)
			a.Run(t, "pg_checksums", "--disable", "--no-sync", "-D", a.Conf.DataDir)
			require.NoError(t, a.Server.StartStandby(t.Context()))
		},
		"if only a part could be moved": failHalfway,
	} {
		t.Run(name, func(t *testing.T) {
			a := withUnlogged(t, "wal_keep_size = '1GB'\n")
			untilPromotion(t, a)
			a.Promoted(t)
			require.Equal(t, "0|0", a.SQL(t, countBoth))
			monitorUnlogged(t, a)
			require.Empty(t, keptFiles(t, a))
		})
	}
}

// followAnother makes the primary a standby of a copy of it, as a switchover does.
func followAnother(t *testing.T, a agenttest.RealInstance) {
	a.Down(t, pg.Fast)
	b := a.Copied(t)
	require.NoError(t, b.Server.StartStandby(t.Context()))
	b.Promoted(t)
	b.SQL(t, "DELETE FROM import; CREATE TABLE later ()")
	a.Configure(t, "primary_conninfo = 'host="+b.Conf.Host+" port=5432 user=postgres application_name=b'\n")
	require.NoError(t, a.Server.StartStandby(t.Context()))
	a.AwaitSQL(t, "SELECT to_regclass('later')", "later")
	require.NotEmpty(t, keptFiles(t, a))
}

// failHalfway promotes the instance with a directory in the way of one file. The server must not accept a write.
func failHalfway(t *testing.T, a agenttest.RealInstance) {
	a.SQL(t, "VACUUM import")
	obstacle := filepath.Join(a.Conf.DataDir, a.SQL(t, "SELECT pg_relation_filepath('import')")+"_vm")
	asStandby(t, a, pg.Fast)
	require.NoError(t, os.Mkdir(obstacle, 0o755))
	require.NoError(t, a.DB.Promote(t.Context()))
	require.Eventually(t, func() bool { return !a.Server.PostmasterRuns() }, time.Minute, timing.PollInterval)
	require.NoError(t, os.Remove(obstacle))
	require.NoError(t, a.Server.EndOrphans(t.Context()))
	require.NoError(t, a.Server.StartStandby(t.Context()))
	monitorUnlogged(t, a)
	require.Empty(t, keptFiles(t, a))
}

func TestRealUnloggedRelationsAreListed(t *testing.T) {
	a := withUnlogged(t, "")
	for _, name := range []string{"closed", "many", "plain"} {
		a.SQL(t, "CREATE DATABASE "+name)
	}
	a.SQL(t, `CREATE UNLOGGED TABLE U&"a\000Ab" (); CREATE TABLE logged ()`)
	a.Run(t, "psql", "-Xc", "CREATE UNLOGGED TABLE t ()", "closed")
	a.SQL(t, "ALTER DATABASE closed ALLOW_CONNECTIONS false; ALTER DATABASE plain ALLOW_CONNECTIONS false")
	want := []unlogged.Relation{
		{Database: "postgres", Schema: "public", Name: "a\nb", Kind: "table"},
		{Database: "postgres", Schema: "public", Name: "import", Kind: "table"},
	}
	if major, _ := a.DB.Version(); major >= 15 {
		a.SQL(t, "CREATE UNLOGGED SEQUENCE numbers")
		want = append(want, unlogged.Relation{
			Database: "postgres", Schema: "public", Name: "numbers", Kind: "sequence",
		})
	}
	i := pg.New(a.Conf.Instance())
	at, err := i.ReadConninfo(t.Context(), "host="+a.Conf.Host+" port=5432 user=postgres")
	require.NoError(t, err)
	remote, err := unlogged.ListAt(t.Context(), i, at, nil)
	require.NoError(t, err)
	require.Equal(t, want, remote.Relations)
	require.Len(t, remote.Unanswered, 2, "without the files, each closed database may have some")

	a.Run(t, "psql", "-Xc",
		"DO $$BEGIN FOR n IN 1..150 LOOP EXECUTE format('CREATE UNLOGGED TABLE t%s ()', n); END LOOP; END$$", "many")
	asStandby(t, a, pg.Fast)
	local, err := unlogged.ListLocal(t.Context(), i, nil)
	require.NoError(t, err)
	require.Equal(t, 150+len(want), local.Count)
	require.Len(t, local.Relations, unlogged.MaxListed)
	require.Len(t, local.Unanswered, 1)
	require.Equal(t, "closed", local.Unanswered[0].Database)
}

func TestRealEmptyUnloggedTablesAreLeftOut(t *testing.T) {
	a := withUnlogged(t, "")
	a.SQL(t, "CREATE DATABASE closed ALLOW_CONNECTIONS false")
	a.SQL(t, "TRUNCATE import")
	i := pg.New(a.Conf.Instance())
	conn, err := i.Connect(t.Context())
	require.NoError(t, err)
	defer conn.Close()
	run := func(statements ...string) {
		for _, sql := range statements {
			_, err := conn.Query(t.Context(), sql)
			require.NoError(t, err)
		}
	}
	list := func() unlogged.List {
		files, err := unlogged.ReadFiles(t.Context(), conn)
		require.NoError(t, err)
		l, err := unlogged.ListLocal(t.Context(), i, files)
		require.NoError(t, err)
		return l
	}
	run("SET allow_in_place_tablespaces = on", "CREATE TABLESPACE far LOCATION ''",
		"CREATE UNLOGGED TABLE public.queue (n serial PRIMARY KEY, t text) TABLESPACE far")
	require.Zero(t, list())
	run("INSERT INTO public.queue DEFAULT VALUES")
	require.Equal(t, unlogged.List{Count: 1, Relations: []unlogged.Relation{
		{Database: "postgres", Schema: "public", Name: "queue", Kind: "table"},
	}}, list())
	run("TRUNCATE public.queue", "BEGIN", "CREATE UNLOGGED TABLE public.unseen AS SELECT 1")
	require.Len(t, list().Unanswered, 1, "as on a standby that has not replayed its creation")
}
