package archive

import (
	"context"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/wal"
)

const (
	ArchiveEvery = archiveEvery
	ArchivePause = archivePause
)

func (s State) MayMissInArchive(clock system.Clock, promoted time.Time, t wal.Timeline, left []string) bool {
	return s.mayMissInArchive(clock, promoted, t, left)
}

func (ar *Keeper) PublishArchived(ctx context.Context, last string) { ar.publishArchived(ctx, last) }
