//go:build lab

package lab

import (
	"context"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// Every way in which a node loses its power drops what was not flushed, and keeps what was. Nothing is left of the
// disks after Down, although the power switch has died and another mount namespace has copies of their mounts.
func TestAPowerLossDropsWhatWasNotFlushed(t *testing.T) {
	cfg := bare("tdisk", 1)
	cfg.Disks, cfg.WALVolume, cfg.FenceReboot = true, true, -1
	l, ctx := upForTest(t, cfg), testContext(t)
	bystander := exec.CommandContext(ctx, "sleep", "300")
	bystander.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	require.NoError(t, bystander.Start())
	t.Cleanup(func() { _, _ = bystander.Process.Kill(), bystander.Wait() })

	fence := func(ctx context.Context, node string) error {
		_, err := l.power(ctx, powerRequest{Op: "reboot", Node: node, By: node})
		return err
	}
	frozen := func(ctx context.Context, node string) error {
		require.NoError(t, l.Freeze(ctx, node))
		return fence(ctx, node)
	}
	dirs := []string{dataInNode, stateInNode, volumeInNode}
	for name, lose := range map[string]func(context.Context, string) error{
		"killed": l.KillNode, "linked": l.KillNodeLinked, "fenced": fence, "frozen": frozen,
	} {
		for _, dir := range dirs {
			_, err := l.Run(ctx, "n1", "sh", "-ec",
				`cd "$1"; echo flushed >"$2"; sync "$2" .; echo not flushed 1<>"$2"`, "sh", dir, name)
			require.NoError(t, err)
		}
		require.NoError(t, lose(ctx, "n1"))
		require.NoError(t, l.BootBare(ctx, "n1"))
		for _, dir := range dirs {
			text, err := l.ReadFile("n1", filepath.Join(dir, name))
			require.NoError(t, err)
			assert.Equal(t, "flushed\n", string(text), "%s, in %s", name, dir)
		}
	}

	require.NoError(t, l.KillNode(ctx, "n1"))
	pids, err := cgroup(filepath.Join(l.plan.Cgroup, "powerd")).pids()
	require.NoError(t, err)
	require.Len(t, pids, 1)
	require.NoError(t, unix.Kill(pids[0], unix.SIGKILL))
	require.NoError(t, l.Down(ctx))
	require.Empty(t, leftovers(t, cfg.Name))
}
