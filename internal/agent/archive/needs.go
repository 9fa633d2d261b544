package archive

import (
	"context"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// Cluster is what this package needs of Pacemaker, out of system.Cluster.
type Cluster interface {
	DeletePrivate(ctx context.Context, node, name string) error
	PrivateOfAll(ctx context.Context, name string) (values map[string]string, err error)
	SetPrivate(ctx context.Context, node, name, value string) error
}

// Postgres is what this package needs of PostgreSQL, out of system.Postgres.
type Postgres interface {
	Archive(ctx context.Context, names []string) (refused []string, err error)
	MarkUnarchivedReady(names []string) error
	Settings(ctx context.Context, names ...string) (map[string]string, error)
	Connect(ctx context.Context) (system.Conn, error)
	Control(ctx context.Context) (pg.ControlData, error)
	IsArchived(name string) (bool, error)
	WALFiles(h wal.History) (files []pg.WALFile, err error)
	MarkWALFile(name string, mark pg.ArchiveMark) error
	MarkWALFiles(names []string, mark pg.ArchiveMark) error
	NewestTimeline() (newest wal.Timeline, err error)
	WakeArchiver() error
}

// Host is what this package needs of the host, out of system.Host.
type Host interface {
	Now() time.Time
	TryLock(path string) (system.Lock, error)
}
