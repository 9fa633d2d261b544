//go:build realpg

package pg

import (
	"os"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/walfile"
)

// A primary that has crashed within a record goes on at the next page, with a flag that depends on the version.
func TestRealFilesAreReadPastATornRecord(t *testing.T) {
	s := newPrimary(t)
	s.configure("autovacuum = off", "bgwriter_lru_maxpages = 0")
	s.start()
	s.write()
	s.sql("SELECT pg_switch_wal()")
	s.sql("SELECT pg_logical_emit_message(true, 'x', repeat('x', 100000))")
	torn := s.data("pg_wal/" + s.sql("SELECT pg_walfile_name(pg_current_wal_insert_lsn())"))
	s.stop(Immediate)
	data, err := os.ReadFile(torn)
	require.NoError(t, err)
	clear(data[4*walfile.PageSize:])
	require.NoError(t, os.WriteFile(torn, data, 0o600))
	before, err := s.Control(t.Context())
	require.NoError(t, err)

	s.configure("archive_mode = on", "archive_command = 'false'") // keeps all segments
	s.start()
	s.write()
	s.sql("SELECT pg_switch_wal()")
	s.write()
	committed := s.held().End
	s.stop(Immediate)

	held, err := s.WALPositionOf(t.Context(), before)
	require.NoError(t, err)
	assert.True(t, held.Read)
	assert.GreaterOrEqual(t, held.End.LSN, committed.LSN)
	crash, err := s.CrashEnd(t.Context(), before)
	require.NoError(t, err)
	assert.Equal(t, held.End, crash.End)
	data, err = os.ReadFile(torn)
	require.NoError(t, err)
	segment, err := walfile.ReadSegment(data)
	require.NoError(t, err)
	assert.True(t, segment.Complete)
}

func TestRealFilesOfANewerVersionProveNothing(t *testing.T) {
	primary := newPrimary(t).start()
	standby := newStandby(t, primary, "b").start()
	primary.waitStreaming("b")
	standby.stop(Fast)
	proves := func(certain bool) {
		held, err := standby.WALPositionOnDisk(t.Context())
		require.NoError(t, err)
		assert.Equal(t, certain, held.EndKnown())
		up, err := standby.AskPrimaryOffline(t.Context(), held)
		require.NoError(t, err)
		assert.Equal(t, certain, up.Compared)
		assert.Nil(t, up.Divergence)
		control, err := standby.Control(t.Context())
		require.NoError(t, err)
		_, err = standby.CrashEnd(t.Context(), control)
		assert.Equal(t, certain, err == nil, err)
	}
	proves(true)
	require.NoError(t,
		os.WriteFile(standby.data("PG_VERSION"), []byte(strconv.Itoa(datadir.NewestMajor+1)+"\n"), 0o600))
	proves(false)
}
