package pg

import (
	"context"
	"strconv"

	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/wal"
)

// waitingCheckpointerSQL finds the checkpointer if it is idle. The checkpointer tells the sessions whether commits wait
// for standbys at all (SyncRepUpdateSyncStandbysDefined in syncrep.c). It applies changed settings before it sleeps:
// between checkpoints, and within one that is ahead of schedule.
const waitingCheckpointerSQL = `
SELECT pid FROM pg_catalog.pg_stat_activity
WHERE backend_type = 'checkpointer' AND wait_event IN ('CheckpointerMain', 'CheckpointWriteDelay')`

// CommitsWaitFrom returns an LSN on a primary after which every commit obeys the synchronous_standby_names that an
// earlier action set. It returns zero while commits may still use an older value.
func (i *Instance) CommitsWaitFrom(ctx context.Context, conn *query.Conn) (wal.LSN, error) {
	checkpointer, err := conn.Query(ctx, waitingCheckpointerSQL)
	if err != nil || len(checkpointer) != 1 || len(checkpointer[0]) != 1 {
		return 0, err
	}
	// A checkpointer that the reload woke but that has not been scheduled yet still shows the wait event.
	pid, err := strconv.Atoi(checkpointer[0][0].Text(0))
	if err != nil {
		return 0, err
	}
	if sleeps, err := i.Sleeps(pid); err != nil || !sleeps {
		return 0, err
	}
	r, err := conn.Single(ctx, "SELECT pg_catalog.pg_current_wal_lsn()", 1)
	if err != nil {
		return 0, err
	}
	return wal.ParseLSN(r.Text(0))
}
