//go:build lab

package flush

import (
	"context"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

func newDisk(t *testing.T) lab.Disk {
	t.Helper()
	disk, err := lab.NewDisk(t.Context(), t.TempDir())
	t.Cleanup(func() { assert.NoError(t, disk.Remove(context.Background())) })
	require.NoError(t, err)
	return disk
}

func requireText(t *testing.T, want, file string) {
	t.Helper()
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, want, string(text), file)
}
