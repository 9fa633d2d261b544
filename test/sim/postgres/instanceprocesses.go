package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
	"pgsqlms/test/sim/machine"
)

// others returns the processes on the data directory but the postmaster.
func (n *node) others() []*process {
	if s := n.server(); s != nil {
		return s.children()
	}
	return n.lingerers()
}

func (n *node) processes() (found pg.Processes) {
	var pids []int
	for _, p := range n.others() {
		if pids = append(pids, p.pid); p.stopped {
			found.Frozen = append(found.Frozen, p.pid)
		}
	}
	p := n.postmaster
	if p != nil {
		if found.Postmaster, found.Stopped = p.pid, p.stopped; p.stopped {
			found.Frozen = append(found.Frozen, p.pid)
		}
	}
	if p.listens() {
		found.Children = pids
	} else {
		found.Orphans = pids
	}
	found.SharedMemory = p.listens() || len(pids) > 0 && n.data.pidFile != 0
	return found
}

func (i *instance) Processes() (pg.Processes, error) { return look(i, "Processes", i.node.processes) }

func (i *instance) RunningAs(uint32) ([]int, error) { return nil, nil }

func (i *instance) PreferRecovery(bool) (bool, error) { return false, nil }

func (i *instance) PostmasterStatus() pg.PostmasterStatus {
	status, _ := look(i, "PostmasterStatus", func() pg.PostmasterStatus {
		if p := i.node.postmaster; p != nil {
			return p.status
		}
		return pg.StatusNone
	})
	return status
}

func (i *instance) HasPidFile() (bool, error) {
	return look(i, "HasLock", func() bool { return i.data.pidFile != 0 })
}

func (i *instance) LeftPidFile(pid int) (bool, error) {
	return look(i, "LeftLock", func() bool { return i.data.pidFile == pid })
}

func (i *instance) ClearStalePidFile() (bool, error) {
	if err := i.call(machine.DataIO, "ClearStaleLock", ""); err != nil || i.data.pidFile == 0 ||
		i.node.processes().Running() {
		return false, err
	}
	i.data.pidFile = 0
	return true, nil
}

func (i *instance) RunsWithout(name string) time.Duration {
	runs, _ := look(i, "RunsWithout", func() time.Duration {
		if p := i.node.postmaster; p != nil {
			if value, found := p.options[name]; found && value == "" {
				return i.node.Now().Sub(p.started)
			}
		}
		return 0
	})
	return runs
}

func (i *instance) Launch(ctx context.Context) (system.Launched, error) {
	if err := i.caller.Call(ctx, machine.DataIO, "Launch", ""); err != nil {
		return nil, err
	}
	i.data.removeSkipped()
	return handle{i, i.node.launch(i.options)}, nil
}

func (i *instance) Watch() (system.Watched, error) {
	if err := i.call(machine.Syscall, "Watch", ""); err != nil {
		return nil, err
	}
	if p := i.node.postmaster; p.listens() {
		return handle{i, p}, nil
	}
	return nil, errors.New("postmaster.pid names no postmaster")
}

// handle is a postmaster that was launched or is watched.
type handle struct {
	instance   *instance
	postmaster *postmaster
}

func (h handle) Pid() int { return h.postmaster.pid }
func (h handle) Close()   {}

func (h handle) Unapplied() []error { return nil }

func (h handle) Exited() (exited bool, how error) {
	if err := h.instance.caller.Instant("Exited", "", func() {
		exited, how = h.postmaster.exited, h.postmaster.how
	}); err != nil {
		return true, err
	}
	return exited, how
}

func (h handle) Killed() bool {
	_, how := h.Exited()
	return errors.Is(how, errKilled)
}

func (h handle) Ended(ctx context.Context) error {
	i := h.instance
	if err := i.caller.Call(ctx, machine.Syscall, "Ended", ""); err != nil {
		return err
	}
	return i.caller.Await(ctx, &i.node.changed, func() bool { return h.postmaster.exited })
}

func (i *instance) Reload(context.Context) error {
	if err := i.call(machine.Syscall, "Reload", ""); err != nil {
		return err
	}
	if i.node.postmaster == nil {
		return fmt.Errorf("no server runs on %s to reload", i.dataDir)
	}
	i.node.postmaster.reload()
	return nil
}

// Shutdown does not heed its context, like pg.Instance's.
func (i *instance) Shutdown(_ context.Context, mode pg.ShutdownMode) error {
	if err := i.call(machine.Syscall, "Shutdown", string(mode)); err != nil {
		return err
	}
	i.stop(mode)
	return nil
}

func (i *instance) stop(mode pg.ShutdownMode) {
	c, p := i.node.cluster, i.node.postmaster
	if p == nil {
		return
	}
	if p.mode == "" && c.config.OnStop != nil {
		c.config.OnStop(Stop{
			Process: i.caller, Mode: mode, Primary: c.IsPrimary(i.node.Node), Healthy: c.Healthy(i.node.Node),
		})
	}
	p.signal(mode)
}

