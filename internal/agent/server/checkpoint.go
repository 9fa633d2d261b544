package server

import (
	"context"
	"time"

	"pgsqlms/internal/agent/system"
)

const (
	// shortCheckpoint is one after which the shutdown's will be short, too: between the two
	// less is written than before this one.
	shortCheckpoint = 200 * time.Millisecond

	// checkpoints is how many are made at most. Each one that follows has only to write
	// what became dirty during the one before.
	checkpoints = 3
)

// CheckpointRepeatedly leaves a shutdown little to write. another says whether there is time for one more.
func CheckpointRepeatedly(ctx context.Context, conn system.Conn, another func() bool) error {
	for range checkpoints {
		began := time.Now()
		if err := conn.Checkpoint(ctx); err != nil {
			return err
		}
		if time.Since(began) < shortCheckpoint || !another() {
			break
		}
	}
	return nil
}

// CheckpointBeforeRestart is for a primary that nobody takes over from meanwhile: there is time.
func (srv *Server) CheckpointBeforeRestart(ctx context.Context) error {
	conn, err := srv.ConnectToPrimary(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return CheckpointRepeatedly(ctx, conn, func() bool { return true })
}
