package newdata

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestATablespaceNeedsAPlaceOfItsOwn(t *testing.T) {
	dir := t.TempDir()
	data := filepath.Join(dir, "data")
	ours, theirs, missing := filepath.Join(dir, "ours"), filepath.Join(dir, "theirs"), filepath.Join(dir, "missing")
	require.NoError(t,
		errors.Join(os.MkdirAll(ours+"/PG_15_1", 0o700), os.MkdirAll(theirs+"/PG_15_1", 0o700), os.Mkdir(data, 0o700)))

	placed, err := placeTablespaces(data, Tablespaces{"1": ours}, Tablespaces{"1": theirs, "2": missing}, "PG_15_")
	require.NoError(t, err)
	require.Equal(t, Tablespaces{"1": ours, "2": missing}, placed)
	require.DirExists(t, missing)

	_, err = placeTablespaces(data, Tablespaces{"1": ours}, Tablespaces{"2": ours}, "PG_15_")
	require.NoError(t, err, "it was dropped and created again")
	_, err = placeTablespaces(data, nil, Tablespaces{"2": theirs}, "PG_15_")
	require.ErrorContains(t, err, "not this instance's")
	_, err = placeTablespaces(data, nil, Tablespaces{"2": filepath.Join(dir, "volume", "space")}, "PG_15_")
	require.ErrorContains(t, err, "mount or create it")
	_, err = placeTablespaces(data, nil, Tablespaces{"2": filepath.Join(data, "space")}, "PG_15_")
	require.ErrorContains(t, err, "a directory of its own", "it would be removed with the primary's own files")
	_, err = placeTablespaces(data, Tablespaces{"1": ours}, Tablespaces{"1": theirs, "2": ours}, "PG_15_")
	require.ErrorContains(t, err, "a directory of its own")
}

func TestALinkIntoTheDataDirectoryIsFound(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	require.NoError(t, errors.Join(os.Mkdir(dir+"/pg_wal", 0o700), os.Mkdir(dir+"/pg_tblspc", 0o700),
		os.Symlink("/elsewhere", dir+"/pg_tblspc/1")))
	require.Empty(t, nestedLink(dir, linkedTablespaces(dir)))
	require.NoError(t, os.Symlink("../space", dir+"/pg_tblspc/2"))
	require.Equal(t, dir+"/pg_tblspc/2", nestedLink(dir, linkedTablespaces(dir)))
}

// spreadDir is a fake data directory whose pg_wal and tablespace are links, with fake programs and mount points.
type spreadDir struct {
	rejoinDir
	log, space string
}

func newSpreadDir(t *testing.T) spreadDir {
	t.Helper()
	w := spreadDir{rejoinDir: newRejoinDir(t)}
	top := filepath.Dir(w.dir)
	w.log, w.space, w.data.proc = filepath.Join(top, "wal"), filepath.Join(top, "volume", "space"), t.TempDir()
	w.file(filepath.Join(w.log, "archive_status", "old"), "")
	w.file(filepath.Join(w.space, "PG_15_1", "old"), "")
	w.linkTablespace(w.dir, "1", w.space)
	require.NoError(t, os.Symlink(w.log, filepath.Join(w.dir, walDir)))
	require.NoError(t,
		os.WriteFile(filepath.Join(top, "postgres"), []byte("#!/bin/sh\necho 'postgres (PostgreSQL) 15.6'\n"), 0o700))
	w.mount()
	return w
}

func (w spreadDir) linkTablespace(data, oid, target string) {
	links := filepath.Join(data, tablespaceDir)
	require.NoError(w.t, errors.Join(os.MkdirAll(links, 0o700), os.Symlink(target, filepath.Join(links, oid))))
}

// mount makes these the only mount points beside the root.
func (w spreadDir) mount(points ...string) {
	text := "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n"
	for _, point := range points {
		text += "36 22 98:0 / " + point + " rw - ext4 /dev/sdb1 rw\n"
	}
	w.file(filepath.Join(w.data.proc, "self/mountinfo"), text)
}

func (w spreadDir) state() DataDirState {
	w.t.Helper()
	d, err := w.data.State(w.t.Context())
	require.NoError(w.t, err)
	return d
}

