//go:build realpg

package pg

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/query"
)

// A count that takes too long, or is refused, is an error and no empty backlog. The function is replaced, as very many
// files would make the test slow.
func TestRealBacklogThatCannotBeCounted(t *testing.T) {
	s := newPrimary(t)
	s.configure("archive_mode = on", "archive_command = 'false'")
	s.start()
	s.write()
	s.sql("SELECT pg_switch_wal()")
	s.wait("a failure of archive_command", func() bool {
		b, err := s.report().Backlog.Get()
		return err == nil && b.Fails && b.Files > 0
	})
	counts := func(body string) error {
		s.sql(`CREATE OR REPLACE FUNCTION pg_catalog.pg_ls_archive_statusdir(OUT name text, OUT size bigint, OUT modification timestamptz)
			RETURNS SETOF record LANGUAGE plpgsql AS $$BEGIN ` + body + `; END$$`)
		return s.report().Backlog.Failure()
	}
	s.sql("ALTER FUNCTION pg_catalog.pg_ls_archive_statusdir() RENAME TO replaced")
	err := counts("PERFORM pg_catalog.pg_sleep(5)")
	require.ErrorIs(t, err, query.ErrArchiveFails)
	require.True(t, query.IsTimeout(err), err)
	require.ErrorContains(t, counts("RAISE insufficient_privilege"), "42501")
}

// PostgreSQL counts no failure then, and its shutdown does not wait.
func TestRealAnEmptyArchiveCommandIsNoHang(t *testing.T) {
	s := newPrimary(t)
	s.configure("archive_mode = on")
	s.start()
	s.write()
	s.sql("SELECT pg_switch_wal()")
	s.wait("a file that waits", func() bool {
		b, err := s.report().Backlog.Get()
		return err == nil && b.Empty && b.Fails && b.Files > 0
	})
	s.stop(Fast)
}
