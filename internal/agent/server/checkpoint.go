package server

import (
	"context"
	"time"

	"pgsqlms/internal/agent/system"
)

const (
	// shortCheckpoint is the duration below which the shutdown checkpoint will be short, too: less is written between
	// the two than before this one.
	shortCheckpoint = 200 * time.Millisecond

	// maxCheckpoints limits their number. Each further one only has to write what became dirty during the one before.
	maxCheckpoints = 3
)

// CheckpointRepeatedly runs checkpoints until one is short, so that a shutdown has little to write. hasTime reports
// whether there is time for another.
func CheckpointRepeatedly(ctx context.Context, conn system.Conn, hasTime func() bool) error {
	for range maxCheckpoints {
		began := time.Now()
		if err := conn.Checkpoint(ctx); err != nil {
			return err
		}
		if time.Since(began) < shortCheckpoint || !hasTime() {
			break
		}
	}
	return nil
}

// CheckpointBeforeRestart runs the checkpoints before a restart in place. No other node waits for the role, so there is
// time for all.
func (s *Server) CheckpointBeforeRestart(ctx context.Context) error {
	conn, err := s.ConnectToPrimary(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return CheckpointRepeatedly(ctx, conn, func() bool { return true })
}