func (w spreadDir) begin() (*InPlace, error) {
	p := w.InPlace()
	return p, p.Begin(w.t.Context(), WALSelection{}, Tablespaces{"1": w.space})
}

// empty does what a clone in place does before pg_basebackup.
func (w spreadDir) empty() {
	w.t.Helper()
	p, err := w.begin()
	require.NoError(w.t, err)
	require.NoError(w.t, p.empty("PG_15_"))
}

// A repair on the empty mount point would end the rejoin, and the agent would start the volume's half-changed data.
func TestHalfChangedDataNeedTheirVolumes(t *testing.T) {
	w := newSpreadDir(t)
	all := []string{w.dir, w.log, filepath.Dir(w.space)}
	w.mount(append([]string{filepath.Dir(w.dir), "/unrelated"}, all...)...)
	w.empty()
	for n, point := range all {
		w.mount(all[(n+1)%3], all[(n+2)%3])
		require.Equal(t, []string{point}, w.state().LostMounts)
		_, err := w.begin()
		require.ErrorContains(t, err, "nothing is mounted at "+point)
	}
	require.NoError(t, os.Remove(filepath.Join(w.work, VolumesFile)))
	require.Empty(t, w.state().LostMounts)
	_, err := w.begin()
	require.NoError(t, err)
}

func TestAVacantPlaceIsFound(t *testing.T) {
	w := newSpreadDir(t)
	require.Empty(t, w.state().Vacant)
	require.NoError(t, os.Rename(filepath.Join(w.space, "PG_15_1"), filepath.Join(w.space, "PG_14_1")))
	require.Equal(t, w.space, w.state().Vacant)
	require.NoError(t, os.Rename(filepath.Join(w.log, "archive_status"), filepath.Join(w.log, lostAndFound)))
	require.Equal(t, w.log, w.state().Vacant)
	require.NoError(t, os.RemoveAll(w.log))
	require.Equal(t, w.log, w.state().Vacant)

	p, err := w.begin()
	require.NoError(t, err)
	require.ErrorContains(t, p.empty("PG_15_"), "leads to no directory")
	require.False(t, w.state().Changed)
}

func TestAnArchiversScratchIsNoObstacle(t *testing.T) {
	const segment = "000000010000000000000001"
	for file, isObstacle := range map[string]bool{
		".wal-g/prefetch/running/" + segment:        false,
		"walg_data/walg_archive_status/" + segment:  false,
		".wal-e/prefetch/" + segment:                false,
		"pbk_prefetch/" + segment:                   false,
		"spool/archive/main/out/" + segment + ".ok": false,
		"archive/main/in/" + segment:                false,
		"repo/archive/main/archive.info":            true,
		"walg_data.saved/" + segment:                true,
	} {
		w := newSpreadDir(t)
		w.file(filepath.Join(w.dir, walDir, file), "")
		require.Equal(t, isObstacle, w.state().OtherInWAL != "", file)
	}
}

func TestOnlyThisInstancesFilesAreRemoved(t *testing.T) {
	w := newSpreadDir(t)
	archive := filepath.Join(w.dir, walDir, "archive")
	w.file(filepath.Join(archive, "segment"), "")
	require.Equal(t, archive, w.state().OtherInWAL)
	_, err := w.begin()
	require.ErrorContains(t, err, archive+" would be removed")
	require.NoError(t, os.RemoveAll(archive))

	inside := filepath.Join(w.dir, tablespaceDir, "2")
	require.NoError(t, os.Symlink("../space", inside))
	_, err = w.begin()
	require.ErrorContains(t, err, "leads into the data directory")
	require.NoError(t, os.Remove(inside))

	stay := []string{
		filepath.Join(w.space, "PG_14_1", "a"), filepath.Join(w.log, lostAndFound, "a"),
		filepath.Join(w.dir, "log", "a"),
	}
	for _, path := range stay {
		w.file(path, "")
	}
	w.empty()
	for _, path := range stay {
		require.FileExists(t, path)
	}
	require.NoDirExists(t, filepath.Join(w.space, "PG_15_1"))
	require.NoDirExists(t, filepath.Join(w.log, "archive_status"))
	require.True(t, w.state().Changed)
}

