package archive

import (
	"context"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/wal"
)

const (
	CheckInterval = checkInterval
	FailurePause  = failurePause
)

func (s State) NeedsBackfill(clock system.Clock, promoted time.Time, t wal.Timeline, pending []string) bool {
	return s.needsBackfill(clock, promoted, t, pending)
}

func (ar *Keeper) PublishArchived(ctx context.Context, last string) { ar.publishArchived(ctx, last) }
