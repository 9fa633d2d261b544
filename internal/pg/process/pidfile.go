package process

import (
	"strconv"
	"strings"

	"pgsqlms/internal/pg/safefile"
)

// PostmasterStatus is the status word in postmaster.pid.
type PostmasterStatus string

// The status words the postmaster writes (pidfile.h, since PostgreSQL 10).
const (
	StatusNone     PostmasterStatus = ""
	StatusStarting PostmasterStatus = "starting"
	StatusStopping PostmasterStatus = "stopping"
	StatusReady    PostmasterStatus = "ready"
	StatusStandby  PostmasterStatus = "standby" // up, but takes no connections: hot_standby is off
)

// PidFile is what postmaster.pid says. Lines that are missing, as in a file
// the postmaster has only begun to write, leave zero values.
type PidFile struct {
	PID     int    // of the postmaster, or of a single-user server
	DataDir string // its data directory, as it was started with it, made absolute
	Port    int
	Shared  sharedMemory
	Status  PostmasterStatus

	SocketDir string // the first of its Unix sockets' directories; empty if there is none
	Listen    string // the first of listen_addresses that it could use; empty if there is none
}

// The lines of postmaster.pid, counted from zero (pidfile.h).
const (
	pidFileLinePID     = 0
	pidFileLineDataDir = 1
	pidFileLinePort    = 3
	pidFileLineSocket  = 4
	pidFileLineListen  = 5
	pidFileLineShared  = 6
	pidFileLineStatus  = 7
)

// parsePidFile parses postmaster.pid. It never fails: unreadable lines give zero values, and everything else is checked
// against the processes.
func parsePidFile(text string) PidFile {
	lines := strings.Split(text, "\n")
	line := func(n int) string {
		if n < len(lines) {
			return strings.TrimSpace(lines[n])
		}
		return ""
	}
	port, _ := strconv.ParseUint(line(pidFileLinePort), 10, 16)
	return PidFile{
		PID:       parsePid(line(pidFileLinePID)),
		DataDir:   line(pidFileLineDataDir),
		Port:      int(port),
		Shared:    parseSharedLine(line(pidFileLineShared)),
		Status:    parseStatus(line(pidFileLineStatus)),
		SocketDir: line(pidFileLineSocket),
		Listen:    line(pidFileLineListen),
	}
}

// parsePid parses a process ID. A single-user server writes its ID as a negative number.
func parsePid(s string) int {
	pid, err := strconv.ParseInt(strings.TrimPrefix(s, "-"), 10, 32)
	if err != nil || pid < 1 {
		return 0
	}
	return int(pid)
}

func parseStatus(s string) PostmasterStatus {
	switch word := PostmasterStatus(s); word {
	case StatusStarting, StatusStopping, StatusReady, StatusStandby:
		return word
	}
	return StatusNone
}

// ReadPidFile reads postmaster.pid as the system user.
func (t *Table) ReadPidFile() (PidFile, error) {
	text, err := safefile.ReadAs(t.owner, t.pidFilePath(), safefile.MaxSmall)
	return parsePidFile(string(text)), err
}

// PostmasterStatus returns the status in postmaster.pid if that postmaster is running. It returns StatusNone for an
// unreadable file, and for one left by a crash, which still says "ready". It starts no process, so it is cheap to poll.
func (t *Table) PostmasterStatus() PostmasterStatus {
	file, err := t.ReadPidFile()
	if err != nil || file.PID == 0 {
		return StatusNone
	}
	if ours, err := t.Owns(file.PID); err != nil || !ours {
		return StatusNone
	}
	return file.Status
}
