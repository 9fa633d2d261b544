package storage

import (
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
)

// Postgres is what this package needs of PostgreSQL, out of system.Postgres.
type Postgres interface {
	Blocked(p pg.Processes) (waiters []pg.Waiter, walWriter uint64)
	KillAll(p pg.Processes) error
	OnlyKilled(p pg.Processes) bool
	Processes() (pg.Processes, error)
	WithSwitches(waiters []pg.Waiter) (found []pg.Waiter)
}

// Host is what this package needs of the host, out of system.Host.
type Host interface {
	Stat(path string) (system.FileInfo, error)
}
