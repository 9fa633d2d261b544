package postgres

import "time"

// fsyncTime is how long a flush takes on an idle machine.
const fsyncTime = 500 * time.Microsecond

// process is one of PostgreSQL's processes. Its work is a series of events, which wait while it is stopped by a signal.
type process struct {
	node    *node
	pid     int
	stopped bool     // by SIGSTOP
	pending []func() // what it does after SIGCONT
	writes  int      // calls to the disk that have not returned
	exited  bool     // it does no more work, though it may linger

	killed    bool          // SIGKILL was sent
	busyUntil time.Duration // before which an orphan does not notice that its postmaster is gone
}

func (n *node) fork() *process { return &process{node: n, pid: n.World.NewPID()} }

// run has the process do f as soon as it can.
func (p *process) run(f func()) {
	switch {
	case p.exited:
	case p.stopped:
		p.pending = append(p.pending, f)
	default:
		f()
	}
}

func (p *process) after(d time.Duration, f func()) { p.node.After(d, func() { p.run(f) }) }

// write is after for work on the disk: it takes longer under load, and does not end while the disk hangs.
func (p *process) write(d time.Duration, f func()) {
	p.writes++
	p.node.DataDisk.After(p.node.UnderLoad(d), func() {
		p.writes--
		p.run(f)
	})
}

// resume is SIGCONT.
func (p *process) resume() {
	pending := p.pending
	p.stopped, p.pending = false, nil
	for _, f := range pending {
		p.run(f)
	}
}

// blocked reports whether the process is in state D, from which not even SIGKILL takes it.
func (p *process) blocked() bool { return p.writes > 0 && p.node.DataDisk.Hung() }

// lingers reports whether a process that has been told to exit is still there.
func (p *process) lingers() bool {
	return p.blocked() || !p.killed && (p.stopped || p.node.World.Elapsed() < p.busyUntil)
}

// timeFor returns how long it takes to handle so many bytes.
func timeFor(bytes, perSecond uint64) time.Duration {
	return time.Duration(float64(bytes) / float64(perSecond) * float64(time.Second))
}
