//go:build realpg

package pg

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/datadir"
)

// Archive runs archive_command for a crashed primary's unarchived files without a server, in the data directory and
// through a shell.
func TestRealArchiveWithoutAServer(t *testing.T) {
	s := newPrimary(t)
	archive := s.newArchive()
	s.configure("archive_mode = on", "archive_command = 'false'")
	s.start()
	var names []string
	for range 3 {
		s.write()
		names = append(names, s.sql("SELECT pg_walfile_name(pg_switch_wal())"))
	}
	s.stop(Immediate)
	require.Equal(t, names, datadir.Unarchived(s.data("")))

	refused, err := s.Archive(t.Context(), names)
	require.NoError(t, err)
	require.Equal(t, names, refused)

	require.NoError(t, os.WriteFile(archive+"/"+names[0], nil, 0o644))
	s.configure("archive_command = 'test ! -f ../archive/%f && cp %p ../archive/%f && echo 100%%'")
	refused, err = s.Archive(t.Context(), names)
	require.NoError(t, err)
	require.Equal(t, names[:1], refused)
	require.Equal(t, names[:1], datadir.Unarchived(s.data("")), "what was taken is marked")
	require.FileExists(t, archive+"/"+names[2])

	s.configure("archive_command = ''")
	_, err = s.Archive(t.Context(), names)
	require.ErrorIs(t, err, datadir.ErrNoArchiveCommand)
}

// newArchive makes a directory into which the server can archive its WAL, and returns the path.
func (s *server) newArchive() string {
	archive := s.file("archive")
	require.NoError(s.t, os.Mkdir(archive, 0o755))
	s.own(archive)
	return archive
}
