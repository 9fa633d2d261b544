package process

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"pgsqlms/internal/pg/textparse"
)

// Waiter is a server process that waits for storage.
type Waiter struct {
	PID  int  `json:"pid"`
	Wait Wait `json:"wait,omitempty"`

	// Switches is the number of its context switches, 0 if unknown. It stays constant only while the process does not
	// run at all.
	Switches uint64 `json:"switches,omitempty"`
}

// Wait is a wait event as "type/name" in lower case: PostgreSQL 17 has changed WALWrite to WalWrite.
type Wait string

// IsWALCall reports whether the wait is one system call on a WAL file. In the other waits a process may be seen again
// and again while it makes progress, although no WAL is written.
func (w Wait) IsWALCall() bool {
	return w == "io/walwrite" || w == "io/walsync" || w == "io/walinitsync"
}

func (w Wait) IsWALIO() bool { return strings.HasPrefix(string(w), "io/wal") }

// IsWALLock reports whether the process waits for another one to write WAL. PostgreSQL 12 calls the lock WALWriteLock.
func (w Wait) IsWALLock() bool { return strings.HasPrefix(string(w), "lwlock/walwrite") }

// WithSwitches returns the waiters with their context switch counts. A waiter not known to wait for WAL is kept only if
// it is in state D.
func (t *Table) WithSwitches(waiters []Waiter) (found []Waiter) {
	for _, w := range waiters {
		if s := t.scheduling(w.PID); s.blocked || w.Wait.IsWALIO() || w.Wait.IsWALLock() {
			w.Switches = s.switches
			found = append(found, w)
		}
	}
	return found
}

// Blocked returns the processes in state D and the WAL writer's context switch count, for a server that cannot be
// queried. A WAL writer that is not blocked wakes every few seconds.
func (t *Table) Blocked(p Processes) (waiters []Waiter, walWriter uint64) {
	for _, pid := range p.all() {
		s := t.scheduling(pid)
		if s.blocked {
			waiters = append(waiters, Waiter{PID: pid, Switches: s.switches})
		}
		if kind, _ := parseTitle(t.title(pid)); kind == "walwriter" {
			walWriter = s.switches
		}
	}
	return waiters, walWriter
}

// OnlyKilled reports whether processes are left, and each is in state D with SIGKILL pending. Such a process ends when
// its system call returns, and runs none of PostgreSQL's code any more. The write that it has begun may still reach the
// disk.
func (t *Table) OnlyKilled(p Processes) bool {
	pids := p.all()
	return len(pids) > 0 && !slices.ContainsFunc(pids, func(pid int) bool {
		s := t.scheduling(pid)
		return !s.blocked || !s.killed
	})
}

// KillAll sends SIGKILL to all processes, the postmaster first, and does not wait for them.
func (t *Table) KillAll(p Processes) error { return t.Signal(syscall.SIGKILL, p.all()...) }

func (p Processes) all() []int {
	if p.Postmaster == 0 {
		return p.Orphans
	}
	return slices.Concat([]int{p.Postmaster}, p.Children, p.Orphans)
}

// scheduling is a process's scheduling state from /proc/PID/status, see proc(5); zero if the process is gone.
type scheduling struct {
	blocked  bool // state D
	killed   bool // SIGKILL is pending
	switches uint64
}

func (t *Table) scheduling(pid int) scheduling {
	text, _ := os.ReadFile(filepath.Join(t.proc, strconv.Itoa(pid), "status"))
	values := textparse.Labelled(string(text))
	word := func(label string) string { return strings.TrimSpace(strings.Join(values[label], "")) }
	number := func(text string, base int) uint64 {
		n, _ := strconv.ParseUint(text, base, 64)
		return n
	}
	pending := word("ShdPnd")
	return scheduling{
		blocked:  strings.HasPrefix(word("State"), "D"),
		killed:   number(pending[max(0, len(pending)-8):], 16)&(1<<(syscall.SIGKILL-1)) != 0,
		switches: number(word("voluntary_ctxt_switches"), 10) + number(word("nonvoluntary_ctxt_switches"), 10),
	}
}
