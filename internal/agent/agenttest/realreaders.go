//go:build realpg

package agenttest

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
)

// Conflict is a way in which a reader holds up the replay of a change to the table t.
type Conflict struct {
	Read   string   // begins the reader's transaction
	Change []string // run on the primary
}

// The kinds of recovery conflicts.
var (
	LockConflict     = Conflict{"BEGIN; SELECT count(*) FROM t", []string{"TRUNCATE t"}}
	SnapshotConflict = Conflict{
		"BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1", []string{"DELETE FROM t", "VACUUM t"},
	}
	// The rows of an aborted transaction conflict with no snapshot.
	PinConflict = Conflict{
		"BEGIN; DECLARE c CURSOR FOR SELECT * FROM t; FETCH c",
		[]string{"BEGIN; INSERT INTO t VALUES (0); ROLLBACK", "VACUUM t"},
	}
	// No new session gets past its login.
	CatalogConflict = Conflict{"BEGIN; SELECT count(*) FROM pg_authid", []string{"VACUUM FULL pg_authid"}}
)

// StreamingPair returns a primary with the table t, and its standby b, whose replay waits for readers forever unless
// the settings say otherwise.
func StreamingPair(t *testing.T, settings string) (primary, standby RealInstance) {
	primary = RealAgent(t, "fsync = off\nautovacuum = off\nwal_retrieve_retry_interval = '100ms'\n"+
		"max_standby_streaming_delay = -1\nmax_standby_archive_delay = -1\n"+settings)
	primary.Down(t, pg.Fast)
	standby = primary.Copied(t)
	require.NoError(t, primary.Server.StartStandby(t.Context()))
	primary.Promoted(t)
	primary.SQL(t, "CREATE TABLE t AS SELECT generate_series(1, 10) AS x")
	standby.Configure(t, "primary_conninfo = 'host="+primary.Conf.Host+" port=5432 user=postgres application_name=b'\n")
	require.NoError(t, standby.Server.StartStandby(t.Context()))
	standby.AwaitSQL(t, "SELECT to_regclass('t') IS NOT NULL", "t")
	return primary, standby
}

func (a RealInstance) session(ctx context.Context, sql string) (*query.Conn, error) {
	conn, err := pg.New(a.Conf.Instance()).Connect(ctx)
	if err != nil {
		return nil, err
	}
	if _, err = conn.Query(ctx, "SET application_name = report; SET search_path = public"); err == nil {
		_, err = conn.Query(ctx, sql)
	}
	return conn, err
}

// Session opens a client's session, and runs sql in it. It returns a function that reports whether the session lives.
func (a RealInstance) Session(t *testing.T, sql string) (lives func() bool) {
	t.Helper()
	conn, err := a.session(t.Context(), sql)
	require.NoError(t, err)
	t.Cleanup(conn.Close)
	return func() bool {
		_, err := conn.Query(t.Context(), "SELECT 1")
		return err == nil
	}
}

// Block has a reader hold up this standby's replay of a change, which the standby has received. It returns a function
// that reports whether the reader's session lives.
func (a RealInstance) Block(t *testing.T, primary RealInstance, c Conflict) (lives func() bool) {
	t.Helper()
	lives = a.Session(t, c.Read)
	for _, sql := range c.Change {
		primary.SQL(t, sql)
	}
	primary.SQL(t, "CREATE TABLE last ()")
	primary.AwaitSQL(t, "SELECT flush_lsn >= pg_current_wal_lsn() FROM pg_stat_replication", "t")
	require.Eventually(t, func() bool {
		if pg.New(a.Conf.Instance()).HasConflict() {
			return true
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		status, err := a.Server.Status(ctx)
		return err == nil && status.Conflict
	}, time.Minute, 100*time.Millisecond)
	return lives
}

// ReadAgainAndAgain starts a client that runs sql, and connects again as soon as its session is ended.
func (a RealInstance) ReadAgainAndAgain(t *testing.T, sql string) {
	var client sync.WaitGroup
	t.Cleanup(client.Wait)
	client.Go(func() {
		for runner.Pause(t.Context(), time.Millisecond) == nil {
			if conn, _ := a.session(t.Context(), sql+"; SELECT pg_sleep(1000)"); conn != nil {
				conn.Close()
			}
		}
	})
}
