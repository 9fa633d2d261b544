package newdata

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/sys/runner"
)

// rejoinDir is a fake data directory with a rejoin on it.
type rejoinDir struct {
	*Rejoin
	t *testing.T
}

func newRejoinDir(t *testing.T) rejoinDir {
	t.Helper()
	me, err := user.Current()
	require.NoError(t, err)
	uid, err := strconv.ParseUint(me.Uid, 10, 32)
	require.NoError(t, err)
	dir, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	i := pg.New(pg.Config{
		BinDir: dir, PGData: filepath.Join(dir, "main"), User: runner.User{
			Name: me.Username, UID: uint32(uid), Home: dir,
		},
	})
	w := rejoinDir{t: t}
	w.makeData(filepath.Join(dir, "main"))
	w.Rejoin, err = Of(i).Lock()
	require.NoError(t, err)
	t.Cleanup(w.Close)
	return w
}

// makeData creates a complete fake data directory.
func (w rejoinDir) makeData(dir string) {
	w.t.Helper()
	w.file(filepath.Join(dir, "PG_VERSION"), "15\n")
	w.file(filepath.Join(dir, "global/pg_control"), strings.Repeat("x", datadir.ControlSize))
	w.file(filepath.Join(dir, "base/1/1"), "x")
	w.file(filepath.Join(dir, "postgresql.conf"), filepath.Base(dir))
}

func (w rejoinDir) file(path, text string) {
	w.t.Helper()
	require.NoError(w.t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(w.t, os.WriteFile(path, []byte(text), 0o600))
}

// ownStays checks that the node's own files are still in the work directory.
func (w rejoinDir) ownStays() {
	w.t.Helper()
	text, err := os.ReadFile(filepath.Join(w.work, ownFiles, "postgresql.conf"))
	require.NoError(w.t, err)
	require.Equal(w.t, "main", string(text))
	require.True(w.t, hasOwn(w.work))
}

// The parent directory is locked, and the error says so.
func TestRejoinsLockTheirParentDirectory(t *testing.T) {
	w := newRejoinDir(t)
	beside := w.data.cfg
	beside.PGData, beside.DataDir = beside.PGData+"2", ""
	for _, c := range []pg.Config{w.data.cfg, beside} {
		_, err := Of(pg.New(c)).Lock()
		require.ErrorIs(t, err, ErrRejoining)
		require.EqualError(t, err, "another rejoin of this data directory, or of one beside it, is under way: "+
			filepath.Dir(w.dir)+" is locked")
	}
	w.Close()
	r, err := Of(pg.New(beside)).Lock()
	require.NoError(t, err)
	r.Close()
}

// A data directory is recognized by the files that PostgreSQL requires.
func TestContentsOf(t *testing.T) {
	for name, c := range map[string]struct {
		files []string
		want  contents
	}{
		"empty":                 {nil, contentsEmpty},
		"damaged":               {[]string{"base/1/1", "global/1", "pg_wal/1"}, contentsDamaged},
		"no pg_control":         {[]string{"PG_VERSION", "base/1/1"}, contentsDamaged},
		"configuration only":    {[]string{"postgresql.conf", "conf.d/mine.conf"}, contentsDamaged},
		"somebody else's":       {[]string{"etc/passwd"}, contentsForeign},
		"a parent":              {[]string{"main/PG_VERSION", "main/base/1/1"}, contentsForeign},
		"a parent, with a file": {[]string{"main/PG_VERSION", "postgresql.conf"}, contentsForeign},
	} {
		dir := t.TempDir()
		for _, file := range c.files {
			require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, file)), 0o700))
			require.NoError(t, os.WriteFile(filepath.Join(dir, file), []byte("15\n"), 0o600))
		}
		got, err := contentsOf(dir)
		require.NoError(t, err, name)
		require.Equal(t, c.want, got, name)
	}
	w := newRejoinDir(t)
	got, err := contentsOf(w.dir)
	require.NoError(t, err)
	require.Equal(t, contentsComplete, got)
	for _, breaks := range []func() error{
		func() error { return os.Truncate(filepath.Join(w.dir, "global/pg_control"), 100) },
		func() error { return os.Truncate(filepath.Join(w.dir, "PG_VERSION"), 0) },
	} {
		require.NoError(t, breaks())
		got, err = contentsOf(w.dir)
		require.NoError(t, err)
		require.Equal(t, contentsDamaged, got)
		require.NoError(t, os.RemoveAll(w.dir))
		w.makeData(w.dir)
	}
	got, err = contentsOf(filepath.Join(w.dir, "missing"))
	require.NoError(t, err)
	require.Equal(t, contentsNone, got)
	_, err = contentsOf(filepath.Join(w.dir, "PG_VERSION"))
	require.ErrorContains(t, err, "expected a directory")
}

