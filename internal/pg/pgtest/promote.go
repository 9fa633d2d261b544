//go:build realpg

package pgtest

import (
	"bytes"
	"os"
	"strconv"
	"syscall"
	"testing"
	"time"
)

// PromoteWithoutCheckpoint promotes a standby and leaves its checkpointer stopped, so that the last checkpoint stays on
// the old timeline. It returns the checkpointer's process ID. sql returns the value that a query selects.
//
// From PostgreSQL 19 on, a promotion waits until every process has accepted a barrier. The checkpointer does so while
// the startup process is stopped, which then cannot request the checkpoint.
func PromoteWithoutCheckpoint(t *testing.T, sql func(string) string, promote func() error) int {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	process := func(kind string) (pid int) { // a process may show itself later than the server accepts connections
		await(t, "the process "+kind, func() bool {
			pid, _ = strconv.Atoi(sql("SELECT pid FROM pg_stat_activity WHERE backend_type = '" + kind + "'"))
			return pid != 0
		})
		return pid
	}
	signal := func(pid int, s syscall.Signal, state string) {
		must(syscall.Kill(pid, s))
		await(t, "the process state "+state, func() bool {
			stat, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
			must(err)
			return bytes.Contains(stat, []byte(") "+state+" "))
		})
	}
	promoted := func() bool { return sql("SELECT pg_is_in_recovery()") == "f" }

	checkpointer, startup := process("checkpointer"), process("startup")
	signal(checkpointer, syscall.SIGSTOP, "T")
	must(promote())
	await(t, "the end of recovery", func() bool {
		return promoted() || sql("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'ProcSignalBarrier'") == "1"
	})
	if !promoted() {
		signal(startup, syscall.SIGSTOP, "T")
		signal(checkpointer, syscall.SIGCONT, "S")
		signal(checkpointer, syscall.SIGSTOP, "T")
		must(syscall.Kill(startup, syscall.SIGCONT))
		await(t, "the promotion", promoted)
	}
	return checkpointer
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !done(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("waited a minute for %s", what)
		}
	}
}
