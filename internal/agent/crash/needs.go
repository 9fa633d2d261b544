package crash

import (
	"context"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/past"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// Cluster is what this package needs of Pacemaker, out of system.Cluster.
type Cluster interface {
	CIB(ctx context.Context) (crm.CIB, error)
	CountFailure(ctx context.Context, node, resource string) error
	CorrectDoubleCount(ctx context.Context, node, resource string, before int) error
	KeepCrashedDown(ctx context.Context, clone, node string, until time.Time) error
	LetCrashedStart(ctx context.Context, clone, node string) error
	Members(ctx context.Context) ([]string, error)
	PrivateOfAll(ctx context.Context, name string) (values map[string]string, err error)
	ReportFailure(ctx context.Context, node, resource string) error
	ReportedFailures(ctx context.Context, node, resource string) (int, error)
	SetPrivate(ctx context.Context, node, name, value string) error
	State(ctx context.Context) (crm.State, error)
}

// Postgres is what this package needs of PostgreSQL, out of system.Postgres.
type Postgres interface {
	Backlog(ctx context.Context, c pg.ControlData) (end wal.Position, bytes uint64, err error)
	ConfiguredConninfo(ctx context.Context) (pg.Conninfo, error)
	Control(ctx context.Context) (pg.ControlData, error)
	CrashEnd(ctx context.Context, c pg.ControlData) (found pg.CrashEnd, err error)
	FlushedAt(ctx context.Context, c pg.Conninfo, system string) (wal.Position, error)
	LeftPidFile(pid int) (bool, error)
	RecordLengthAt(ctx context.Context, c pg.Conninfo, begin wal.Position) (uint32, error)
	StandbySignal() (bool, error)
	Watch() (system.Watched, error)
}

// Host is what this package needs of the host, out of system.Host.
type Host interface {
	IsReplaced() bool
	Note(recent string, e past.Entry) error
	Now() time.Time
	ReadFile(path string) ([]byte, error)
	ReleaseMemory()
	Remove(path string) error
	Stat(path string) (system.FileInfo, error)
	WriteFile(path string, content []byte) error
}
