package process

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"

	"pgsqlms/internal/text/excerpt"
)

// sharedMemory identifies a System V shared memory segment. Every server has a small one, which PostgreSQL itself uses
// to detect leftover backends of a dead server.
type sharedMemory struct {
	Key uint32
	ID  int // -1 for none; 0 is a valid one
}

// parseSharedLine parses the key and the ID of postmaster.pid's seventh line.
func parseSharedLine(line string) sharedMemory {
	none := sharedMemory{ID: -1}
	fields := strings.Fields(line)
	if len(fields) != 2 {
		return none
	}
	key, err := parseKey(fields[0])
	if err != nil {
		return none
	}
	id, err := strconv.ParseInt(fields[1], 10, 32)
	if err != nil || id < 0 {
		return none
	}
	return sharedMemory{Key: key, ID: int(id)}
}

// parseKey parses a segment's key. PostgreSQL prints it without a sign and as a long, the kernel as a signed number;
// they mean the same 32 bits.
func parseKey(s string) (uint32, error) {
	if signed, err := strconv.ParseInt(s, 10, 64); err == nil {
		return uint32(signed), nil
	}
	unsigned, err := strconv.ParseUint(s, 10, 64)
	return uint32(unsigned), err
}

// attached counts the processes that have the segment attached, by the table the kernel shows in /proc/sysvipc/shm.
// Columns are found by their names in the first line. A segment with a different key, owner or creator does not count.
//
// Key and ID are not enough: the key is the data directory's inode number since PostgreSQL 12 (PGSharedMemoryCreate in
// sysv_shmem.c), which a directory on another file system may have too, and the kernel reuses IDs after a reboot. The
// creator is the server whose number is in postmaster.pid.
func attached(table string, segment sharedMemory, uid uint32, creator int) (int, error) {
	head, rows, _ := strings.Cut(table, "\n")
	columns := strings.Fields(head)
	for row := range strings.Lines(rows) {
		fields := strings.Fields(row)
		if len(fields) < len(columns) {
			continue
		}
		value := func(name string) string { return column(columns, fields, name) }
		key, err := parseKey(value("key"))
		if err != nil || key != segment.Key || value("shmid") != strconv.Itoa(segment.ID) {
			continue
		}
		if value("uid") != strconv.FormatUint(uint64(uid), 10) || !mayBeCreator(value("cpid"), creator) {
			continue
		}
		count, err := strconv.Atoi(value("nattch"))
		if err != nil {
			return 0, fmt.Errorf("no column nattch in the table of shared memory segments: %q", excerpt.Of(head))
		}
		return count, nil
	}
	return 0, nil
}

// mayBeCreator reports whether creator may have created a segment whose cpid is given. The kernel shows 0 for a creator
// in another PID namespace, as after a container restart, and postmaster.pid may be too damaged to give the creator. In
// doubt the answer is yes: overlooking a backend costs more than a failed stop.
func mayBeCreator(cpid string, creator int) bool {
	found, err := strconv.Atoi(cpid)
	return err != nil || found == 0 || creator == 0 || found == creator
}

func column(columns, fields []string, name string) string {
	for n, c := range columns {
		if c == name {
			return fields[n]
		}
	}
	return ""
}

// sharedMemoryInUse reports whether any process has the segment of postmaster.pid attached. A kernel without System V
// shared memory has no such table, and no segments.
func (t *Table) sharedMemoryInUse(file PidFile) (bool, error) {
	if file.Shared.ID < 0 {
		return false, nil
	}
	table, err := os.ReadFile(t.proc + "/sysvipc/shm")
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	count, err := attached(string(table), file.Shared, t.runner.UID, file.PID)
	return count > 0, err
}
