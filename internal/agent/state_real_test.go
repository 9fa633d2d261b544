//go:build realpg

package agent

import (
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/timing"
)

// The memory's file system is read-only since two monitors had no answer. What they have
// left there is no longer believed: there may have been answers since.
func TestRealMemoryThatIsReadOnly(t *testing.T) {
	a, _ := newTestAgent(map[string]string{})
	dir := t.TempDir()
	require.NoError(t, syscall.Mount("tmpfs", dir, "tmpfs", 0, ""))
	t.Cleanup(func() { require.NoError(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	a.useRunDir(dir)
	missed := func() int {
		a.next()
		return a.judge.CountMiss()
	}
	require.Equal(t, 1, missed())
	require.Equal(t, 2, missed())
	require.NoError(t, syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
	a.judge.NoteAnswer()
	a.next()
	require.Equal(t, 2, a.remembered().Misses, "it could not be noted")
	require.Equal(t, 1, missed())
	require.Equal(t, 2, missed())
	require.Equal(t, 3, missed(), "one that hangs is noticed")
}

// It is full, and there is none yet.
func TestRealMemoryThatIsFull(t *testing.T) {
	a, _ := newTestAgent(map[string]string{})
	dir := t.TempDir()
	require.NoError(t, syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=64k"))
	t.Cleanup(func() { require.NoError(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	require.ErrorIs(t, os.WriteFile(dir+"/junk", make([]byte, 1<<20), 0o600), syscall.ENOSPC)
	a.useRunDir(dir)
	for n := range timing.Hangs.Looks {
		a.next()
		require.Equal(t, n+1, a.judge.CountMiss())
	}
}
