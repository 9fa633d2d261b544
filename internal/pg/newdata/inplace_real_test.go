//go:build realpg

package newdata

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
)

// spread returns a crashed, diverged old primary and the new one. Both have a tablespace, each at a path of its own.
// The old one's data directory is a mount point in a directory of root's, its pg_wal is a link, and it keeps no WAL by
// itself.
func spread(t *testing.T) (old, primary *server) {
	t.Helper()
	old, primary = newPrimary(t), newServer(t)
	for _, dir := range []string{old.file("a=space"), primary.file("a=space")} {
		require.NoError(t, os.Mkdir(dir, 0o700))
		old.own(dir)
	}
	require.NoError(t,
		errors.Join(os.Rename(old.data("pg_wal"), old.file("wal")), os.Symlink(old.file("wal"), old.data("pg_wal"))))
	old.configure("wal_log_hints = on")
	old.start().sql("CREATE TABLESPACE far LOCATION '" + old.file("a=space") + "'")
	old.sql("CREATE TABLE public.spaced TABLESPACE far AS SELECT 1 AS n")
	escape := strings.NewReplacer("=", `\=`).Replace
	require.NoError(t, here.Tool("pg_basebackup", "-D", primary.file("data"), "-h", old.file("socket"), "-c", "fast",
		"--no-sync",
		"-T", escape(old.file("a=space"))+"="+escape(primary.file("a=space"))))
	primary.configure("unix_socket_directories = '"+primary.file("socket")+"'", "wal_keep_size = 1GB")
	primary.follow(old, "new")
	require.NoError(t, primary.SetStandby(t.Context()))
	primary.start()
	old.waitStreaming("new")
	require.NoError(t, primary.Promote(t.Context()))
	primary.wait("promoted", func() bool { return primary.isPrimary() })
	primary.sql("CREATE TABLE public.theirs TABLESPACE far AS SELECT 1 AS n")
	for range 2 {
		old.sql("UPDATE public.spaced SET n = n + 1; SELECT pg_switch_wal()")
	}
	old.sql("CREATE TABLE public.ours AS SELECT 1 AS n")
	old.stop(pg.Kill)
	old.follow(primary, "old")
	old.ownFile("ours.conf")
	primary.ownFile("theirs.conf")

	require.NoError(t, os.Chown(old.file("data"), int(here.User.UID), int(here.User.GID)))
	old.plant("../log", "")
	require.NoError(t, errors.Join(syscall.Mount(old.file("data"), old.file("data"), "", syscall.MS_BIND, ""),
		os.Chown(old.dir, 0, 0)))
	t.Cleanup(func() { _ = syscall.Unmount(old.file("data"), syscall.MNT_DETACH) })
	return old, primary
}

// beginInPlace returns a rejoin that has saved the diverged WAL, and the primary's tablespaces.
func (s *server) beginInPlace(r *Rejoin, save WALSelection) (*InPlace, Tablespaces) {
	s.t.Helper()
	require.NoError(s.t, s.CheckpointAt(s.t.Context(), s.conninfo()))
	source, err := s.AskRewindSource(s.t.Context(), s.conninfo())
	require.NoError(s.t, err)
	p := r.InPlace()
	require.NoError(s.t, p.Begin(s.t.Context(), save, source.Locations))
	return p, source.Locations
}

func (s *server) divergedWAL() WALSelection {
	s.t.Helper()
	_, source := s.compared()
	require.NotNil(s.t, source.Divergence)
	return WALSelection{Diverged: true, From: source.Divergence.Left.LSN}
}

func (s *server) layout() DataDirState {
	s.t.Helper()
	d, err := Of(s.Instance).State(s.t.Context())
	require.NoError(s.t, err)
	return d
}

