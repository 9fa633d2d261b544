package datadir

import (
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/sys/runner"
)

func TestAWALCommandHasTheServersUmask(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o022))
	c := Config{DataDir: t.TempDir(), User: runner.User{UID: uint32(os.Geteuid()), GID: uint32(os.Getegid())}}
	for mode, want := range map[os.FileMode]string{0o700: "0077\n", 0o740: "0077\n", 0o750: "0027\n"} {
		require.NoError(t, os.Chmod(c.DataDir, mode))
		result, err := c.RunWALCommand(t.Context(), "umask # %f", "name", "path")
		require.NoError(t, err)
		require.Equal(t, want, result.Stdout, mode)
	}
}
