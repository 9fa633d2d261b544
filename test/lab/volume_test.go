package lab

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Without its mount the directory is on the host's file system. The test only opens it, so that a mistake freezes or
// shuts down nothing.
func TestADirectoryOfTheHostIsNoVolume(t *testing.T) {
	v := volumeOf(t.TempDir())
	_, err := v.open()
	assert.ErrorIs(t, err, errNoVolume)

	require.NoError(t, os.Mkdir(string(v), 0o755))
	require.NoError(t, os.WriteFile(v.image(), nil, 0o600))
	_, err = v.open()
	assert.ErrorIs(t, err, errNoVolume)
}