// A rejoin killed while removing old data leaves no partial data directory, and never loses the saved own files,
// whatever is at the data directory's path by then.
func TestOwnFilesOutliveTheData(t *testing.T) {
	w := newRejoinDir(t)
	require.NoError(t, w.Begin(t.Context()))
	require.NoError(t, w.Drop())
	require.NoDirExists(t, w.dir)
	require.NoDirExists(t, filepath.Join(w.work, oldData))
	unfinished, err := w.Abandon()
	require.NoError(t, err)
	require.True(t, unfinished)
	w.ownStays()

	for name, made := range map[string]func(){
		"nothing":      func() {},
		"an empty one": func() { require.NoError(t, os.Mkdir(w.dir, 0o700)) },
		"half of it": func() {
			w.file(filepath.Join(w.dir, "base/1/1"), "x")
			w.file(filepath.Join(w.dir, "PG_VERSION"), "15\n")
		},
		"without magic": func() { w.file(filepath.Join(w.dir, "postgresql.conf"), "other") },
	} {
		made()
		w.untouched = false // another process
		p, err := w.data.State(t.Context())
		require.NoError(t, err)
		require.Equal(t, name != "nothing" && name != "an empty one", p.Exists, name)
		require.False(t, p.Foreign, name)
		require.NoError(t, w.Begin(t.Context()), name)
		w.ownStays()
		unfinished, err = w.Abandon()
		require.NoError(t, err)
		require.True(t, unfinished, name)
		w.ownStays()
		require.NoError(t, os.RemoveAll(w.dir))
	}
	w.file(filepath.Join(w.dir, "etc/passwd"), "x")
	require.ErrorContains(t, w.Begin(t.Context()), "nothing was changed")
	p, err := w.data.State(t.Context())
	require.NoError(t, err)
	require.True(t, p.Foreign)
	w.ownStays()
	unfinished, err = w.Abandon()
	require.NoError(t, err)
	require.True(t, unfinished)
	w.ownStays()
	require.NoError(t, os.RemoveAll(w.dir))

	// The new data get the place of an empty directory, and the own files.
	require.NoError(t, os.Mkdir(w.dir, 0o700))
	require.NoError(t, w.Begin(t.Context()))
	w.makeData(filepath.Join(w.work, newData))
	kept, err := w.Finish(true, time.Now())
	require.NoError(t, err)
	require.Empty(t, kept)
	text, err := os.ReadFile(filepath.Join(w.dir, "postgresql.conf"))
	require.NoError(t, err)
	require.Equal(t, "main", string(text))
	require.NoDirExists(t, w.work)
}

// Damaged data that nobody has touched stay what they are when the work is given up, and nothing is left beside them.
func TestAbandonBesideDamagedData(t *testing.T) {
	w := newRejoinDir(t)
	require.NoError(t, os.Remove(filepath.Join(w.dir, "global/pg_control")))
	require.NoError(t, w.Begin(t.Context()))
	unfinished, err := w.Abandon()
	require.NoError(t, err)
	require.False(t, unfinished)
	require.NoDirExists(t, w.work)
	require.FileExists(t, filepath.Join(w.dir, "base/1/1"))
}

