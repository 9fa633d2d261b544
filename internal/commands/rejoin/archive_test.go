package rejoin

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/pg/datadir"
)

// The old primary's archiver was behind. The archive gets all before the segment of the fork, also of data without
// pg_control. Like WAL-G, the command sends every file that is marked as ready.
func TestRejoinArchivesNoDivergedWAL(t *testing.T) {
	const before, fork, after = "000000020000000000000016", "000000020000000000000017", "000000020000000000000018"
	for name, damaged := range map[string]bool{"diverged": false, "damaged": true} {
		t.Run(name, func(t *testing.T) {
			w := newRejoinFixture(t)
			require.NoError(t, os.MkdirAll(filepath.Join(w.data, "pg_wal/archive_status"), 0o700))
			for _, file := range []string{before, fork, after} {
				w.Write("data/pg_wal/"+file, strings.Repeat("x", 1<<20))
				w.Write("data/pg_wal/archive_status/"+file+".ready", "")
			}
			w.Tool("postgres", `case "$*" in *archive_mode*) echo on;; *archive_command*) echo "ls pg_wal/`+
				`archive_status >> $d/archive";; *) echo "postgres (PostgreSQL) 15.6";; esac`)
			f := &w.r.found
			state, err := assess.Queries{Instance: f.Instance}.DataDirState(t.Context())
			require.NoError(t, err)
			f.Archives, f.Disk.Segment = true, 1<<20
			f.DataDirState.Unarchived, f.DataDirState.Segment = state.Unarchived, state.Segment
			if damaged {
				f.Disk, f.DiskErr, f.Upstream.Divergence = datadir.RejoinControl{}, datadir.ErrDamaged, nil
			}
			w.r.plan = planRejoin(*f, rejoinOptions{clone: true})
			assert.Subset(t, w.r.plan.Steps, []string{
				"archive_command gets 1 WAL file that this node had not archived: " + before,
				"archive_command does not get 2 WAL files past the fork, which a restore would follow: " + fork +
					" to " + after,
			})

			w.runUntilCleanup()
			archived, err := os.ReadFile(filepath.Join(w.Dir, "archive"))
			require.NoError(t, err, w.out.String())
			assert.Equal(t, before+".ready\n", string(archived))
			assert.Equal(t, []string{fork, after}, w.r.result.Withheld)
			assert.FileExists(t, filepath.Join(w.r.result.Kept, "pg_wal", fork))
		})
	}
}

// The archive is away, and the old data is removed. The agent has linked one segment at an earlier start.
func TestRejoinKeepsWhatTheArchiveDoesNotTake(t *testing.T) {
	const linked, before, fork = "000000020000000000000015", "000000020000000000000016", "000000020000000000000017"
	w := newRejoinFixture(t)
	for _, dir := range []string{"archive_status", datadir.KeptWALDir} {
		require.NoError(t, os.MkdirAll(filepath.Join(w.data, "pg_wal", dir), 0o700))
	}
	w.Write("data/pg_wal/"+datadir.KeptWALDir+"/"+linked, linked)
	for _, file := range []string{before, fork} {
		w.Write("data/pg_wal/"+file, file)
		w.Write("data/pg_wal/archive_status/"+file+".ready", "")
	}
	w.Tool("postgres", `case "$*" in *archive_mode*) echo on;; *archive_command*) echo false;; `+
		`*) echo "postgres (PostgreSQL) 15.6";; esac`)
	f := &w.r.found
	f.Archives, f.Disk.Segment, f.DataDirState.Unarchived = true, 1<<20, []string{before, fork}
	w.r.plan = planRejoin(*f, rejoinOptions{clone: true})

	w.runUntilCleanup()
	kept, err := f.Instance.Instance.KeptSegments()
	require.NoError(t, err)
	require.Equal(t, []string{linked, before}, kept, w.out.String())
	for _, name := range kept {
		text, err := os.ReadFile(filepath.Join(w.data+datadir.KeptWALSuffix, name))
		require.NoError(t, err)
		assert.Equal(t, name, string(text))
	}
}

func TestRejoinChangesNothingIfUnarchivedWALCannotBeKept(t *testing.T) {
	const segment = "000000020000000000000016"
	w := newRejoinFixture(t)
	require.NoError(t, os.MkdirAll(filepath.Join(w.data, "pg_wal/archive_status"), 0o700))
	w.Write("data/pg_wal/"+segment, segment)
	w.Write("data/pg_wal/archive_status/"+segment+".ready", "")
	w.Write("data"+datadir.KeptWALSuffix, "a file is in the directory's place")
	w.r.found.Disk.Segment = 1 << 20
	w.r.plan = planRejoin(w.r.found, rejoinOptions{clone: true})
	var err error
	w.r.work, err = w.r.node.Lock(w.r.found.Instance)
	require.NoError(t, err)
	defer w.r.work.Close()

	require.ErrorContains(t, w.r.rebuildBeside(t.Context()), "cannot be kept")
	require.FileExists(t, filepath.Join(w.data, "pg_wal", segment))
}
