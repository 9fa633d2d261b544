//go:build realpg

package judge_test

import (
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
)

// The state file becomes read-only after two misses. Its count is then ignored: there may have been answers since.
func TestRealMissesWithAReadOnlyStateFile(t *testing.T) {
	a, _ := agenttest.New(map[string]string{})
	dir := t.TempDir()
	require.NoError(t, syscall.Mount("tmpfs", dir, "tmpfs", 0, ""))
	t.Cleanup(func() { require.NoError(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	a.UseRunDir(dir)
	missed := func() int {
		a.Next()
		return a.Decider.CountMiss()
	}
	require.Equal(t, 1, missed())
	require.Equal(t, 2, missed())
	require.NoError(t, syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
	a.Decider.NoteAnswer()
	a.Next()
	require.Equal(t, 2, a.Remembered().Misses, "the answer could not be saved")
	require.Equal(t, 1, missed())
	require.Equal(t, 2, missed())
	require.Equal(t, 3, missed(), "a hang is still noticed")
}

// The file system is full before there is a state file.
func TestRealMissesOnAFullFileSystem(t *testing.T) {
	a, _ := agenttest.New(map[string]string{})
	dir := t.TempDir()
	require.NoError(t, syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=64k"))
	t.Cleanup(func() { require.NoError(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	require.ErrorIs(t, os.WriteFile(dir+"/junk", make([]byte, 1<<20), 0o600), syscall.ENOSPC)
	a.UseRunDir(dir)
	for n := range timing.Hangs.Monitors {
		a.Next()
		require.Equal(t, n+1, a.Decider.CountMiss())
	}
}
