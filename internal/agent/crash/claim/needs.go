package claim

import (
	"io/fs"
	"time"

	"pgsqlms/internal/agent/system"
)

// Postgres is what this package needs of PostgreSQL, out of system.Postgres.
type Postgres interface {
	HasPidFile() (bool, error)
}

// Host is what this package needs of the host, out of system.Host.
type Host interface {
	Chmod(path string, mode fs.FileMode) error
	CreateFile(path string, content []byte) error
	EndLockHolder(path, argument string) error
	InstalledSince(path string) bool
	Now() time.Time
	OverwriteFile(path string, content []byte) error
	ReadFile(path string) ([]byte, error)
	Remove(path string) error
	RenameNew(from, to string) error
	Stat(path string) (system.FileInfo, error)
	TryLock(path string) (system.Lock, error)
	WriteFile(path string, content []byte) error
}