// An empty directory does not keep complete data from being moved back. Anything else that is not data is left alone,
// and so are they.
func TestTakeBackFromAnothersPlace(t *testing.T) {
	moved := func() rejoinDir {
		w := newRejoinDir(t)
		require.NoError(t, w.Begin(t.Context()))
		require.NoError(t, w.Take())
		return w
	}
	w := moved()
	require.NoError(t, os.Mkdir(w.dir, 0o755))
	p, err := w.data.State(t.Context())
	require.NoError(t, err)
	require.Equal(t, filepath.Join(w.work, newData), p.Aside)
	require.NoError(t, w.TakeBack())
	require.FileExists(t, filepath.Join(w.dir, "base/1/1"))
	require.False(t, isMarkedComplete(w.work))

	for _, file := range []string{"etc/passwd", "base/1/1", "postgresql.conf"} {
		w := moved()
		w.file(filepath.Join(w.dir, file), "x")
		for what, step := range map[string]func() error{
			"take back": w.TakeBack,
			"begin":     func() error { return w.Begin(t.Context()) },
			"discard":   w.Discard,
			"abandon":   func() error { _, err := w.Abandon(); return err },
		} {
			require.ErrorContains(t, step(), "whole data are in "+w.work+"/data", "%s beside %s", what, file)
			require.True(t, isMarkedComplete(w.work))
			require.FileExists(t, filepath.Join(w.dir, file))
			w.ownStays()
		}
		p, err := w.data.State(t.Context())
		require.NoError(t, err)
		require.Equal(t, filepath.Join(w.work, newData), p.Contested)
	}
}

// The markers are removed first, so that partial contents never count as complete; if that fails, nothing else is
// removed. Nothing is removed through a link.
func TestRemovalTakesTheNotesFirst(t *testing.T) {
	for _, note := range []string{completeMarker, ownComplete} {
		w := newRejoinDir(t)
		w.file(filepath.Join(w.work, note, "x"), "") // no file, which could be removed
		w.file(filepath.Join(w.work, ownFiles, "postgresql.conf"), "main")
		require.Error(t, w.removeWork())
		require.FileExists(t, filepath.Join(w.work, ownFiles, "postgresql.conf"), note)
	}
	w := newRejoinDir(t)
	require.NoError(t, os.Symlink(w.dir, w.work))
	require.NoError(t, w.removeWork())
	require.NoFileExists(t, w.work)
	require.FileExists(t, filepath.Join(w.dir, "PG_VERSION"))
	require.NoError(t, w.removeWork(), "it is gone")
}

// Killed in a crash recovery in place, a rejoin leaves a note, by which the next one makes the data a standby's again.
func TestStandbySignalComesBack(t *testing.T) {
	for name, step := range map[string]func(w rejoinDir) error{
		"taken back": func(w rejoinDir) error { return w.TakeBack() },
		"begun":      func(w rejoinDir) error { return w.Begin(t.Context()) },
		"abandoned":  func(w rejoinDir) error { _, err := w.Abandon(); return err },
	} {
		w := newRejoinDir(t)
		w.file(filepath.Join(w.work, standbyMarker), "")
		require.NoError(t, step(w), name)
		require.FileExists(t, filepath.Join(w.dir, datadir.StandbySignalFile), name)
		require.NoFileExists(t, filepath.Join(w.work, standbyMarker), name)
	}
}

// No step moves or removes anything while a file system is mounted in the data or work directory.
func TestNothingMountedIsMoved(t *testing.T) {
	w := newRejoinDir(t)
	w.data.proc = t.TempDir()
	mounted := func(points ...string) {
		text := "22 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw\n"
		for _, point := range points {
			text += "36 22 98:0 /mnt1 " + strings.ReplaceAll(point, " ", `\040`) +
				" rw,noatime master:1 - ext3 /dev/root rw,errors=continue\n"
		}
		w.file(filepath.Join(w.data.proc, "self/mountinfo"), text)
	}
	steps := map[string]func() error{
		"begin":     func() error { return w.Begin(t.Context()) },
		"take":      w.Take,
		"take back": w.TakeBack,
		"drop":      w.Drop,
		"finish":    func() error { _, err := w.Finish(false, time.Now()); return err },
	}
	for _, point := range []string{w.dir, w.dir + "/pg_wal", w.dir + "/a b", w.work + "/old/pg_wal"} {
		mounted(w.dir+"-other", filepath.Dir(w.dir), point)
		for name, step := range steps {
			err := step()
			require.ErrorIs(t, err, ErrMounted, name)
			require.ErrorContains(t, err, point, name)
		}
		require.NoDirExists(t, w.work)
		unfinished, err := w.Abandon()
		require.NoError(t, err)
		require.False(t, unfinished, "there is nothing to abandon")
	}
	mounted(w.dir+"-other", filepath.Dir(w.dir))
	require.NoError(t, w.Begin(t.Context()))
	mounted(w.dir + "/pg_wal")
	unfinished, err := w.Abandon()
	require.ErrorIs(t, err, ErrMounted)
	require.True(t, unfinished)
	w.ownStays()
	p, err := w.data.State(t.Context())
	require.NoError(t, err)
	require.Equal(t, []string{w.dir + "/pg_wal"}, p.Mounted)
	mounted(w.work + "/old/pg_wal")
	p, err = w.data.State(t.Context())
	require.NoError(t, err)
	require.Empty(t, p.Mounted)
	require.Equal(t, []string{w.work + "/old/pg_wal"}, p.MountedWork)

	require.NoError(t, os.Remove(filepath.Join(w.data.proc, "self/mountinfo")))
	require.ErrorIs(t, w.Drop(), ErrMountsUnknown)
	_, err = w.data.State(t.Context())
	require.ErrorIs(t, err, ErrMountsUnknown)
}

