//go:build realpg

package archive_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
)

func TestRealADemotionAwaitsTheArchiver(t *testing.T) {
	a := agenttest.RealAgent(t,
		"archive_mode = on\narchive_command = 'while test -e hold; do sleep 0.1; done; sleep 0.5'\n")
	a.Promoted(t)
	conn, err := a.DB.Connect(t.Context())
	require.NoError(t, err)
	defer conn.Close()
	const waiting = "SELECT count(*) > 0 FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'"
	hold := filepath.Join(a.Conf.DataDir, "hold")
	require.NoError(t, os.WriteFile(hold, nil, 0o644))
	a.SQL(t, "CREATE TABLE written (); SELECT pg_switch_wal()")

	short, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	assert.True(t, a.Archive.AwaitArchiver(short, conn), "it gives up on an archive that hangs")
	require.Equal(t, "t", a.SQL(t, waiting))

	require.NoError(t, os.Remove(hold))
	for range 20 { // slow CPUs may need more than one wait
		if !a.Archive.AwaitArchiver(t.Context(), conn) {
			break
		}
	}
	assert.Equal(t, "f", a.SQL(t, waiting))
	assert.False(t, a.Archive.AwaitArchiver(t.Context(), conn), "nothing is left")
}
