package process

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/pg/safefile"
)

// MovedAwayError reports a server that was started in the data directory but whose working directory is now elsewhere:
// somebody renamed the directory or mounted another over it. The server keeps accepting commits. It is not certain to
// be our instance, so it is not signalled, and nobody may report that nothing runs.
type MovedAwayError struct {
	PID   int    // of its postmaster
	Works string // its working directory; followed by " (deleted)" if that was removed
}

func (e *MovedAwayError) Error() string {
	return fmt.Sprintf("its server %d works in %s: end that server, or move its directory back", e.PID, e.Works)
}

// movedAway returns a MovedAwayError if a process that works elsewhere was started in the data directory. arrived is
// set if it is a starting server that has just changed into the data directory.
//
// A postmaster writes its process ID and data directory into postmaster.pid (CreateLockFile in miscinit.c), and exits
// once that file is gone. Until it notices, up to a minute later, its command line still shows the directory. Another
// instance names its own directory, and in another mount namespace, as in a container, the same path is a different
// place.
//
// Children, of which a busy instance has hundreds, are skipped: only their postmaster is checked.
func (t *Table) movedAway(base string, pid int, dir directory) (arrived bool, err error) {
	if t.isChildTitle(pid) {
		return false, nil
	}
	works, err := os.Readlink(base + "/cwd")
	if err != nil {
		return false, err
	}
	started := t.startedIn(base, pid)
	if strings.HasSuffix(works, deletedMark) {
		started = argumentD(base)
	}
	names := func(path string) bool { return started != "" && filepath.Clean(started) == filepath.Clean(path) }
	if !names(t.dataDir) && !names(dir.path) {
		return false, nil
	}
	if same, err := t.sameMountNamespace(base); err != nil || !same {
		return false, err
	}
	if arrived, err = t.worksIn(base, dir); err != nil || arrived {
		return arrived, err
	}
	return false, &MovedAwayError{PID: pid, Works: works}
}

// startedIn returns the data directory named in the postmaster.pid in the process's working directory, or "" if that
// file is not this process's. It reads the file as the server's user, who can write there.
func (t *Table) startedIn(base string, pid int) (dir string) {
	_ = t.asRunner(func() error { // an unreadable file proves nothing
		text, err := safefile.Read(base+"/cwd/postmaster.pid", safefile.MaxSmall)
		if file := parsePidFile(string(text)); err == nil && file.PID == pid {
			dir = file.DataDir
		}
		return err
	})
	return dir
}

// argumentD returns the process's -D argument, or "". Most programs that start a server pass the directory that way; a
// relative path cannot be recognized.
func argumentD(base string) string {
	text, _ := os.ReadFile(base + "/cmdline")
	args := strings.Split(string(text), "\x00")
	if n := slices.Index(args, "-D"); n >= 0 && n+1 < len(args) {
		return args[n+1]
	}
	return ""
}

// sameMountNamespace reports whether the process has our mount namespace and root directory, so that paths mean the
// same to both.
func (t *Table) sameMountNamespace(base string) (bool, error) {
	for _, of := range []string{"/ns/mnt", "/root"} {
		theirs, err := os.Readlink(base + of)
		if err != nil {
			return false, err
		}
		if ours, err := os.Readlink(filepath.Join(t.proc, "self") + of); err != nil || ours != theirs {
			return false, err
		}
	}
	return true, nil
}
