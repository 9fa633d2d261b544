package process

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The postmaster has the lowest priority here, because only root may raise one.
func TestOnlyTheRecoveryIsPreferred(t *testing.T) {
	f := newFakeProc(t)
	start := func(parent int, title string) int {
		cmd := exec.Command("sleep", "60")
		require.NoError(t, cmd.Start())
		t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
		f.server(cmd.Process.Pid, parent, title)
		return cmd.Process.Pid
	}
	nice := func(pid int) int {
		value, err := niceOf(pid)
		require.NoError(t, err)
		return value
	}
	postmaster := start(1, masterTitle)
	require.NoError(t, syscall.Setpriority(syscall.PRIO_PROCESS, postmaster, 19))
	f.writePidFile(fmt.Sprintf("%d\n%s\n0\n5432\n\n\n\nstarting\n", postmaster, f.table.dataDir))
	tooEarly, err := f.table.PreferRecovery(true)
	require.NoError(t, err)
	assert.True(t, tooEarly, "without a startup process")

	startup, writer := start(postmaster, "postgres: startup"), start(postmaster, "postgres: checkpointer")
	session := start(postmaster, "postgres: startup shop 192.0.2.200(40000) authentication")
	usual := nice(session)

	tooEarly, err = f.table.PreferRecovery(true)
	require.NoError(t, err)
	assert.False(t, tooEarly)
	autogroup, err := os.ReadFile(filepath.Join(f.table.proc, strconv.Itoa(startup), "autogroup"))
	require.NoError(t, err)
	assert.Equal(t, "9", string(autogroup))
	assert.Equal(t, []int{9, 9, usual}, []int{nice(startup), nice(writer), nice(session)})
	_, err = f.table.PreferRecovery(false)
	require.NoError(t, err)
	assert.Equal(t, 19, nice(writer))
}