// finishedInPlace finishes the rejoin of spread's old primary, and checks the result.
func (s *server) finishedInPlace(p *InPlace, primary *server) {
	s.t.Helper()
	kept, err := p.Finish(time.Now())
	require.NoError(s.t, err)
	saved, err := filepath.Glob(filepath.Join(kept, "pg_wal", "00000001*"))
	require.NoError(s.t, err)
	require.Len(s.t, saved, 3, "the segment of the fork, and the two after it")
	d := s.layout()
	require.Equal(s.t, []string{s.file("data")}, d.Mounted)
	require.Equal(s.t, s.file("wal"), d.WALLink)
	for _, dir := range linkedTablespaces(s.file("data")) {
		require.Equal(s.t, s.file("a=space"), dir)
	}
	s.rejoined(primary, "old")
	require.Equal(s.t, "1", s.sql("SELECT n FROM public.spaced"))
	require.NoError(s.t, Of(s.Instance).RemoveOldData(kept))
	require.NoDirExists(s.t, kept)
}

func TestRealRewindInPlace(t *testing.T) {
	old, primary := spread(t)
	for _, s := range []*server{old, primary} { // pg_rewind cannot write over either
		s.plant("server.key", s.dir)
		require.NoError(t,
			errors.Join(os.Chmod(s.data("server.key"), 0o400), os.Symlink(s.file("socket"), s.data("link"))))
	}
	require.NoError(t,
		errors.Join(os.Remove(primary.data("link")), os.Symlink(primary.data("PG_VERSION"), primary.data("link"))))
	require.NoError(t, os.Chmod(old.data("pg_hba.conf"), 0o400))
	require.NoError(t, os.Chmod(old.dir, 0o775))
	require.True(t, old.layout().Closed)
	require.NoError(t, os.Chmod(old.dir, 0o755))
	require.False(t, old.layout().Closed)
	r := old.lockRejoin()
	p, _ := old.beginInPlace(r, old.divergedWAL())
	require.NoError(t, r.RecoverInPlace(t.Context()))
	require.NoError(t, os.Mkdir(old.file("wal/lost+found"), 0o700))
	require.Equal(t, old.data("pg_wal/lost+found"), old.layout().Unreadable)
	old.own(old.file("wal/lost+found"))
	require.Empty(t, old.layout().Unreadable)
	older := old.file("a=space/PG_11_201809051")
	require.NoError(t, os.Mkdir(older, 0o755))
	require.ErrorContains(t, p.Rewind(t.Context(), old.conninfo(), stallTest, nil), "would remove the rest")
	require.NoError(t, os.Remove(older))
	require.NoError(t, p.Rewind(t.Context(), old.conninfo(), stallTest, nil))
	require.True(t, old.layout().Filled)
	require.True(t, old.IsRejoined())
	require.False(t, primary.IsRejoined())
	unfinished, err := p.Abandon()
	require.True(t, unfinished && err == nil, "the data have the primary's configuration")

	old.finishedInPlace(r.InPlace(), primary) // as the next run would
	key, err := os.ReadFile(old.data("server.key"))
	require.NoError(t, err)
	require.Equal(t, old.dir, string(key))
	target, _ := os.Readlink(old.data("link"))
	require.Equal(t, old.file("socket"), target)
}

// pg_rewind fails in the middle, and then pg_basebackup does. Each time the next run goes on.
func TestRealCloneFinishesARewindInPlace(t *testing.T) {
	old, primary := spread(t)
	r := old.lockRejoin()
	p, _ := old.beginInPlace(r, old.divergedWAL())
	require.NoError(t, r.RecoverInPlace(t.Context()))
	primary.plant("unreadable", "the name comes after postgresql.conf")
	require.NoError(t, os.Chmod(primary.data("unreadable"), 0))
	halfChanged := func(err error) {
		t.Helper()
		require.ErrorContains(t, err, "ermission denied")
		unfinished, err := p.Abandon()
		require.True(t, unfinished && err == nil)
		d := old.layout()
		require.True(t, d.Changed && !d.Filled && !d.Foreign)
		require.NoFileExists(t, old.data("global/pg_control"))
		require.ErrorContains(t, p.Rewind(t.Context(), old.conninfo(), stallTest, nil), "expected complete data")
		require.ErrorContains(t, r.TakeBack(), "expected complete data")
		_, err = p.Finish(time.Now())
		require.ErrorContains(t, err, "has no new data")
	}
	halfChanged(p.Rewind(t.Context(), old.conninfo(), stallTest, nil))
	old.plant("postgresql.auto.conf", "primary_conninfo = 'host=/nowhere'\n") // as if it were the primary's

	p, spaces := old.beginInPlace(r, WALSelection{})
	halfChanged(p.Clone(t.Context(), cloneOf(old.conninfo()), spaces))

	require.NoError(t, os.Remove(primary.data("unreadable")))
	require.NoError(t, os.Mkdir(old.file("a=space/lost+found"), 0o755))
	p, spaces = old.beginInPlace(r, WALSelection{})
	require.NoError(t, p.Clone(t.Context(), cloneOf(old.conninfo()), spaces))
	require.True(t, old.IsRejoined())
	old.finishedInPlace(p, primary)
	require.DirExists(t, old.file("a=space/lost+found"))
}

