package lab

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Spent is what all of a lab's nodes have used together in some time.
type Spent struct {
	CPU      time.Duration
	Agents   time.Duration // the part of CPU that resource agents took, with the programs that they waited for
	Programs Executed
	Tasks    int // processes and threads that were made

	events string    // of the tracer
	zero   time.Time // of its clock
}

// ProgramsBetween returns those of the programs that were executed between two instants.
func (s Spent) ProgramsBetween(from, to time.Time) Executed {
	return executed(s.events, from.Sub(s.zero), to.Sub(s.zero))
}

// Executed are the programs that were executed, and how often, by the resource agent that executed them, itself
// included. What no agent executed is under an empty name.
type Executed map[string]map[string]int

// Meter counts what a lab's nodes use. The kernel's tracer tells of programs that end too soon to be seen in /proc.
type Meter struct {
	nodes  cgroup
	cpu    time.Duration            // used before
	agents map[string]time.Duration // the same by each executor's children
	trace  string                   // an instance of the tracer's of its own
	mount  string                   // where the tracer was mounted for it
}

// StartMeter begins to count. The lab's power switch is counted with the nodes: it starts them.
func (l *Lab) StartMeter() (*Meter, error) {
	dir, err := cgroupDir(l.Config().Name)
	if err != nil {
		return nil, err
	}
	m := &Meter{nodes: cgroup(dir)}
	if err := m.startTrace(l.Config().Name); err != nil {
		m.endTrace()
		return nil, fmt.Errorf("counting programs by the kernel's tracer: %w", err)
	}
	m.agents = m.nodes.agentsUsed()
	m.cpu, err = m.nodes.cpuUsed()
	return m, err
}

// Stop ends the count, and gives it.
func (m *Meter) Stop() (Spent, error) {
	defer m.endTrace()
	now, err := m.nodes.cpuUsed()
	text, readErr := os.ReadFile(filepath.Join(m.trace, "trace"))
	events := string(text)
	var agents time.Duration
	for pid, used := range m.nodes.agentsUsed() {
		agents += used - m.agents[pid]
	}
	var clock unix.Timespec
	clockErr := unix.ClockGettime(unix.CLOCK_MONOTONIC, &clock)
	zero := time.Now().Add(-time.Duration(clock.Nano()))
	return Spent{
		CPU:      now - m.cpu,
		Agents:   agents,
		Programs: executed(events, 0, math.MaxInt64),
		Tasks:    strings.Count(events, ": sched_process_fork: "),
		events:   events,
		zero:     zero,
	}, errors.Join(err, readErr, clockErr)
}

// executor is the part of Pacemaker that executes agents, as the kernel shortens its name.
const executor = "pacemaker-execd"

// executed counts the programs in lines as "x-9 [000] ..... 1.2: sched_process_exec: filename=/bin/ls pid=9 old_pid=9".
// Those of "sched_process_fork: comm=sh pid=9 child_comm=sh child_pid=10" tell on whose behalf.
// Only programs between two times of the tracer's clock count.
func executed(events string, from, to time.Duration) Executed {
	programs := Executed{}
	agents := map[string]string{} // by process; empty until it has executed the agent
	for line := range strings.Lines(events) {
		if _, fork, found := strings.Cut(line, ": sched_process_fork: comm="); found {
			parent, child := field(fork, " pid="), field(fork, " child_pid=")
			if agent, known := agents[parent]; known || strings.HasPrefix(fork, executor+" ") {
				agents[child] = agent
			}
			continue
		}
		head, exec, found := strings.Cut(line, ": sched_process_exec: filename=")
		if !found {
			continue
		}
		path, _, _ := strings.Cut(exec, " pid=")
		pid, program := field(exec, " pid="), filepath.Base(path)
		if agent, known := agents[pid]; known && agent == "" {
			agents[pid] = program
		}
		if at, err := time.ParseDuration(head[strings.LastIndex(head, " ")+1:] + "s"); err != nil ||
			at < from || at > to {
			continue
		}
		agent := agents[pid]
		if programs[agent] == nil {
			programs[agent] = map[string]int{}
		}
		programs[agent][program]++
	}
	return programs
}

