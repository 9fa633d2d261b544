package rejoin

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestATablespaceNeedsAPlaceOfItsOwn(t *testing.T) {
	dir := t.TempDir()
	ours, theirs, missing := filepath.Join(dir, "ours"), filepath.Join(dir, "theirs"), filepath.Join(dir, "missing")
	require.NoError(t, errors.Join(os.MkdirAll(ours+"/PG_15_1", 0o700), os.MkdirAll(theirs+"/PG_15_1", 0o700)))

	placed, err := placeTablespaces(Tablespaces{"1": ours}, Tablespaces{"1": theirs, "2": missing}, "PG_15_")
	require.NoError(t, err)
	require.Equal(t, Tablespaces{"1": ours, "2": missing}, placed)
	require.DirExists(t, missing)

	_, err = placeTablespaces(Tablespaces{"1": ours}, Tablespaces{"2": ours}, "PG_15_")
	require.NoError(t, err, "it was dropped and created again")
	_, err = placeTablespaces(nil, Tablespaces{"2": theirs}, "PG_15_")
	require.ErrorContains(t, err, "not this instance's")
	_, err = placeTablespaces(nil, Tablespaces{"2": filepath.Join(dir, "volume", "space")}, "PG_15_")
	require.ErrorContains(t, err, "mount or create it")
}

func TestALinkIntoTheDataDirectoryIsFound(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	require.NoError(t, errors.Join(os.Mkdir(dir+"/pg_wal", 0o700), os.Mkdir(dir+"/pg_tblspc", 0o700), os.Symlink("/elsewhere", dir+"/pg_tblspc/1")))
	require.Empty(t, nestedLink(dir))
	require.NoError(t, os.Symlink("../space", dir+"/pg_tblspc/2"))
	require.Equal(t, dir+"/pg_tblspc/2", nestedLink(dir))
}
