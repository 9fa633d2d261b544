package process

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"pgsqlms/internal/pg/wal"
)

// Replaying returns the WAL segment that a running server is replaying, or "" if unknown. During crash recovery the
// server accepts no connections, and only its startup process has a segment open. Once a WAL receiver writes, its
// segment is the later of the two.
//
// Before the first segment the server syncs every data file (SyncDataDirectory in fd.c), which takes minutes with very
// many files. During that time the result is the absolute path being synced. While restore_command runs, no segment is
// open, and the result is the one that it fetches.
func (t *Table) Replaying() (file string, err error) {
	found, err := t.Processes()
	if err != nil {
		return "", err
	}
	err = t.inspect(func() bool {
		for _, pid := range found.Children {
			if open := t.openSegment(pid); open != "" && (file == "" || open[8:] < file[8:]) {
				file = open
			}
		}
		for _, pid := range found.Children {
			if kind, doing := parseTitle(t.title(pid)); file == "" && kind == Startup {
				file = cmp.Or(t.syncingPath(pid), t.fetching(pid, doing))
			}
		}
		return file != ""
	})
	return file, err
}

// fetching returns the segment for which the startup process runs restore_command; empty for none. Only its title tells
// (XLogFileRead in xlogrecovery.c), and that stays after the command has ended.
func (t *Table) fetching(startup int, doing string) string {
	segment, waits := strings.CutPrefix(doing, "waiting for ")
	if _, err := wal.TimelineOfSegment(segment); !waits || err != nil {
		return ""
	}
	if below, _ := t.childrenByParent(); len(below[startup]) == 0 {
		return ""
	}
	return segment
}

func (t *Table) openSegment(pid int) string {
	dir := filepath.Join(t.proc, strconv.Itoa(pid), "fd")
	entries, err := os.ReadDir(dir)
	if err != nil {
		return ""
	}
	for _, e := range entries {
		path, err := os.Readlink(filepath.Join(dir, e.Name()))
		if err != nil {
			continue
		}
		if _, err := wal.TimelineOfSegment(filepath.Base(path)); err == nil {
			return filepath.Base(path)
		}
	}
	return ""
}

// syncingPath returns the deepest open path of a process that is walking a directory tree; empty for any other process.
// pg_tblspc does not count: a consistent standby keeps it open (CheckTablespaceDirectory in xlogrecovery.c).
func (t *Table) syncingPath(pid int) (path string) {
	base := filepath.Join(t.proc, strconv.Itoa(pid))
	entries, _ := os.ReadDir(filepath.Join(base, "fd"))
	var open, directories []string
	for _, e := range entries {
		if target, err := os.Readlink(filepath.Join(base, "fd", e.Name())); err == nil {
			open = append(open, target)
			if filepath.Base(target) != "pg_tblspc" && opensDirectory(filepath.Join(base, "fdinfo", e.Name())) {
				directories = append(directories, target)
			}
		}
	}
	for _, target := range open {
		if len(target) > len(path) && slices.ContainsFunc(directories, func(d string) bool {
			return strings.HasPrefix(target, d)
		}) {
			path = target
		}
	}
	return path
}

// opensDirectory reports whether an open file is a directory, from its flags; see proc_pid_fdinfo(5). The file itself
// is not touched.
func opensDirectory(fdinfo string) bool {
	text, _ := os.ReadFile(fdinfo)
	var position, flags uint64
	_, err := fmt.Sscanf(string(text), "pos: %d\nflags: %o", &position, &flags)
	return err == nil && flags&syscall.O_DIRECTORY != 0
}
