//go:build realpg

package diverge_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/wal"
)

func TestRealCommitsAreFoundInTheWAL(t *testing.T) {
	a := agenttest.RealAgent(t, "max_prepared_transactions = 1\nautovacuum = off\nwal_keep_size = '1GB'\n")
	a.Promoted(t)
	a.SQL(t, "CREATE TABLE t (n int)")
	instance := pg.New(a.Conf.Instance())
	control, err := instance.Control(t.Context())
	require.NoError(t, err)
	end := func() wal.Position {
		a.SQL(t, "CHECKPOINT")
		status, err := a.Server.Status(t.Context())
		require.NoError(t, err)
		return status.Current
	}
	for sql, want := range map[string]bool{
		"INSERT INTO t VALUES (1)":                                  true,
		"BEGIN; INSERT INTO t VALUES (2); PREPARE TRANSACTION 'a'":  true,
		"BEGIN; INSERT INTO t VALUES (3); ROLLBACK":                 false,
		"SELECT pg_switch_wal(); COMMIT; INSERT INTO t VALUES (4);": true,
	} {
		from := end().LSN
		a.SQL(t, sql)
		found, err := instance.HasCommit(t.Context(), control, from, end())
		require.NoError(t, err, sql)
		assert.Equal(t, want, found, sql)
	}
	last := end()
	beyond := wal.Position{Timeline: last.Timeline, LSN: last.LSN + 1<<20}
	_, err = instance.HasCommit(t.Context(), control, last.LSN, beyond)
	assert.Error(t, err, "WAL that cannot be read may have a commit")
}
