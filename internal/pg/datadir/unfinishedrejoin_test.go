package datadir

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// Links are followed as the kernel follows them, also those of a parent, and to what is not there.
func TestDataDirBehindLinks(t *testing.T) {
	top, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	require.NoError(t, os.MkdirAll(filepath.Join(top, "real/sub"), 0o700))
	require.NoError(t, os.Symlink("real/sub", filepath.Join(top, "dir")))
	require.NoError(t, os.Symlink("../data", filepath.Join(top, "real/sub/main")))
	require.NoError(t, os.Symlink("ring", filepath.Join(top, "ring")))
	for _, there := range []bool{false, true} {
		dir, err := Config{DataDir: top + "/dir/main"}.RealDataDir()
		require.NoError(t, err)
		require.Equal(t, top+"/real/data", dir)
		if !there {
			require.NoError(t, os.Mkdir(dir, 0o700))
		}
	}
	_, err = Config{DataDir: top + "/ring"}.RealDataDir()
	require.ErrorIs(t, err, syscall.ELOOP)
}
