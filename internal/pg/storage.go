package pg

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// Waiter is a server process that waits for storage.
type Waiter struct {
	PID  int  `json:"pid"`
	Wait Wait `json:"wait,omitempty"`

	// Switches is how often it has given up the processor, 0 if that is not known. The number
	// stays the same only while the process does not run at all.
	Switches uint64 `json:"switches,omitempty"`
}

// Wait is a wait event as "type/name" in lower case: PostgreSQL 17 has changed WALWrite to WalWrite.
type Wait string

// IsWALCall says that the wait is one system call on a WAL file. In the other waits a process may be seen again and again
// while it makes progress, although no WAL is written.
func (w Wait) IsWALCall() bool {
	return w == "io/walwrite" || w == "io/walsync" || w == "io/walinitsync"
}

func (w Wait) isWALIO() bool { return strings.HasPrefix(string(w), "io/wal") }

// IsWALLock says that the process waits for another one to write WAL. PostgreSQL 12 calls the lock WALWriteLock.
func (w Wait) IsWALLock() bool { return strings.HasPrefix(string(w), "lwlock/walwrite") }

// waitersSQL lists "pid=wait" of the processes that wait for storage:
//   - any that writes WAL, or waits for the lock to do so. Opening and renaming a segment have no wait event;
//   - the WAL writer, or a transaction that writes, without a wait event, for the same reason;
//   - a session that writes a data file. If one file system has it all, a session may hang there before it has any WAL to write.
const waitersSQL = `(
SELECT pg_catalog.string_agg(pid || '=' || wait, ' ')
FROM (SELECT pid, backend_type, backend_xid,
             COALESCE(pg_catalog.lower((wait_event_type || '/' || wait_event) COLLATE "C"), '') AS wait
      FROM pg_catalog.pg_stat_get_activity(NULL)) AS process
WHERE wait IN ('io/walwrite', 'io/walsync', 'io/walinitwrite', 'io/walinitsync', 'lwlock/walwrite', 'lwlock/walwritelock')
   OR (backend_type = 'walwriter' OR backend_xid IS NOT NULL) AND wait = ''
   OR backend_type = 'client backend' AND wait IN ('io/datafileextend', 'io/datafilewrite', 'io/slruwrite'))`

// mostWaiters is how many are told. Where the storage hangs, any one of them shows it.
const mostWaiters = 8

// readWaiters reads what waitersSQL gives, the writers of WAL first. If there is one, those that wait for its lock are left out:
// they would stand still while it makes progress.
func readWaiters(text string) (found []Waiter) {
	for _, word := range strings.Fields(text) {
		number, wait, _ := strings.Cut(word, "=")
		if pid, err := strconv.Atoi(number); err == nil {
			found = append(found, Waiter{PID: pid, Wait: Wait(wait)})
		}
	}
	if slices.ContainsFunc(found, func(w Waiter) bool { return w.Wait.isWALIO() }) {
		found = slices.DeleteFunc(found, func(w Waiter) bool { return w.Wait.IsWALLock() })
	}
	rank := func(w Waiter) int {
		if w.Wait.isWALIO() {
			return 0
		}
		return 1
	}
	slices.SortFunc(found, func(a, b Waiter) int { return cmp.Or(rank(a)-rank(b), a.PID-b.PID) })
	return found[:min(len(found), mostWaiters)]
}

// WithSwitches adds to each waiter what the kernel knows of it. One that is not known to wait for the WAL counts only in state D.
func (i *Instance) WithSwitches(waiters []Waiter) (found []Waiter) {
	for _, w := range waiters {
		if s := i.scheduling(w.PID); s.blocked || w.Wait.isWALIO() || w.Wait.IsWALLock() {
			w.Switches = s.switches
			found = append(found, w)
		}
	}
	return found
}

// Blocked is for a server that cannot be asked: its processes in state D, and the Switches of its WAL writer.
// A WAL writer that waits for nobody wakes every few seconds.
func (i *Instance) Blocked(p Processes) (waiters []Waiter, walWriter uint64) {
	for _, pid := range p.all() {
		s := i.scheduling(pid)
		if s.blocked {
			waiters = append(waiters, Waiter{PID: pid, Switches: s.switches})
		}
		if kind, _ := parseTitle(i.title(pid)); kind == "walwriter" {
			walWriter = s.switches
		}
	}
	return waiters, walWriter
}

// OnlyKilled says that processes are left, and each is in state D with SIGKILL pending. Such a process ends when its system call
// returns, and runs none of PostgreSQL's code any more. The write that it has begun may still reach the disk.
func (i *Instance) OnlyKilled(p Processes) bool {
	pids := p.all()
	return len(pids) > 0 && !slices.ContainsFunc(pids, func(pid int) bool {
		s := i.scheduling(pid)
		return !s.blocked || !s.killed
	})
}

// KillAll sends SIGKILL to all processes, the postmaster first, and does not wait for them.
func (i *Instance) KillAll(p Processes) error { return i.tell(syscall.SIGKILL, p.all()...) }

func (p Processes) all() []int {
	if p.Postmaster == 0 {
		return p.Orphans
	}
	return slices.Concat([]int{p.Postmaster}, p.Children, p.Orphans)
}

// scheduling is what /proc/PID/status says of a process, see proc(5); nothing of one that is gone.
type scheduling struct {
	blocked  bool // state D
	killed   bool // SIGKILL is pending
	switches uint64
}

func (i *Instance) scheduling(pid int) scheduling {
	text, _ := os.ReadFile(filepath.Join(i.proc, strconv.Itoa(pid), "status"))
	values := labelled(string(text))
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
