package volumes

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/sys/runner"
)

func TestDirectories(t *testing.T) {
	me := runner.User{UID: uint32(os.Getuid()), GID: uint32(os.Getgid())}
	data := filepath.Join(t.TempDir(), "data")
	dirs, err := Directories(me, data, data)
	require.NoError(t, err)
	require.Equal(t, []string{data, data + "/pg_wal"}, dirs)

	require.NoError(t, os.MkdirAll(data+"/pg_tblspc", 0o700))
	require.NoError(t, os.Symlink("../wal/15", data+"/pg_wal"))
	require.NoError(t, os.Symlink(data+"-fast/15", data+"/pg_tblspc/16384"))
	dirs, err = Directories(me, data, data)
	require.NoError(t, err)
	require.Equal(t, []string{data, data + "-fast/15", filepath.Dir(data) + "/wal/15"}, dirs)
}
