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

	// stallTimeout is how long it may stand still at all. It may be paused, or wait for a query or for restore_command.
	stallTimeout = 3 * time.Second
)

// errStuck means that the standby will not replay the fetched WAL by itself.
var errStuck = errors.New("PostgreSQL does not replay the fetched WAL")

// errClosed means that the standby cannot be asked whether it has. A restart replays all local WAL, and disconnects no client.
var errClosed = errors.New("PostgreSQL accepts no connections, so it is not known whether it replays the fetched WAL")

// awaitReplay waits until the WAL that the standby held has been replayed.
func (r *CatchUpRunner) awaitReplay(ctx context.Context, held datadir.WALPosition) error {
	at, moved, woken := held.Replayed, time.Now(), time.Time{}
	err := timing.Poll(ctx, replayInterval, func() (bool, error) {
		if time.Since(woken) > wakeInterval {
			r.wake(ctx)
			woken = time.Now()
		}
		now, err := r.DB.WALPosition(ctx)
		switch {
		case err != nil:
			return false, err
		case !now.Unreplayed && now.End.LSN < held.End.LSN:
			return false, fmt.Errorf("%w: its files now end at %s, as if restore_command had replaced one by a partial segment",
				errStuck, action.FormatPosition(now.End))
		case now.Replayed != at:
			at, moved, woken = now.Replayed, time.Now(), time.Now()
		case time.Since(moved) > stallTimeout:
			return false, fmt.Errorf("%w: it stays at %s", errStuck, action.FormatPosition(at))
		}
		return !now.Unreplayed, nil
	})
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("it has replayed the fetched WAL up to %s, expected %s", action.FormatPosition(at), action.FormatPosition(held.End))
	}
	return err
}

// wake makes the startup process look into pg_wal. It does so when its WAL receiver has ended, which may wait minutes for a lost
// primary, and when a signal ends the pause of wal_retrieve_retry_interval after that.
func (r *CatchUpRunner) wake(ctx context.Context) {
	_, err := r.DB.RestartReceiver(ctx)
	if err = errors.Join(err, r.DB.Reload(ctx)); err != nil && ctx.Err() == nil {
		r.Log.Infof("PostgreSQL may notice the fetched WAL late: %v", err)
	}
}
