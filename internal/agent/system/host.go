package system

import (
	"context"
	"io"
	"io/fs"
	"time"

	"pgsqlms/internal/command"
	"pgsqlms/internal/election"
	"pgsqlms/internal/past"
	"pgsqlms/internal/pg"
)

// Host is the operating system.
type Host interface {
	Clock
	Files
	Processes
	Users
	Journal

	// RecordFile is the node's own copy of a resource's record.
	RecordFile(resource string) RecordFile
	// CIBSaved is when Pacemaker last saved the CIB on this node.
	CIBSaved() (time.Time, error)
	// IsOn says whether a server runs on the host of that name.
	IsOn(ctx context.Context, server pg.Server, name string) bool
}

// Clock tells the time of day, which may jump and may differ between nodes. Whatever is stored, or told to another process, is
// taken from it. Durations within one process are measured with package time.
type Clock interface{ Now() time.Time }

// Within says whether t lies in the last d. A time in the future, after the clock was set back, does not.
func Within(clock Clock, t time.Time, d time.Duration) bool {
	age := clock.Now().Sub(t)
	return age >= 0 && age < d
}

// Files are the small files that the agent's processes leave for each other below /run. They do not survive a reboot.
type Files interface {
	// ReadFile reads a regular file of this user's, and refuses anything else.
	ReadFile(path string) ([]byte, error)
	// WriteFile creates or truncates the file, and writes it.
	WriteFile(path string, content []byte) error
	// ReplaceFile writes the file anew in one step, so that nobody reads half of it. It makes the directory if necessary.
	ReplaceFile(path string, content []byte) error
	// OverwriteFile writes into a file that exists, which works on a full file system, too.
	OverwriteFile(path string, content []byte) error
	// CreateFile fails with fs.ErrExist if the file exists. It succeeds even if there is no room for the content.
	CreateFile(path string, content []byte) error
	// RenameNew gives a file another name, and fails with fs.ErrExist if that is taken.
	RenameNew(from, to string) error
	Remove(path string) error
	Chmod(path string, mode fs.FileMode) error
	// Stat does not follow a link.
	Stat(path string) (FileInfo, error)
	// TryLock creates the file if necessary, and locks it until it is closed or this process ends. It fails if another holds it.
	TryLock(path string) (Lock, error)
}

// FileInfo describes a file.
type FileInfo struct {
	Modified time.Time
	Perm     fs.FileMode
	Own      bool // ReadFile reads it
}

// Lock is a file that is locked.
type Lock interface {
	io.Closer
	Chmod(mode fs.FileMode) error
}

// Processes are those of this program.
type Processes interface {
	// Start runs this program with one argument, in a process that outlives the caller.
	Start(ctx context.Context, argument string, environ []string) error
	// EndLockHolder sends SIGTERM to the process that holds a lock, if it was started with that argument.
	EndLockHolder(path, argument string) error
	// InstalledSince says whether this program's file has changed since a file was last changed or its mode set.
	InstalledSince(path string) bool
	// IsReplaced says whether another file has taken the place of the program that runs.
	IsReplaced() bool
	// ReleaseMemory gives unused memory back before a long wait.
	ReleaseMemory()
}

// Users are the accounts of the machine.
type Users interface {
	LookupUser(ctx context.Context, name string) (command.User, error)
	// LookupUID finds the account that has a number.
	LookupUID(ctx context.Context, uid uint32) (account command.User, found bool)
	// IsRoot says whether this process runs as root.
	IsRoot() bool
	OwnerOf(dir string) DataOwner
	// PrepareLog makes a file that the user can append to.
	PrepareLog(path string, user command.User) error
}

// Journal keeps what history and explain show. past.Note, past.ToStore and past.Store document the methods.
type Journal interface {
	Note(recent string, e past.Entry) error
	ToStore(recent string) bool
	Store(recent, journal string) error
}

// RecordFile is what a node has on its disk for its elections, see package recordfile.
type RecordFile interface {
	Read() (election.Stored, error)
	// IsCopied says that Read does not have to go to the disk.
	IsCopied() bool
	// Replace writes after in the place of before, and returns when that is flushed. After an error it may still happen.
	Replace(ctx context.Context, before, after string) error
}
