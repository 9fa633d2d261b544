// Package process finds the server processes of one data directory, from /proc and postmaster.pid, and signals them. It
// needs neither a connection nor PostgreSQL's programs, so it works while the server starts, shuts down or hangs.
package process

import (
	"path/filepath"
	"syscall"

	"pgsqlms/internal/sys/runner"
)

// Table is the part of the kernel's process table that belongs to one data directory. It keeps no state: each method
// reads /proc again.
type Table struct {
	dataDir string
	owner   runner.User // owns the data directory
	runner  runner.User // runs the server; differs from owner if the data changed hands under a running server

	// Tests replace these two.
	proc string                                        // mount point of the proc file system
	stat func(path string, info *syscall.Stat_t) error // stat(2)
}

// NewTable returns the table for a data directory that belongs to owner, and whose server runs as runner.
func NewTable(dataDir string, owner, runner runner.User) *Table {
	return &Table{dataDir: dataDir, owner: owner, runner: runner, proc: "/proc", stat: syscall.Stat}
}

func (t *Table) asUser(fn func() error) error   { return runner.AsUser(t.owner, fn) }
func (t *Table) asRunner(fn func() error) error { return runner.AsUser(t.runner, fn) }
func (t *Table) pidFilePath() string            { return filepath.Join(t.dataDir, "postmaster.pid") }

// inspect calls look, which reads /proc. If that has no answer, inspect calls it again as the system user, because root
// may not inspect other users' processes in a container without the capability SYS_PTRACE.
func (t *Table) inspect(look func() (answered bool)) error {
	if look() {
		return nil
	}
	return t.asRunner(func() error { look(); return nil })
}
