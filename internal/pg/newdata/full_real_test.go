//go:build realpg

package newdata

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
)

// fillWithCommits begins commits that wait for the standby "old", until the server refuses even a superuser. It
// returns a session from before, and a channel with the result of each commit.
func (s *server) fillWithCommits() (observer *query.Conn, results chan error) {
	ctx, to := s.t.Context(), s.conninfoTo(s)
	observer, results = &query.Conn{PgConn: s.open()}, make(chan error, 1000)
	s.t.Cleanup(observer.Close)
	configs, err := s.Libpq().Configs(ctx, to)
	require.NoError(s.t, err)
	require.NoError(s.t, s.Libpq().ForSQL(ctx, configs[0], to))
	s.wait("all other slots have a waiting commit", func() bool {
		for {
			conn, err := pgconn.ConnectConfig(ctx, configs[0])
			if err != nil {
				require.True(s.t, query.IsTooManyConnections(err), err)
				return s.waitsInAllOtherSlots(observer)
			}
			go func() {
				defer conn.Close(context.Background())
				results <- conn.Exec(ctx, "INSERT INTO public.t VALUES (-1)").Close()
			}()
		}
	})
	return observer, results
}

func (s *server) waitsInAllOtherSlots(observer *query.Conn) bool {
	row, err := observer.Single(s.t.Context(), "SELECT count(*) + 1 = current_setting('max_connections')::int "+
		"FROM pg_stat_activity WHERE wait_event = 'SyncRep'", 1)
	require.NoError(s.t, err)
	return row.Bool(0)
}

// Commits that wait for the diverged node have taken every slot. Its repair gets in, and ends none of them.
func TestRealRewindFromAFullPrimary(t *testing.T) {
	old, primary := apart(t, pg.Fast)
	if primary.sql("SELECT n < 120010 OR n BETWEEN 130000 AND 130005 OR n BETWEEN 140000 AND 140001 "+
		"FROM CAST(current_setting('server_version_num') AS int) AS n") == "t" {
		t.Skip("a walsender of this release does not take all SQL")
	}
	primary.ownFile(`it's $2 a \ "name"`)
	primary.sql("CREATE TABLE public.large AS SELECT generate_series(1, 100000) AS n")
	primary.stop(pg.Fast)
	primary.configure("max_connections = 8", "synchronous_standby_names = 'old'")
	primary.start()
	observer, results := primary.fillWithCommits()

	own, err := primary.Connect(t.Context())
	require.NoError(t, err, "the primary's agent")
	status, err := own.Status(t.Context())
	require.NoError(t, err)
	require.Empty(t, status.Standbys)
	require.NoError(t, own.ChangeSetting(t.Context(), "synchronous_standby_names", "ANY 1 (old, other)"))
	own.Close()

	settledAt(t, old)
	r := old.lockRejoin()
	require.NoError(t, r.Rewindable(t.Context(), old.conninfo(), stallTest))
	require.NoError(t, r.Begin(t.Context()))
	require.NoError(t, r.Copy(t.Context(), func(uint64) {}))
	require.NoError(t, r.Rewind(t.Context(), old.conninfo(), stallTest, nil))
	_, err = r.Finish(false, time.Now())
	require.NoError(t, err)
	require.True(t, primary.waitsInAllOtherSlots(observer))
	require.Empty(t, results)

	old.start()
	primary.wait("the commits end", func() bool { return len(results) == 7 })
	for range 7 {
		require.NoError(t, <-results)
	}
	primary.waitStreaming("old")
	require.Equal(t, "5000050000", old.sql("SELECT sum(n) FROM public.large"))
	require.Equal(t, "f", old.sql("SELECT count(*) > 0 FROM pg_class WHERE relname = 'ours'"))
}
