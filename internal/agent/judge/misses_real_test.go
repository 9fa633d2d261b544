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

// The memory's file system is read-only since two monitors had no answer. What they have
// left there is no longer believed: there may have been answers since.
func TestRealMemoryThatIsReadOnly(t *testing.T) {
	a, _ := agenttest.New(map[string]string{})
	dir := t.TempDir()
	require.NoError(t, syscall.Mount("tmpfs", dir, "tmpfs", 0, ""))
	t.Cleanup(func() { require.NoError(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	a.UseRunDir(dir)
	missed := func() int {
		a.Next()
		return a.Judge.CountMiss()
	}
	require.Equal(t, 1, missed())
	require.Equal(t, 2, missed())
	require.NoError(t, syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
	a.Judge.NoteAnswer()
	a.Next()
	require.Equal(t, 2, a.Remembered().Misses, "it could not be noted")
	require.Equal(t, 1, missed())
	require.Equal(t, 2, missed())
	require.Equal(t, 3, missed(), "one that hangs is noticed")
}

// It is full, and there is none yet.
func TestRealMemoryThatIsFull(t *testing.T) {
	a, _ := agenttest.New(map[string]string{})
	dir := t.TempDir()
	require.NoError(t, syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=64k"))
	t.Cleanup(func() { require.NoError(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	require.ErrorIs(t, os.WriteFile(dir+"/junk", make([]byte, 1<<20), 0o600), syscall.ENOSPC)
	a.UseRunDir(dir)
	for n := range timing.Hangs.Monitors {
		a.Next()
		require.Equal(t, n+1, a.Judge.CountMiss())
	}
}