// field is what stands behind a label, up to the next space.
func field(event, label string) string {
	_, after, _ := strings.Cut(event, label)
	value, _, _ := strings.Cut(strings.TrimSpace(after), " ")
	return value
}

// cpuUsed is the time of all processes that were ever in a cgroup or below it.
func (c cgroup) cpuUsed() (time.Duration, error) {
	text, err := os.ReadFile(filepath.Join(string(c), "cpu.stat"))
	if err != nil {
		return 0, err
	}
	var µs int64
	if _, err := fmt.Sscanf(string(text), "usage_usec %d", &µs); err != nil {
		return 0, fmt.Errorf("%s/cpu.stat: %w", c, err)
	}
	return time.Duration(µs) * time.Microsecond, nil
}

// agentsUsed is the CPU time of the children that have ended, for each executor in a cgroup or below it.
func (c cgroup) agentsUsed() map[string]time.Duration {
	used := map[string]time.Duration{}
	pids, _ := c.pidsBelow() // a node that loses its power meanwhile has none
	for _, pid := range pids {
		stat, _ := os.ReadFile(filepath.Join("/proc", pid, "stat"))
		if children, found := executorsChildren(string(stat)); found {
			used[pid] = children
		}
	}
	return used
}

// executorsChildren reads cutime and cstime of /proc/PID/stat, if that is an executor's. Linux counts them in 10 ms.
func executorsChildren(stat string) (time.Duration, bool) {
	_, rest, _ := strings.Cut(stat, "("+executor+") ")
	fields := strings.Fields(rest)
	if len(fields) < 15 {
		return 0, false
	}
	var user, system time.Duration
	_, err := fmt.Sscan(fields[13]+" "+fields[14], &user, &system)
	return (user + system) * 10 * time.Millisecond, err == nil
}

// startTrace has the tracer follow the processes that there are in the lab, and their descendants.
func (m *Meter) startTrace(lab string) (err error) {
	if m.mount, err = os.MkdirTemp("", "pgsqlms-trace-"); err != nil {
		return err
	}
	if err := unix.Mount("tracefs", m.mount, "tracefs", 0, ""); err != nil {
		return fmt.Errorf("mount tracefs: %w", err)
	}
	m.trace = filepath.Join(m.mount, "instances", "pgsqlms-"+lab)
	if err := os.Mkdir(m.trace, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	pids, err := m.nodes.pidsBelow()
	if err != nil {
		return err
	}
	for _, set := range [][2]string{
		{"buffer_size_kb", "8192"}, {"trace_clock", "mono"}, {"options/event-fork", "1"},
		{"set_event_pid", strings.Join(pids, " ")},
		{"events/sched/sched_process_exec/enable", "1"}, {"events/sched/sched_process_fork/enable", "1"},
	} {
		if err := os.WriteFile(filepath.Join(m.trace, set[0]), []byte(set[1]), 0o600); err != nil {
			return err
		}
	}
	return nil
}

func (m *Meter) endTrace() {
	if m.trace != "" {
		_ = os.Remove(m.trace) // an instance is a directory that goes with all that is in it
	}
	_ = unix.Unmount(m.mount, unix.MNT_DETACH)
	_ = os.Remove(m.mount)
}

// pidsBelow are the processes in a cgroup and in those below it.
func (c cgroup) pidsBelow() (pids []string, err error) {
	err = filepath.WalkDir(string(c), func(path string, _ os.DirEntry, err error) error {
		if err != nil || filepath.Base(path) != "cgroup.procs" {
			return err
		}
		text, err := os.ReadFile(path)
		pids = append(pids, strings.Fields(string(text))...)
		return err
	})
	return pids, err
}
