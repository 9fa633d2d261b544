package blackbox

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// adoptOrphans makes what the agent leaves running a child of this process when the agent ends. In a container there
// may be nobody else who waits for it.
func adoptOrphans() { _ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) }

// agents are the children that run an action. os/exec waits for them, so they are no orphans.
var agents = struct {
	sync.Mutex
	pids map[int]bool
}{pids: map[int]bool{}}

// startAction starts the agent, and returns the function that waits for its end.
func startAction(cmd *exec.Cmd) (wait func() error, err error) {
	agents.Lock()
	defer agents.Unlock()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	agents.pids[cmd.Process.Pid] = true
	return func() error {
		err := cmd.Wait()
		agents.Lock()
		defer agents.Unlock()
		delete(agents.pids, cmd.Process.Pid)
		return err
	}, nil
}

// orphans returns the adopted processes that still run, and reaps the others: hundreds of zombies would slow down every
// look of the agent at /proc. What the tests start in their own process group is left to them.
func orphans() (running []int) {
	agents.Lock()
	defer agents.Unlock()
	for _, pid := range everyProcess() {
		if group, err := syscall.Getpgid(pid); err != nil || group == syscall.Getpgrp() || agents.pids[pid] {
			continue
		}
		if ended, err := syscall.Wait4(pid, nil, syscall.WNOHANG, nil); err == nil && ended == 0 {
			// an error if it is no child
			running = append(running, pid)
		}
	}
	return running
}

// procList returns a process's cmdline or environ; nothing if it has ended.
func procList(pid int, name string) []string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, name))
	return strings.Split(strings.TrimSuffix(string(text), "\x00"), "\x00")
}

// settle ends what would change a script's world by the clock, after a call.
//
// A vote leaves a process that waits for the new primary, and withdraws the vote after ten seconds: at whichever line
// the script has reached by then. It is killed; tests with a real PostgreSQL and the simulator cover it. The program
// that writes the agent's log may outlive the agent on a busy machine, and is waited for.
func (w *world) settle() {
	for end := time.Now().Add(hangLimit); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		busy := false
		for _, pid := range orphans() {
			args := procList(pid, "cmdline")
			switch args[len(args)-1] {
			case "follow-new-primary":
				if slices.Contains(procList(pid, "environ"), "PGSQLMS_LOG_DIR="+w.output()) {
					killSession(pid)
					busy = true
				}
			case w.log():
				busy = true
			}
		}
		if !busy {
			return
		}
	}
}

// killSession kills a background process, and the tools that it would have ended itself.
func killSession(leader int) {
	_ = syscall.Kill(leader, syscall.SIGKILL)
	for _, pid := range everyProcess() {
		if session, err := unix.Getsid(pid); err == nil && session == leader {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	}
}
