package system

import (
	"context"
	"time"

	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/runner"
)

func (l localPostgres) KeepUnarchived(ctx context.Context, more ...string) ([]string, error) {
	return runner.Within(ctx, time.Second, func() ([]string, error) {
		owed, err := l.OwedSegments()
		if owed = append(owed, more...); err != nil || len(owed) == 0 {
			return nil, err
		}
		// With "always", PostgreSQL keeps and archives them itself.
		const mode = "archive_mode"
		if found, err := l.Settings(ctx, mode); err != nil || found[mode] != "on" {
			return nil, err
		}
		if err := settings.PauseRecycling(ctx, l.Config()); err != nil {
			return nil, err
		}
		return owed, l.LinkSegments(owed)
	})
}

func (l localPostgres) ResumeRecycling(ctx context.Context) error {
	return soon(ctx, func() error { return settings.ResumeRecycling(ctx, l.Instance) })
}

func (l localPostgres) NoteArchiveEnd(ctx context.Context, end wal.Position) error {
	return soon(ctx, func() error { return l.Instance.NoteArchiveEnd(end) })
}

func (l localPostgres) LockData() (unlock func(), err error) {
	lock, err := newdata.Of(l.Instance).Lock()
	if err != nil {
		return nil, err
	}
	return lock.Close, nil
}
