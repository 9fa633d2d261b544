package server

import (
	"context"
	"time"

	"pgsqlms/internal/agent/server/replay"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/command"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// Postgres is what this package needs of PostgreSQL, out of system.Postgres.
type Postgres interface {
	replay.Postgres
	WALSenders(ctx context.Context) ([]pg.WALSender, error)
	AskPrimary(ctx context.Context) (pg.Upstream, error)
	AskPrimaryClosed(ctx context.Context, held pg.WALPosition) (pg.Upstream, error)
	BackupLabel() (bool, error)
	ClearStalePidFile() (bool, error)
	ConfiguredConninfo(ctx context.Context) (pg.Conninfo, error)
	ConfiguredStatus(ctx context.Context) (pg.Status, error)
	IsPrimaryAt(ctx context.Context, c pg.Conninfo, system string) bool
	Connect(ctx context.Context) (system.Conn, error)
	EndPrograms(w pg.Worker, atOnce bool) error
	EndSender(w pg.Worker) error
	History(t wal.Timeline) (wal.History, error)
	KeepUnlogged(ctx context.Context) (needsHook bool, err error)
	KillOrphans(ctx context.Context) error
	Launch(ctx context.Context) (system.Launched, error)
	Processes() (pg.Processes, error)
	Promoting(ctx context.Context) (bool, error)
	PromotingByFiles() (bool, error)
	Recovers() (bool, error)
	RestoreHangs(patience time.Duration) string
	RunningAs(uid uint32) ([]int, error)
	SetStandby(ctx context.Context) error
	Settings(ctx context.Context, names ...string) (map[string]string, error)
	Shutdown(ctx context.Context, mode pg.ShutdownMode) error
	IsStandbyByFiles(ctx context.Context) (bool, error)
	WALPosition(ctx context.Context) (pg.WALPosition, error)
	WithSetting(name, value string) system.Postgres
	Workers() ([]pg.Worker, error)
}

// Host is what this package needs of the host, out of system.Host.
type Host interface {
	Now() time.Time
	PrepareLog(path string, user command.User) error
	Stat(path string) (system.FileInfo, error)
	WriteFile(path string, content []byte) error
}

// Settings keeps the settings for all nodes, as configure.Keeper does.
type Settings interface {
	BeforeStart(ctx context.Context)
	AfterStart(ctx context.Context)
}
