//go:build lab

package flush

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/safefile"
)

func TestSmallFilesOutlastAPowerLoss(t *testing.T) {
	disk := newDisk(t)
	file := disk.Path("note")

	require.NoError(t, safefile.CreateOnce(disk.Path("."), file, "created"))
	require.NoError(t, disk.PowerCycle(t.Context()))
	requireText(t, "created", file)

	require.NoError(t, safefile.Replace(file, "replaced", 0o600))
	require.NoError(t, disk.PowerCycle(t.Context()))
	requireText(t, "replaced", file)

	require.NoError(t, safefile.RemoveDurably(file))
	require.NoError(t, disk.PowerCycle(t.Context()))
	require.NoFileExists(t, file)
}
