package process

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/textparse"
	"pgsqlms/internal/text/excerpt"
)

// process is one server process of this data directory.
type process struct {
	pid, parent int
	stopped     bool
}

// errDenied means that the kernel does not let us look at a process.
var errDenied = errors.New("not allowed to look at the process")

// directory identifies a directory independently of the path to it.
type directory struct {
	dev, inode uint64
	path       string // without links, for when it no longer exists
	exists     bool
}

// dataDirectory identifies the data directory as the system user, or as root if that user has no access.
func (t *Table) dataDirectory() (d directory, err error) {
	identify := func() error { return d.identify(t.dataDir) }
	if err = t.asUser(identify); errors.Is(err, fs.ErrPermission) {
		err = identify()
	}
	if err != nil {
		return d, fmt.Errorf("cannot identify the data directory %s: %w", t.dataDir, err)
	}
	return d, nil
}

func (d *directory) identify(path string) error {
	d.path = safefile.Resolve(path)
	var info syscall.Stat_t
	err := syscall.Stat(path, &info)
	switch {
	case err == nil:
		d.dev, d.inode, d.exists = uint64(info.Dev), info.Ino, true
		return nil
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR), errors.Is(err, syscall.ELOOP):
		return nil
	}
	return err
}

// examine returns process pid if it belongs to the data directory: it has the system user's uid, runs the server
// executable, and has that working directory. The server changes into its data directory at startup, and its children
// inherit that. It returns nil for any other process or one that is gone.
//
// If one of the user's processes cannot be inspected, the error is errDenied for lack of permission, or else the file
// system's error, such as ESTALE on NFS. A server whose directory was moved gives a MovedAwayError.
//
// The working directory is checked last, and only for the user's servers: that asks its file system, and a dead one
// (NFS, FUSE) never answers. Any process on the machine may have its working directory there.
func (t *Table) examine(pid int, dir directory) (*process, error) {
	base := filepath.Join(t.proc, strconv.Itoa(pid))
	status, err := readStatus(base)
	if err != nil || status.uid != t.runner.UID || status.dead() {
		return nil, nil
	}
	program, err := os.Readlink(base + "/exe")
	if err != nil {
		return nil, t.inspectionError(base, err)
	}
	if !IsServerProgram(program) {
		return nil, nil
	}
	works, err := t.worksIn(base, dir)
	if err != nil {
		return nil, t.inspectionError(base, err)
	}
	if !works {
		if works, err = t.movedAway(base, pid, dir); err != nil {
			return nil, t.inspectionError(base, err)
		}
	}
	if !works {
		return nil, nil
	}
	return &process{pid: pid, parent: status.parent, stopped: status.stopped()}, nil
}

// inspectionError returns the error for one of the system user's processes that could not be inspected, or nil if it
// has exited. Any other such process may be ours and must not be ignored. The exception is root, which stands in for a
// user that does not exist: a server refuses to run as root.
func (t *Table) inspectionError(base string, err error) error {
	var moved *MovedAwayError
	switch {
	case hasEnded(base):
		return nil
	case errors.As(err, &moved):
		return err
	case !errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("it cannot be told whether it works in %s: %w", t.dataDir, err)
	case t.runner.UID == 0:
		return nil
	}
	return errDenied
}

// hasEnded reports whether the process is gone or exiting. An exit drops the executable first, and the files and
// working directory later (do_exit in the kernel's exit.c).
func hasEnded(base string) bool {
	_, err := os.Readlink(base + "/exe")
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH)
}

// worksIn reports whether dir is the process's working directory. It compares device and inode, so links, bind mounts
// and chroots do not matter. A directory that was removed under its server, and perhaps recreated, can be matched only
// by its former path; if a link on that path is gone or has changed too, the server is no longer recognized.
func (t *Table) worksIn(base string, dir directory) (bool, error) {
	if dir.exists {
		var info syscall.Stat_t
		if err := t.stat(base+"/cwd", &info); err != nil {
			return false, err
		}
		if uint64(info.Dev) == dir.dev && info.Ino == dir.inode {
			return true, nil
		}
	}
	path, err := os.Readlink(base + "/cwd")
	return path == dir.path+deletedMark, err
}

// deletedMark is the suffix that the kernel adds to the path of a removed file or directory, including an executable
// that an upgrade replaced.
const deletedMark = " (deleted)"

// ServerPrograms are the possible names of the server executable: postmaster exists up to 15, and the edb- names in
// EDB's Postgres Advanced Server.
var ServerPrograms = []string{"postgres", "postmaster", "edb-postgres", "edb-postmaster"}

func IsServerProgram(path string) bool {
	return slices.Contains(ServerPrograms, filepath.Base(strings.TrimSuffix(path, deletedMark)))
}

// processStatus is what /proc/N/status says, see proc_pid_status(5).
type processStatus struct {
	parent int
	uid    uint32 // effective
	state  byte
}

func (s processStatus) stopped() bool { return s.state == 'T' || s.state == 't' }
func (s processStatus) sleeps() bool  { return s.state == 'S' }
func (s processStatus) dead() bool    { return s.state == 'Z' || s.state == 'X' }

func readStatus(base string) (processStatus, error) {
	text, err := os.ReadFile(base + "/status")
	if err != nil {
		return processStatus{}, err
	}
	return parseStatusFile(string(text))
}

func parseStatusFile(text string) (processStatus, error) {
	values := textparse.Labelled(text)
	field := func(label string, n int) string {
		if len(values[label]) == 0 {
			return ""
		}
		fields := strings.Fields(values[label][0])
		if n >= len(fields) {
			return ""
		}
		return fields[n]
	}
	parent, err := strconv.Atoi(field("PPid", 0))
	if err != nil {
		return processStatus{}, fmt.Errorf("process status without a parent: %w", err)
	}
	uid, err := strconv.ParseUint(field("Uid", 1), 10, 32) // real, effective, saved, file system
	if err != nil {
		return processStatus{}, fmt.Errorf("process status without a user: %w", err)
	}
	state := field("State", 0)
	if len(state) != 1 || state[0] < 'A' || state[0] > 'z' { // a letter, see proc(5)
		return processStatus{}, fmt.Errorf("process status without a state: %q", excerpt.Of(state))
	}
	return processStatus{parent: parent, uid: uint32(uid), state: state[0]}, nil
}

// isChildTitle reports whether the process has the title of a postmaster's child: "postgres: " followed by its
// activity.
func (t *Table) isChildTitle(pid int) bool {
	f, err := os.Open(filepath.Join(t.proc, strconv.Itoa(pid), "cmdline"))
	if err != nil {
		return false
	}
	defer f.Close()
	head := make([]byte, len(childTitle))
	n, _ := f.Read(head)
	return string(head[:n]) == childTitle
}

const childTitle = "postgres: "

// isSingleUser reports whether a server runs in single-user mode. PostgreSQL accepts that option only as the first
// argument. postmaster.pid would tell it, too, but not in the server's first and last moments.
func (t *Table) isSingleUser(pid int) bool {
	line, err := os.ReadFile(filepath.Join(t.proc, strconv.Itoa(pid), "cmdline"))
	_, arguments, _ := strings.Cut(string(line), "\x00")
	return err == nil && strings.HasPrefix(arguments, "--single\x00")
}

// Sleeps reports whether a process is in interruptible sleep, state S. One that has ended does not sleep.
func (t *Table) Sleeps(pid int) (bool, error) {
	base := filepath.Join(t.proc, strconv.Itoa(pid))
	status, err := readStatus(base)
	if err != nil && hasEnded(base) {
		return false, nil
	}
	return status.sleeps(), err
}