// Copies keep their modes, whatever the caller's umask.
func TestCopiesHaveTheirModes(t *testing.T) {
	from, to := t.TempDir(), filepath.Join(t.TempDir(), "copy")
	modes := map[string]fs.FileMode{
		"conf.d": 0o755, "conf.d/a.conf": 0o644, "conf.d/key": 0o600, "conf.d/read-only": 0o555,
	}
	require.NoError(t, os.Mkdir(filepath.Join(from, "conf.d"), 0o755))
	require.NoError(t, os.Mkdir(filepath.Join(from, "conf.d/read-only"), 0o755))
	for _, name := range []string{"conf.d/a.conf", "conf.d/key", "conf.d/read-only/file"} {
		require.NoError(t, os.WriteFile(filepath.Join(from, name), nil, 0o600))
	}
	for name, mode := range modes {
		require.NoError(t, os.Chmod(filepath.Join(from, name), mode))
	}
	t.Cleanup(func() { os.Chmod(filepath.Join(from, "conf.d/read-only"), 0o755) }) // only root could empty it otherwise
	was := syscall.Umask(0o077)
	err := errors.Join(os.Mkdir(to, 0o700),
		copyEntries(context.Background(), from, to, func(string) bool { return true }))
	syscall.Umask(was)
	require.NoError(t, err)
	modes["conf.d/read-only"] = 0o755 // its owner can empty it
	for name, mode := range modes {
		info, err := os.Stat(filepath.Join(to, name))
		require.NoError(t, err)
		require.Equal(t, mode, info.Mode().Perm(), name)
	}
	require.FileExists(t, filepath.Join(to, "conf.d/read-only/file"))
}

func TestOnlyWhatARejoinHasKeptIsRemovedAsOldData(t *testing.T) {
	w := newRejoinDir(t)
	kept, anothers := w.dir+keptSuffix+"1", w.dir+"2"+keptSuffix+"1"
	w.makeData(kept)
	w.makeData(anothers)
	require.Error(t, w.data.RemoveOldData(anothers))
	require.DirExists(t, anothers)
	require.NoError(t, w.data.RemoveOldData(kept))
	require.NoDirExists(t, kept)
}

// PostgreSQL's syncfs covers the data directory's file system, but not one that is mounted in it.
func TestARecoveryWithAMountedWALSyncsEachFile(t *testing.T) {
	w := newRejoinDir(t)
	w.data.proc = t.TempDir()
	postgres := backupBy(t, nil, `[ "$1" = --single ] || exec echo 'postgres (PostgreSQL) 15.6'; echo "$@" >"$0.args"`)
	require.NoError(t, os.Rename(postgres.program, w.data.cfg.Program("postgres")))
	for point, method := range map[string]string{w.dir: "syncfs", w.dir + "/pg_wal": "fsync"} {
		w.file(filepath.Join(w.data.proc, "self/mountinfo"), "36 22 98:0 / "+point+" rw - ext4 /dev/sdb rw\n")
		require.NoError(t, w.data.recoverKeepingWAL(t.Context(), true))
		args, err := os.ReadFile(w.data.cfg.Program("postgres.args"))
		require.NoError(t, err)
		require.Contains(t, string(args), "recovery_init_sync_method="+method, point)
	}
}
