package journal

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"pgsqlms/internal/sys/runner"
)

// On hung storage a write never returns, and a process with a thread in that state cannot exit. Pacemaker would wait
// for it, and fence the node after a stop. So an action writes its entry to memory (/run), when it begins and when it
// ends. A monitor that finds such entries after the role change starts a background process to store them, and nobody
// waits for that.

// StoreAction is the first argument of the process that stores recent entries; the second is the journal's path. It is
// not a Pacemaker action.
const StoreAction = "store-journal"

// DefaultRecentDir is the run-time directory of the resource agents.
const DefaultRecentDir = "/run/resource-agents"

const (
	// noteWait limits how long an action spends on writing its entry.
	noteWait = 200 * time.Millisecond

	// quietPeriod is how long after the last entry a role change is considered over.
	quietPeriod = 10 * time.Second
)

// RecentPath returns the file that holds a resource's entries until they are stored.
func RecentPath(dir, resource string) string {
	return filepath.Join(dir, "pgsqlms-"+FileName(resource)+".journal")
}

// movingPath returns the name that the file of recent entries has while it is being stored.
func movingPath(recent string) string { return recent + ".moving" }

// Note appends an entry to the file of recent entries, which is in memory.
func Note(recent string, e Entry) error {
	ctx, cancel := context.WithTimeout(context.Background(), noteWait)
	defer cancel()
	_, err := runner.Within(ctx, 0, func() (struct{}, error) { return struct{}{}, Append(recent, e) })
	return err
}

// ToStore reports whether there are recent entries that are ready to be stored.
func ToStore(recent string) bool {
	for _, path := range []string{recent, movingPath(recent)} {
		if info, err := os.Lstat(path); err == nil && time.Since(info.ModTime()) > quietPeriod {
			return true
		}
	}
	return false
}

// Store moves the recent entries to the journal. It can block on hung storage; a second call meanwhile returns at once.
func Store(recent, journal string) error {
	lock, err := runner.TryLock(recent + ".lock")
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil // another process is storing them
	}
	if err != nil {
		return err
	}
	defer lock.Close()
	moving := movingPath(recent)
	if _, err := os.Lstat(moving); errors.Is(err, fs.ErrNotExist) { // otherwise an earlier run was killed halfway
		if err := os.Rename(recent, moving); err != nil {
			return err
		}
	}
	entries, err := readEntries(moving)
	if err != nil {
		return err
	}
	for _, e := range mergeEntries(entries, true) {
		if err := Append(journal, e); err != nil {
			return err
		}
	}
	return os.Remove(moving)
}

// mergeEntries sorts the entries by time and merges the two that an action writes, at its beginning and its end, by
// keeping the second. An action without a second entry was killed if another action followed it, or if over says that
// none is running.
func mergeEntries(entries []Entry, over bool) (whole []Entry) {
	entries = slices.Clone(entries)
	slices.SortStableFunc(entries, func(a, b Entry) int { return a.Time.Compare(b.Time) })
	same := func(a, b Entry) bool { return a.Time.Equal(b.Time) && a.Action == b.Action && a.Phase == b.Phase }
	for n, e := range entries {
		rest := entries[n+1:]
		if slices.ContainsFunc(rest, func(later Entry) bool { return same(e, later) }) {
			continue // the later entry is at least as complete
		}
		if e.Begun {
			next := slices.IndexFunc(rest, func(later Entry) bool { return !later.isBackground() })
			if next < 0 && !over {
				continue
			}
			e.Begun, e.Killed = false, true
			if next >= 0 {
				e.Took = rest[next].Time.Sub(e.Time)
			}
		}
		whole = append(whole, e)
	}
	return whole
}
