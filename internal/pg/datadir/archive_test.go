package datadir

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/runner"
)

// The files for the archive are listed with their marks. The 1 MB segments are complete up to where their timeline was
// left.
func TestWALFilesAndTheirArchiveMarks(t *testing.T) {
	d := dirOf(Config{DataDir: t.TempDir(), User: runner.User{UID: uint32(os.Geteuid())}})
	require.NoError(t, os.MkdirAll(d.Path(archiveStatus), 0o700))
	write := func(name string, marks ...ArchiveMark) {
		require.NoError(t, os.WriteFile(d.Path("pg_wal/"+name), make([]byte, 1<<20), 0o600))
		for _, mark := range marks {
			require.NoError(t, os.WriteFile(d.Path(filepath.Join(archiveStatus, name+string(mark))), nil, 0o600))
		}
	}
	segment := func(t, n string) string { return "0000000" + t + strings.Repeat("0", 15) + n }
	write(segment("1", "3"), ArchiveDone)
	write(segment("1", "4"))
	write(segment("1", "5"), ArchiveDone) // in which it was left
	write(segment("1", "5")+".partial", ArchiveReady)
	write(segment("2", "5"), ArchiveDone, ArchiveReady)
	write(segment("2", "6"))
	write(segment("3", "5"), ArchiveDone) // of another history
	write("00000002.history", ArchiveDone)
	write("xlogtemp.77")

	h := wal.History{Timeline: 2, Ancestors: []wal.Ancestor{{Timeline: 1, End: 5<<20 + 7}}}
	files, err := d.WALFiles(h)
	require.NoError(t, err)
	require.Equal(t, []WALFile{
		{segment("1", "3"), ArchiveDone}, {segment("1", "4"), Unmarked}, {segment("1", "5") + ".partial", ArchiveReady},
		{"00000002.history", ArchiveDone}, {segment("2", "5"), ArchiveReady},
	}, files)
	require.Equal(t, wal.Timeline(1), files[2].Timeline())
	require.Equal(t, []string{segment("1", "5") + ".partial", segment("2", "5")}, Unarchived(d.cfg.DataDir))

	for _, mark := range []ArchiveMark{ArchiveReady, ArchiveDone, ArchiveDone, Unmarked} {
		require.NoError(t, d.MarkWALFile(segment("1", "4"), mark))
		files, err = d.WALFiles(h)
		require.NoError(t, err)
		require.Equal(t, mark, files[1].Mark)
		archived, err := d.HasMark(segment("1", "4"), ArchiveDone)
		require.NoError(t, err)
		require.Equal(t, mark == ArchiveDone, archived)
	}
}