// signal tells the postmaster to end. With pg.Kill the children are killed too; otherwise all that are stopped are
// resumed.
func (p *postmaster) signal(mode pg.ShutdownMode) {
	n := p.node
	if mode == pg.Kill {
		p.kill(0)
		n.killLingering()
		return
	}
	for _, child := range n.others() {
		child.stopped, child.pending = false, nil // a startup process or a WAL receiver, which exits first
	}
	p.run(func() { p.shutDown(mode) })
	p.resume()
	n.changed.Notify()
}

func (n *node) killLingering() {
	for _, p := range n.lingering {
		p.killed = true
	}
}

func (i *instance) KillOrphans(context.Context) error {
	err := i.call(machine.Syscall, "KillOrphans", "")
	if err == nil && !i.node.postmaster.listens() {
		i.node.killLingering()
	}
	return err
}

func (i *instance) KillAll(found pg.Processes) error {
	if err := i.call(machine.Syscall, "KillAll", ""); err != nil {
		return err
	}
	if p := i.node.postmaster; p == nil {
		i.node.killLingering()
	} else if p.pid == found.Postmaster {
		i.stop(pg.Kill)
	}
	return nil
}

func (i *instance) OnlyKilled(pg.Processes) bool {
	only, _ := look(i, "OnlyKilled", func() bool {
		left := i.node.lingerers()
		return i.node.postmaster == nil && len(left) > 0 &&
			!slices.ContainsFunc(left, func(p *process) bool { return !p.killed })
	})
	return only
}

// switches returns a process's count of context switches, which stands still while it waits for a hung disk.
func (n *node) switches(blocked bool) uint64 {
	if blocked {
		return 1
	}
	return 2 + uint64(n.World.Elapsed().Milliseconds())
}

func (i *instance) Blocked(pg.Processes) (waiters []pg.Waiter, walWriter uint64) {
	walWriter, _ = look(i, "Blocked", func() uint64 {
		for _, p := range i.node.others() {
			if p.blocked() {
				waiters = append(waiters, pg.Waiter{PID: p.pid, Switches: i.node.switches(true)})
			}
		}
		if s := i.node.server(); s != nil && !s.inRecovery() {
			return i.node.switches(s.backend.blocked()) // it waits for the backend's lock
		}
		return 0
	})
	return waiters, walWriter
}

func (i *instance) WithSwitches(waiters []pg.Waiter) (found []pg.Waiter) {
	for _, w := range waiters {
		w.Switches, _ = look(i, "WithSwitches", func() uint64 { return i.node.switches(i.node.DataDisk.Hung()) })
		found = append(found, w)
	}
	return found
}

func (i *instance) Workers() ([]pg.Worker, error) {
	return look(i, "Workers", func() (workers []pg.Worker) {
		s := i.node.server()
		if s == nil {
			return nil
		}
		if r := i.node.startup(); r != nil {
			workers = append(workers, pg.Worker{PID: r.pid, Kind: pg.Startup, Doing: "recovering " + r.openFile()})
		}
		if s.archiver != nil {
			workers = append(workers, pg.Worker{PID: s.archiver.pid, Kind: pg.Archiver})
		}
		for _, w := range s.senders {
			workers = append(workers, pg.Worker{
				PID: w.pid, Kind: pg.Walsender, Doing: w.name() + " streaming " + w.sent.String(),
			})
		}
		return workers
	})
}

// senderWithPID returns nil if no walsender has the PID.
func (n *node) senderWithPID(pid int) *sender {
	if s := n.server(); s != nil {
		for _, w := range s.senders {
			if w.pid == pid {
				return w
			}
		}
	}
	return nil
}

func (i *instance) HasDelivered(worker pg.Worker) bool {
	delivered, _ := look(i, "HasDelivered", func() bool {
		w := i.node.senderWithPID(worker.PID)
		return w != nil && len(w.socket.outbox) == 0
	})
	return delivered
}

// SendQueue counts messages in place of bytes.
func (i *instance) SendQueue(pid int) uint64 {
	queue, _ := look(i, "SendQueue", func() uint64 {
		if w := i.node.senderWithPID(pid); w != nil {
			return uint64(len(w.socket.outbox))
		}
		return 0
	})
	return queue
}

func (i *instance) EndSender(worker pg.Worker) error {
	if err := i.call(machine.Syscall, "EndSender", strconv.Itoa(worker.PID)); err != nil {
		return err
	}
	if w := i.node.senderWithPID(worker.PID); w != nil {
		w.exit()
	}
	return nil
}

// No worker of the model runs a program, and none copies logical slots.

func (i *instance) EndPrograms(pg.Worker, bool) error { return nil }
func (i *instance) EndSlotSync(pg.Worker) error       { return nil }
func (i *instance) RestoreHangs(time.Duration) string { return "" }

func (i *instance) CompleteSegments() (int, error) { return 0, nil }

func (i *instance) RestoreRunsFor() time.Duration { return 0 }
func (i *instance) Restoring(time.Duration) bool  { return false }
