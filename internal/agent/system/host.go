package system

import (
	"context"
	"io/fs"
	"net/netip"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/virtualip"
)

// Host is the operating system.
type Host interface {
	Clock
	Files
	Processes
	Users
	Journal

	// RecordFile returns the node's own copy of a resource's record.
	RecordFile(resource string) RecordFile
	// AddressBook returns the last known addresses of the hosts that a resource needs.
	AddressBook(resource string) AddressBook
	// BlockCopy returns the path of a resource's blocks.Copy.
	BlockCopy(resource string) string
	// ChangeLog returns the path of the file in which package follow keeps a resource's changes.
	ChangeLog(resource string) string
	// CIBSaved returns when Pacemaker last saved the CIB on this node.
	CIBSaved() (time.Time, error)
	// IsOn reports whether a server runs on the host of that name.
	IsOn(ctx context.Context, server remote.Server, name string) bool
	// Networks returns the addresses of this machine.
	Networks() (names.Networks, error)
	// HasLink reports whether the interface for a virtual IP is up and has a carrier.
	HasLink(ctx context.Context, address crm.Address) (bool, error)
	// Connections returns the connections that other machines have to an address of this node.
	Connections(ip netip.Addr) (virtualip.Connections, error)
	// StoreClients writes the values of virtualip.ClientsAttribute for the resource of an address to the disk.
	StoreClients(address string, values map[string]string) error
	// LiftGate lifts the gate.Gate of a port.
	LiftGate(port int)
	// ResumePool resumes a PgBouncer, and tries again until ctx ends.
	ResumePool(ctx context.Context, conninfo string) error
}

// Clock returns the wall-clock time, which may jump and may differ between nodes. Every time that is stored or passed
// to another process comes from it. Durations within one process are measured with package time.
type Clock interface{ Now() time.Time }

// Within reports whether t lies in the last d. A time in the future, after the clock was set back, does not.
func Within(clock Clock, t time.Time, d time.Duration) bool {
	age := clock.Now().Sub(t)
	return age >= 0 && age < d
}

// CIBChanged returns when Pacemaker last saved the CIB, and reports whether that time differs from seen and is at least
// quiet ago. It starts no process. It is only a hint: without the CIB's file, or on a full disk, it sees no change.
func CIBChanged(host Host, seen time.Time, quiet time.Duration) (saved time.Time, changed bool) {
	saved, err := host.CIBSaved()
	return saved, err == nil && !saved.Equal(seen) && !Within(host, saved, quiet)
}

// Files accesses the small files below /run that the agent's processes share. They do not survive a reboot.
type Files interface {
	// ReadFile reads a regular file of this user's, and refuses anything else.
	ReadFile(path string) ([]byte, error)
	// WriteFile creates or truncates the file, and writes it.
	WriteFile(path string, content []byte) error
	// ReplaceFile writes the file atomically, so that nobody reads half of it. It creates the directory if necessary.
	ReplaceFile(path string, content []byte) error
	// OverwriteFile writes into a file that exists, which works on a full file system, too.
	OverwriteFile(path string, content []byte) error
	// CreateFile fails with fs.ErrExist if the file exists. It succeeds even if there is no room for the content.
	CreateFile(path string, content []byte) error
	// RenameNew gives a file another name, and fails with fs.ErrExist if that is taken.
	RenameNew(from, to string) error
	Remove(path string) error
	Chmod(path string, mode fs.FileMode) error
	SetModified(path string, t time.Time) error
	// Stat does not follow a link.
	Stat(path string) (FileInfo, error)
	// TryLock creates the file if necessary, and locks it until it is closed or this process ends. It fails if another
	// holds it.
	TryLock(path string) (Lock, error)
}

// FileInfo describes a file.
type FileInfo struct {
	Modified time.Time
	Perm     fs.FileMode
	Own      bool // it is a regular file of this user's, as ReadFile requires
}

// Lock is a file that is locked.
type Lock = background.Lock

// Processes manages the processes of this program.
type Processes interface {
	// Start starts a background process, which outlives the caller. Only background.Launcher calls it.
	Start(ctx context.Context, name background.Name, environ []string) error
	// EndLockHolder sends SIGTERM to the process that holds a lock, if it was started with that argument.
	EndLockHolder(path, argument string) error
	// InstalledSince reports whether this program's file has changed since a file was last changed or its mode set.
	InstalledSince(path string) bool
	// IsReplaced reports whether another file has taken the place of the program that runs.
	IsReplaced() bool
	// ReleaseMemory gives unused memory back before a long wait.
	ReleaseMemory()
}

// Users looks up the machine's accounts.
type Users interface {
	LookupUser(ctx context.Context, name string) (runner.User, error)
	// LookupUID finds the account that has a number.
	LookupUID(ctx context.Context, uid uint32) (account runner.User, found bool)
	// IsRoot reports whether this process runs as root.
	IsRoot() bool
	OwnerOf(dir string) DataOwner
	// PrepareLog makes a file that the user can append to.
	PrepareLog(path string, user runner.User) error
}

// Journal stores the entries that history and explain show. journal.Note, journal.ToStore and journal.Store document
// the methods.
type Journal interface {
	Note(recent string, e journal.Entry) error
	ToStore(recent string) bool
	Store(recent, journal string) error
}

// RecordFile is the file on a node's disk with its copy of the record and its votes; see package recordfile.
type RecordFile interface {
	Read() (election.Stored, error)
	// IsCopied reports whether there is a copy below /run, so that Read does not access the disk.
	IsCopied() bool
	// Replace changes the content from before to after, and returns when that is flushed. After an error it may still
	// be written.
	Replace(ctx context.Context, before, after string) error
}

// AddressBook is a names.Book, which documents the methods.
type AddressBook interface {
	Compare(ctx context.Context, hosts []string) names.Finding
	Update(ctx context.Context, hosts []string) error
}
