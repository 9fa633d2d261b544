package process

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"syscall"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
)

// Processes lists the processes that run on the data directory.
type Processes struct {
	Postmaster   int   // process ID; 0 for none
	Stopped      bool  // the postmaster was stopped by a signal, state T
	SingleUser   bool  // what counts as the postmaster is a server in single-user mode
	Children     []int // of the postmaster
	Orphans      []int // server processes without a postmaster
	Frozen       []int // those of all these that were stopped by a signal
	SharedMemory bool  // the segment named in postmaster.pid is attached by somebody
}

// Running reports whether anything of the data directory runs.
func (p Processes) Running() bool {
	return p.Postmaster != 0 || len(p.Orphans) > 0 || p.SharedMemory
}

// Processes finds what runs on the data directory, from /proc and postmaster.pid, without starting a process. A process
// belongs to it when it runs postgres, as the system user, with the data directory as its working directory;
// postmaster.pid alone proves nothing, because its process ID may have been reused. An error means that it cannot be
// determined.
func (t *Table) Processes() (Processes, error) {
	file, err := t.ReadPidFile()
	if err != nil && !isUnusablePidFile(err) {
		return Processes{}, fmt.Errorf("cannot read postmaster.pid: %w", err)
	}
	found, err := t.serverProcesses()
	if err != nil {
		return Processes{}, err
	}
	p := t.classify(found, file.PID)
	if p.SharedMemory, err = t.sharedMemoryInUse(file); err != nil {
		return Processes{}, fmt.Errorf("cannot tell whether shared memory is attached: %w", err)
	}
	return p, nil
}

// isUnusablePidFile reports whether err means that postmaster.pid is missing, inaccessible, not PostgreSQL's, or on
// failing storage. That says nothing about the processes, and must not prevent finding and stopping them.
func isUnusablePidFile(err error) bool {
	return slices.ContainsFunc([]error{
		fs.ErrNotExist, fs.ErrPermission, syscall.ENOTDIR, syscall.ELOOP, safefile.ErrNotRegular, safefile.ErrTooLarge,
		syscall.EIO, syscall.ESTALE, // a disk, and NFS
		syscall.EUCLEAN, syscall.EBADMSG, // what ext4 and XFS say of damage: EFSCORRUPTED, EFSBADCRC
	}, func(known error) bool { return errors.Is(err, known) })
}

// serverProcesses collects the processes of the data directory. If root may not inspect other users' processes, as in a
// container without the capability SYS_PTRACE, the system user can still inspect its own.
func (t *Table) serverProcesses() (found []process, err error) {
	dir, err := t.dataDirectory()
	if err != nil {
		return nil, err
	}
	unasked := t.inspect(func() bool { found, err = t.scan(dir); return !errors.Is(err, errDenied) })
	return found, cmp.Or(unasked, err)
}

// RunningAs returns the data directory's server processes that run as uid instead of the system user. Nothing is done
// as that user.
func (t *Table) RunningAs(uid uint32) ([]int, error) {
	dir, err := t.dataDirectory()
	if err != nil {
		return nil, err
	}
	other := *t
	other.runner = runner.User{Name: fmt.Sprintf("with uid %d", uid), UID: uid}
	found, err := other.scan(dir)
	var pids []int
	for _, p := range found {
		pids = append(pids, p.pid)
	}
	return pids, err
}

func (t *Table) scan(dir directory) ([]process, error) {
	pids, err := listPids(t.proc)
	if err != nil {
		return nil, fmt.Errorf("cannot list the processes: %w", err)
	}
	var found []process
	for _, pid := range pids {
		p, err := t.examine(pid, dir)
		if moved, ok := errors.AsType[*MovedAwayError](err); ok {
			return nil, moved
		}
		if err != nil {
			return nil, fmt.Errorf("process %d of user %s: %w", pid, t.runner.Name, err)
		}
		if p != nil {
			found = append(found, *p)
		}
	}
	return found, nil
}

func listPids(proc string) ([]int, error) {
	d, err := os.Open(proc)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	names, err := d.Readdirnames(-1)
	if err != nil {
		return nil, err
	}
	var pids []int
	for _, name := range names {
		if pid, err := strconv.Atoi(name); err == nil && pid > 0 {
			pids = append(pids, pid)
		}
	}
	if len(pids) == 0 { // not even our own process: this is not /proc
		return nil, fmt.Errorf("%s shows no process, expected the proc file system", proc)
	}
	slices.Sort(pids)
	return pids, nil
}

// classify sorts the processes into the postmaster, its descendants and orphans.
func (t *Table) classify(found []process, pidInFile int) Processes {
	byPid := map[int]process{}
	for _, p := range found {
		byPid[p.pid] = p
	}
	master := t.postmaster(byPid, pidInFile)
	result := Processes{
		Postmaster: master, Stopped: byPid[master].stopped, SingleUser: master != 0 && t.isSingleUser(master),
	}
	for _, p := range found {
		if p.stopped {
			result.Frozen = append(result.Frozen, p.pid)
		}
		switch {
		case p.pid == master:
		case master != 0 && descends(byPid, p, master):
			result.Children = append(result.Children, p.pid)
		default:
			result.Orphans = append(result.Orphans, p.pid)
		}
	}
	return result
}

// postmaster returns the postmaster among the processes: the one in postmaster.pid, unless it is the child of another
// one. Otherwise it is the one without a parent among them and without a child's title, which orphaned backends have.
func (t *Table) postmaster(byPid map[int]process, pidInFile int) int {
	isTop := func(p process) bool {
		_, inside := byPid[p.parent]
		return !inside
	}
	if p, found := byPid[pidInFile]; found && isTop(p) {
		return p.pid
	}
	best := 0
	for pid, p := range byPid {
		if isTop(p) && (best == 0 || pid < best) && !t.isChildTitle(pid) {
			best = pid
		}
	}
	return best
}

// descends reports whether p descends from the postmaster. That includes a child of the archiver in the moment before
// it executes its command.
func descends(byPid map[int]process, p process, master int) bool {
	for range len(byPid) {
		if p.parent == master {
			return true
		}
		next, found := byPid[p.parent]
		if !found {
			return false
		}
		p = next
	}
	return false
}
