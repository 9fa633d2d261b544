//go:build realpg

package outsider_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/pg/wal"
)

func TestRealArchiveIsNotTakenAtItsWord(t *testing.T) {
	const size, systemOffset = 16 << 20, 24
	a := agenttest.RealAgent(t, "")
	fetch := func(command string, at wal.LSN) error {
		a.Configure(t, "restore_command = '"+command+"'\n")
		archive, err := a.DB.OpenRestorer(t.Context())
		require.NoError(t, err)
		_, err = archive.Segment(t.Context(), wal.Position{Timeline: 1, LSN: at}, false)
		return err
	}
	data, err := os.ReadFile(filepath.Join(a.Conf.DataDir, "pg_wal", "000000010000000000000001"))
	require.NoError(t, err)
	file := filepath.Join(a.Conf.Host, "segment")
	require.NoError(t, os.WriteFile(file, data, 0o644))
	require.NoError(t, fetch("cp "+file+" %p", size))
	require.ErrorContains(t, fetch("cp "+file+" %p", 2*size), "found WAL of system", "another segment")

	data[systemOffset]++
	require.NoError(t, os.WriteFile(file, data, 0o644))
	require.ErrorContains(t, fetch("cp "+file+" %p", size), "found WAL of system", "another cluster's")
	require.ErrorContains(t, fetch("exit 2", size), "exit code 2", "it does not mean that the file is absent")
}
