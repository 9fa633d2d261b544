package lab

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// A lab's nodes can have a part of the machine's processors together. The limit is on their cgroup, or, where the host
// has the controller in its hierarchy of v1, on one there that all their processes are brought to.

// cpuPeriod is how often the nodes get their share anew. With the kernel's 100 ms they would stand still for longer
// than what is measured takes.
const cpuPeriod = 10 * time.Millisecond

// realTimeRuntime is how many microseconds of each second the nodes' Corosyncs may run before everybody else. Where the
// kernel counts that by group (CONFIG_RT_GROUP_SCHED), a group that has none takes no such process in.
const realTimeRuntime = "200000"

// LimitCPU gives all nodes together so many percent of the machine's processors from now on. 100 takes the limit away.
// What is run from outside, by Exec, has no limit in the hierarchy of v1.
func (l *Lab) LimitCPU(percent int) error {
	period := cpuPeriod.Microseconds()
	quota := period * int64(runtime.NumCPU()*percent) / 100
	group := cgroup(l.plan.Cgroup)
	if exists(filepath.Join(string(group), "cpu.max")) {
		if percent >= 100 {
			return group.write("cpu.max", "max")
		}
		return group.write("cpu.max", fmt.Sprintf("%d %d", quota, period))
	}
	dir, err := oldCPUGroup(l.Config().Name)
	if err != nil {
		return err
	}
	old := cgroup(dir)
	if percent >= 100 {
		if !exists(dir) {
			return nil
		}
		return old.write("cpu.cfs_quota_us", "-1")
	}
	err = errors.Join(old.create(), old.write("cpu.cfs_period_us", fmt.Sprint(period)),
		old.write("cpu.cfs_quota_us", fmt.Sprint(quota)))
	if exists(filepath.Join(dir, "cpu.rt_runtime_us")) {
		err = errors.Join(err, old.write("cpu.rt_runtime_us", realTimeRuntime))
	}
	if err != nil {
		return err
	}
	return group.bringTo(old)
}

// bringTo moves all processes of a cgroup, and of those below it, to one of another hierarchy. One that is made
// meanwhile is where its parent was: so it is done again until all are there.
func (c cgroup) bringTo(other cgroup) error {
	for range 100 {
		here, err := c.pidsBelow()
		if err != nil {
			return err
		}
		there, err := other.pidsBelow()
		if err != nil {
			return err
		}
		left := slices.DeleteFunc(here, func(pid string) bool { return slices.Contains(there, pid) })
		if len(left) == 0 {
			return nil
		}
		for _, pid := range left {
			if err := other.write("cgroup.procs", pid); err != nil && !errors.Is(err, unix.ESRCH) {
				return err
			}
		}
	}
	return fmt.Errorf("the processes in %s cannot all be brought to %s: there are ever new ones", c, other)
}

// oldCPUGroup is a lab's cgroup in the hierarchy of v1 that has the processors' controller.
func oldCPUGroup(lab string) (string, error) {
	mounts, err := os.ReadFile("/proc/thread-self/mounts")
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(string(mounts)) {
		if f := strings.Fields(line); len(f) > 3 && f[2] == "cgroup" &&
			slices.Contains(strings.Split(f[3], ","), "cpu") {
			return filepath.Join(f[1], "pgsqlms-lab-"+lab), nil
		}
	}
	return "", errors.New("no cgroup of a lab can limit the processors: the controller cpu is neither enabled for " +
		"cgroups of v2 nor mounted as v1")
}

// removeOldCPUGroup is for a lab whose processes have ended.
func removeOldCPUGroup(ctx context.Context, lab string) error {
	dir, err := oldCPUGroup(lab)
	if err != nil {
		return nil // then there is none
	}
	return Await(ctx, 5*time.Second, time.Millisecond, func(context.Context) error {
		err := os.Remove(dir) // busy for a moment after the last process is gone
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
}
