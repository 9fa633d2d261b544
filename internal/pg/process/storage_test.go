package process

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProcessesThatWaitForStorage(t *testing.T) {
	table := &Table{proc: t.TempDir()}
	process := func(pid int, title, state, pending string) {
		dir := filepath.Join(table.proc, strconv.Itoa(pid))
		require.NoError(t, os.MkdirAll(dir, 0o700))
		status := fmt.Sprintf("State:\t%s\nPPid:\t1\nUid:\t26\t26\nShdPnd:\t%s\nvoluntary_ctxt_switches:\t%d0\n"+
			"nonvoluntary_ctxt_switches:\t1\n", state, pending, pid)
		require.NoError(t, os.WriteFile(filepath.Join(dir, "status"), []byte(status), 0o600))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "cmdline"), []byte("postgres: 15/main: "+title), 0o600))
	}
	process(1, "checkpointer ", "D (disk sleep)", "0000000000000102")
	process(2, "walwriter ", "S (sleeping)", "0000000000000100")
	process(3, "background writer ", "D (disk sleep)", "0000000000000004")

	waiters, walWriter := table.Blocked(Processes{Postmaster: 1, Children: []int{2, 3}})
	require.Equal(t, []Waiter{{PID: 1, Switches: 11}, {PID: 3, Switches: 31}}, waiters)
	require.EqualValues(t, 21, walWriter)
	require.Equal(t, []Waiter{{PID: 1, Switches: 11}, {PID: 4, Wait: "io/walsync"}},
		table.WithSwitches([]Waiter{{PID: 1}, {PID: 2}, {PID: 4, Wait: "io/walsync"}}),
		"2 has no wait event, and is not in state D")

	for pid, want := range map[int]bool{1: false, 2: true, 4: false} { // 4 has ended
		sleeps, err := table.Sleeps(pid)
		require.NoError(t, err)
		require.Equal(t, want, sleeps, pid)
	}

	require.True(t, table.OnlyKilled(Processes{Orphans: []int{1}}))
	require.False(t, table.OnlyKilled(Processes{SharedMemory: true}), "nothing is known of who uses it")
	require.False(t, table.OnlyKilled(Processes{Orphans: []int{1, 2}}), "not in state D")
	require.False(t, table.OnlyKilled(Processes{Postmaster: 1, Children: []int{3}}), "SIGQUIT runs a handler")
}
