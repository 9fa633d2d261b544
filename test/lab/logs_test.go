package lab

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestADeviceIsNotCollected(t *testing.T) {
	to := filepath.Join(t.TempDir(), "corosync.conf")
	require.NoError(t, copyIfThere(os.DevNull, to))
	require.NoFileExists(t, to)
}