func TestRealFailureBeforeAChangeInPlace(t *testing.T) {
	old, primary := apart(t, pg.Fast)
	old.plant("server.key", "ours")
	require.NoError(t, os.Chmod(old.data("server.key"), 0o400))
	p, _ := old.beginInPlace(old.lockRejoin(), old.divergedWAL())
	to := old.conninfo()
	primary.stop(pg.Fast)
	require.ErrorIs(t, p.Rewind(t.Context(), to, stallTest, nil), ErrConnectionLost)
	unfinished, err := p.Abandon()
	require.True(t, !unfinished && err == nil)
	require.False(t, old.layout().Unfinished)
	require.FileExists(t, old.data("server.key"))
	require.Equal(t, "1", old.start().sql("SELECT n FROM public.ours"))
}

// Root creates a directory only in its own parent of the system user's data, and never through a link.
func TestRealRootMakesOnlyItsOwnDirectoriesBeside(t *testing.T) {
	s := newPrimary(t)
	d, data, work := Of(s.Instance), s.file("data"), s.file("data"+datadir.RejoinSuffix)
	refused := func(why string, change error) {
		t.Helper()
		require.NoError(t, change)
		require.Error(t, d.makeBeside(data, work), why)
	}
	refused("another user's parent", os.Chown(s.dir, int(here.User.UID)+1, 0))
	refused("a parent that others can write to", errors.Join(os.Chown(s.dir, 0, 0), os.Chmod(s.dir, 0o775)))
	refused("not the system user's data", errors.Join(os.Chmod(s.dir, 0o755), os.Lchown(data, 0, 0)))
	s.own(data)
	refused("a link", os.Symlink(s.file("socket"), work))

	require.NoError(t, errors.Join(os.Remove(work), os.Mkdir(work, 0o700)))
	require.False(t, s.layoutOnly().Changed, "a directory of root's says nothing of the data")
	require.NoError(t, errors.Join(d.makeBeside(data, work), d.asUser(func() error {
		return os.Mkdir(work+"/a", 0o700)
	})))
	require.NoError(t, d.removeBeside(data, work))
	left, err := filepath.Glob(s.file("*pgsqlms*"))
	require.NoError(t, err)
	require.Empty(t, left)
}

// layoutOnly is layout without the sizes, which fail for what the system user cannot read.
func (s *server) layoutOnly() DataDirState {
	s.t.Helper()
	d, err := Of(s.Instance).inspect(func(*DataDirState, string, []string) error { return nil })
	require.NoError(s.t, err)
	return d
}

func TestRealNothingIsChangedInPlaceWhilePostgreSQLRuns(t *testing.T) {
	s := newPrimary(t)
	p := s.lockRejoin().InPlace()
	require.NoError(t, p.Begin(t.Context(), WALSelection{}, nil))
	s.start()
	const runs = "PostgreSQL runs in"
	require.ErrorContains(t, p.Begin(t.Context(), WALSelection{}, nil), runs)
	require.ErrorContains(t, p.Rewind(t.Context(), pg.Conninfo{}, stallTest, nil), runs)
	require.ErrorContains(t, p.Clone(t.Context(), Clone{}, nil), runs)
	_, err := p.Finish(time.Now())
	require.ErrorContains(t, err, runs)
}
