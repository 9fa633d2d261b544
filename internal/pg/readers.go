package pg

import (
	"context"
	"time"

	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
)

const (
	// clearTimeout bounds ClearReplay from its first conflict on. Its callers have other things to check, and call it
	// again.
	clearTimeout = 2 * time.Second

	// clearInterval is the pause between two checks. Readers that reconnect at once may cause a conflict after each.
	clearInterval = 5 * time.Millisecond

	// clearAnswerTimeout is how long a check waits for SQL, before it goes by the process titles.
	clearAnswerTimeout = time.Second

	// showsEveryConflict is the first version that has a wait event for each recovery conflict.
	showsEveryConflict = 13
)

// ClearReplay ends all readers of a standby if its replay waits for one of them, and clientsWait agrees. It repeats
// that at each further conflict, until the replay has nothing left to do, or for clearTimeout. It returns the number
// of sessions that it has ended.
//
// Lowering max_standby_streaming_delay would not do: the startup process reads no configuration while it waits
// (standby.c), and the setting would outlast a killed agent.
func (i *Instance) ClearReplay(ctx context.Context, clientsWait func() bool) (int, error) {
	w := replayWatch{Instance: i}
	defer w.close()
	replay := w.check(ctx)
	if !replay.Conflict && !replay.Barrier || !clientsWait() {
		return 0, nil
	}
	ended := map[int]bool{}
	for end := time.Now().Add(clearTimeout); ; {
		// clientsWait may have taken a while, so the first conflict is checked again, too.
		if replay = w.check(ctx); replay.Conflict || replay.Barrier {
			pids, err := w.endReaders(ctx, replay)
			for _, pid := range pids {
				ended[pid] = true
			}
			if err != nil {
				return len(ended), err
			}
		}
		if replay.Rests || time.Now().After(end) || runner.Pause(ctx, clearInterval) != nil {
			return len(ended), nil // the caller sees the end of ctx itself
		}
	}
}

// replayWatch examines the replay over a connection of its own. The readers may prevent that: they can take all
// connection slots, and a new session waits behind a replay that waits for their lock on a catalog. It then goes by the
// process titles.
type replayWatch struct {
	*Instance
	conn *query.Conn
}

func (w *replayWatch) close() {
	if w.conn != nil {
		w.conn.Close()
		w.conn = nil
	}
}

func (w *replayWatch) check(caller context.Context) query.Replay {
	ctx, cancel := runner.WithTimeout(caller, clearAnswerTimeout)
	defer cancel()
	if w.conn == nil {
		w.conn, _ = w.Connect(ctx)
	}
	if w.conn != nil {
		if replay, err := w.conn.Replay(ctx); err == nil {
			if major, _ := w.Version(); major < showsEveryConflict && !replay.Rests {
				replay.Conflict = replay.Conflict || w.HasConflict()
			}
			return replay
		}
		w.close()
	}
	conflict := caller.Err() == nil && w.HasConflict()
	return query.Replay{Conflict: conflict, Rests: !conflict}
}

func (w *replayWatch) endReaders(ctx context.Context, replay query.Replay) ([]int, error) {
	if w.conn == nil {
		return w.EndBusySessions()
	}
	ctx, cancel := runner.WithTimeout(ctx, clearAnswerTimeout)
	defer cancel()
	pids, err := w.conn.EndReaders(ctx, replay)
	if err != nil && replay.Conflict {
		w.close()
		return w.EndBusySessions()
	}
	return pids, err
}

// CommitsAwaitReplay runs Conn.CommitsAwaitReplay on the server that primary_conninfo leads to.
func (i *Instance) CommitsAwaitReplay(ctx context.Context, standby string) (bool, error) {
	primary, err := i.Conninfo(ctx)
	if err != nil {
		return false, err
	}
	c, err := i.ConnectRemote(ctx, primary)
	if err != nil {
		return false, err
	}
	defer c.Close()
	return c.CommitsAwaitReplay(ctx, standby)
}
