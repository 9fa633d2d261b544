package vote

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/datadir"
)

const (
	// replayInterval is the pause between two checks of the replay. Each costs a connection.
	replayInterval = timing.ConnectInterval

	// wakeInterval is how long the replay may stand still before the startup process is woken again.
	wakeInterval = 3 * replayInterval

	// stallTimeout is how long the replay may stand still at all. It may be paused, or wait for restore_command.
	stallTimeout = 3 * time.Second
)

// errStuck means that the standby will not replay the fetched WAL by itself.
var errStuck = errors.New("PostgreSQL does not replay the fetched WAL")

// errClosed means that the standby cannot be asked whether it has replayed the fetched WAL. A restart replays all local
// WAL, and disconnects no client.
//
// The cost is that the promotion waits while all WAL since the last restartpoint is replayed again. A standby that was
// in crash recovery when the primary was lost thus replays its WAL twice.
var errClosed = errors.New("PostgreSQL accepts no connections, so it is not known whether it replays the fetched WAL")

// awaitReplay waits until the standby has replayed its WAL up to the end that fetched shows.
func (r *CatchUpRunner) awaitReplay(ctx context.Context, fetched datadir.WALPosition) error {
	replayed, moved, woken := fetched.Replayed, time.Now(), time.Time{}
	err := timing.Poll(ctx, replayInterval, func() (bool, error) {
		if time.Since(woken) > wakeInterval {
			r.wake(ctx)
			r.Server.ClearReplay(ctx)
			woken = time.Now()
		}
		now, err := r.DB.WALPosition(ctx)
		switch {
		case err != nil:
			return false, err
		case !now.Unreplayed && now.End.LSN < fetched.End.LSN:
			// Example: n2 fetches a segment up to LSN 200, and the archive has that segment up to LSN 150. PostgreSQL
			// prefers the archive's file. Nothing is left to replay then, and yet n2 has not caught up.
			return false, fmt.Errorf(
				"%w: its files now end at %s, as if restore_command had replaced one by a partial segment",
				errStuck, action.FormatPosition(now.End))
		case now.Replayed != replayed:
			replayed, moved, woken = now.Replayed, time.Now(), time.Now()
		case time.Since(moved) > stallTimeout:
			return false, fmt.Errorf("%w: it stays at %s", errStuck, action.FormatPosition(replayed))
		}
		return !now.Unreplayed, nil
	})
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("it has replayed the fetched WAL up to %s, expected %s",
			action.FormatPosition(replayed), action.FormatPosition(fetched.End))
	}
	return err
}

// wake makes the startup process look into pg_wal. It does so when its WAL receiver has ended, which may wait minutes
// for a lost primary, and when a signal ends the pause of wal_retrieve_retry_interval after that.
func (r *CatchUpRunner) wake(ctx context.Context) {
	_, err := r.DB.RestartReceiver(ctx)
	if err = errors.Join(err, r.DB.Reload(ctx)); err != nil && ctx.Err() == nil {
		r.Log.Infof("PostgreSQL may notice the fetched WAL late: %v", err)
	}
}