// A rewind with --discard-old has failed in the middle, and left the links in the work directory.
func TestARejoinInPlaceTakesOverTheLinksOfAFailedOne(t *testing.T) {
	failed := func() spreadDir {
		w := newSpreadDir(t)
		require.NoError(t, errors.Join(w.Begin(t.Context()), w.Take(), w.unmarkComplete()))
		return w
	}
	w := failed()
	_, err := w.begin() // and is interrupted
	require.NoError(t, err)
	w.empty()
	require.Equal(t, w.log, w.state().WALLink)
	require.NoDirExists(t, filepath.Join(w.space, "PG_15_1"))
	w.ownStays()

	w = failed()
	foreign := filepath.Join(filepath.Dir(w.dir), "foreign")
	w.file(filepath.Join(foreign, "PG_15_1", "a"), "")
	w.linkTablespace(filepath.Join(w.work, newData), "2", foreign) // as pg_rewind does before it fails there
	require.ErrorContains(t, w.InPlace().Begin(t.Context(), WALSelection{}, Tablespaces{"2": foreign}),
		"not this instance's")
}

// After the data directory was gone, a kill leaves nothing that counts as foreign.
func TestTheNoteComesBeforeANewWALDirectory(t *testing.T) {
	w := newSpreadDir(t)
	require.NoError(t, errors.Join(os.RemoveAll(w.dir), os.RemoveAll(w.space)))
	p, err := w.begin()
	require.NoError(t, err)
	require.NoError(t, p.makeWALDir())
	require.False(t, w.state().Foreign)
}

// Data count as repaired only by a note that says so, and while their volume is there.
func TestOnlyFilledDataAreFinished(t *testing.T) {
	w := newSpreadDir(t)
	p, err := w.begin()
	require.NoError(t, err)
	refused := func() {
		t.Helper()
		d := w.state()
		require.True(t, d.Changed && !d.Filled)
		_, err := p.Finish(time.Now())
		require.ErrorContains(t, err, "has no new data")
	}
	w.file(filepath.Join(w.work, noteFile), `{"filled":true`)
	refused()
	require.NoError(t, errors.Join(p.note(true), os.RemoveAll(w.dir), os.Mkdir(w.dir, 0o700)))
	refused()
}

func TestNothingIsChangedInPlaceBesideAMountInTheWorkDirectory(t *testing.T) {
	w := newSpreadDir(t)
	volume := filepath.Join(w.work, "volume")
	w.file(filepath.Join(volume, "a"), "")
	w.mount(volume)
	p, err := w.begin()
	require.ErrorIs(t, err, ErrMounted)
	_, err = p.Abandon()
	require.ErrorIs(t, err, ErrMounted)
	require.FileExists(t, filepath.Join(volume, "a"))
}

// pg_rewind refuses a link where the primary has a file, and must still find restore_command.
func TestLinkedConfigurationBecomesAFile(t *testing.T) {
	w := newSpreadDir(t)
	outside, link := filepath.Join(filepath.Dir(w.dir), "outside"), filepath.Join(w.dir, "linked.conf")
	w.file(outside, "text")
	require.NoError(t, errors.Join(os.Symlink(outside, link), removeUnwritable(w.dir), os.Remove(outside)))
	text, err := os.ReadFile(link)
	require.NoError(t, err)
	require.Equal(t, "text", string(text))
}

func TestWhichWALIsSaved(t *testing.T) {
	const size = 1 << 20
	all := []Segment{
		{Name: "a", Start: 0, Size: size}, {Name: "b", Start: size, Size: size},
		{Name: "c", Start: 2 * size, Size: size},
	}
	for _, c := range []struct {
		WALSelection
		want string
	}{
		{WALSelection{}, ""},
		{WALSelection{Diverged: true}, "abc"},
		{WALSelection{Diverged: true, From: size - 1}, "abc"},
		{WALSelection{Diverged: true, From: size}, "bc"},
		{WALSelection{Diverged: true, From: 2 * size}, "c"},
	} {
		var saved strings.Builder
		for _, one := range all {
			if c.has(one) {
				saved.WriteString(one.Name)
			}
		}
		require.Equal(t, c.want, saved.String(), "%+v", c.WALSelection)
	}
}
