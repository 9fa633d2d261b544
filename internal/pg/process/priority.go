package process

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
)

// recoveryNiceness is how much lower than the postmaster's the nice value of a preferred process is. It then gets nine
// times the CPU time of a backend.
const recoveryNiceness = 10

const lowestNice = -20

// PreferRecovery gives the startup process and the checkpointer a higher priority than the postmaster's other children,
// or the same one again. It reports whether the postmaster has yet to start its startup process.
func (t *Table) PreferRecovery(prefer bool) (tooEarly bool, err error) {
	found, err := t.Processes()
	if err != nil || found.Postmaster == 0 {
		return false, err
	}
	nice, err := niceOf(found.Postmaster)
	if err != nil {
		return false, err
	}
	if prefer {
		nice -= recoveryNiceness
	}
	tooEarly = t.PostmasterStatus() == StatusStarting
	for _, pid := range found.Children {
		kind, _ := parseTitle(t.title(pid))
		if kind == Startup || kind == checkpointer {
			err = errors.Join(err, t.setNice(pid, nice))
		}
		tooEarly = tooEarly && kind != Startup
	}
	return tooEarly, err
}

// setNice sets the nice value of a child of the postmaster. Each of those has a session of its own. Where the kernel
// shares the CPUs by session, only the value of that session's autogroup counts (sched(7)).
func (t *Table) setNice(pid, nice int) error {
	autogroup := filepath.Join(t.proc, strconv.Itoa(pid), "autogroup")
	_ = os.WriteFile(autogroup, []byte(strconv.Itoa(max(nice, lowestNice))), 0o600) // not every kernel has that file
	return syscall.Setpriority(syscall.PRIO_PROCESS, pid, nice)
}

// niceOf returns a process's nice value. The system call returns 20 less that value, so that its result is positive.
func niceOf(pid int) (int, error) {
	priority, err := syscall.Getpriority(syscall.PRIO_PROCESS, pid)
	return 20 - priority, err
}
