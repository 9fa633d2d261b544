//go:build realpg

package newdata

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/pgtest"
	"pgsqlms/internal/pg/wal"
)

// requireOldRows starts a copy of a way back, as the manual says, and expects the rows that only the old primary had.
func requireOldRows(t *testing.T, back string) {
	t.Helper()
	s := newServer(t)
	out, err := exec.Command("cp", "-a", back, s.file("data")).CombinedOutput()
	require.NoError(t, err, string(out))
	s.configure(pgtest.Basics(s.file("socket"))...)
	require.NoError(t, ignoreNotExist(os.Remove(s.data(datadir.StandbySignalFile))))
	require.Equal(t, "3", s.start().sql("SELECT spaced.n FROM public.spaced, public.ours"))
}

// On a mount point, with a tablespace and a linked pg_wal: a rewind fails halfway, the data are put back, and the next
// one works.
func TestRealWayBack(t *testing.T) {
	old, primary := spread(t)
	require.NoError(t, syscall.Mknod(old.data("fifo"), syscall.S_IFIFO|0o600, 0))
	r, save := old.lockRejoin(), old.divergedWAL()
	_, source := old.compared()
	begin := func() *InPlace {
		p, _ := old.beginInPlace(r, save)
		require.NoError(t, r.RecoverInPlace(t.Context()))
		require.NoError(t, p.KeepSafetyCopy(t.Context(), time.Now(), source.Divergence.Left, save, func(uint64) {}))
		return p
	}
	p := begin()
	first := p.SafetyCopy()
	primary.plant("unreadable", "the name comes after postgresql.conf")
	require.NoError(t, os.Chmod(primary.data("unreadable"), 0))
	require.ErrorContains(t, p.Rewind(t.Context(), old.conninfo(), stallTest, nil), "ermission denied")
	unfinished, err := p.Abandon()
	require.True(t, unfinished && err == nil)
	require.Equal(t, first, old.layout().SafetyCopy)

	p = r.InPlace() // as the next process would
	done, err := p.PutBack(t.Context())
	require.NoError(t, err)
	unfinished, err = p.Abandon()
	require.True(t, done && !unfinished && err == nil)
	require.NoDirExists(t, first)

	require.NoError(t, os.Remove(primary.data("unreadable")))
	p = begin()
	require.NoError(t, p.Rewind(t.Context(), old.conninfo(), stallTest, nil))
	done, err = p.PutBack(t.Context())
	require.True(t, !done && err == nil, "the new data are complete")
	back, err := p.Finish(time.Now())
	require.NoError(t, err)
	require.Equal(t, old.file("wal"), old.layout().WALLink)
	requireOldRows(t, back)
	old.rejoined(primary, "old")
	require.Equal(t, "1", old.sql("SELECT n FROM public.spaced"))

	released, err := Of(old.Instance).ReleaseSafetyCopies(wal.History{Timeline: 9})
	require.True(t, len(released) == 0 && err == nil, "that history lacks the fork")
	released, err = Of(old.Instance).ReleaseSafetyCopies(source.History)
	require.NoError(t, err)
	require.Equal(t, map[string]bool{back: true}, released)
	left, err := filepath.Glob(back + "/*/*")
	require.NoError(t, err)
	require.Len(t, left, 3, "the segment of the fork, and the two after it")
}
