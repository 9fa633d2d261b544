package pg

import (
	"context"
	"strconv"

	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

const (
	processSQL = "SELECT pid FROM pg_catalog.pg_stat_activity WHERE "

	// idleCheckpointerSQL finds the checkpointer if it is idle. The checkpointer tells the sessions whether commits
	// wait for standbys at all (SyncRepUpdateSyncStandbysDefined in syncrep.c). It applies changed settings before it
	// sleeps: between checkpoints, and within one that is ahead of schedule.
	idleCheckpointerSQL = processSQL +
		"backend_type = 'checkpointer' AND wait_event IN ('CheckpointerMain', 'CheckpointWriteDelay')"

	// unnamedWaitSQL finds the checkpointer if it shows no wait event. Before PostgreSQL 14 it shows none while it
	// sleeps within a checkpoint, which lasts minutes. But it also shows none in waits that apply no settings.
	unnamedWaitSQL = processSQL + "backend_type = 'checkpointer' AND wait_event IS NULL"

	waitingCommitSQL = processSQL + "wait_event_type = 'IPC' AND wait_event = 'SyncRep' LIMIT 1"
)

// CommitsWaitFrom returns an LSN on a primary after which every commit obeys the synchronous_standby_names that an
// earlier action set. It returns zero while commits may still use an older value. After a change to an empty
// list, later commits may still wait; that loses nothing.
func (i *Instance) CommitsWaitFrom(ctx context.Context, conn *query.Conn) (wal.LSN, error) {
	if applied, err := i.checkpointerKnowsList(ctx, conn); !applied {
		return 0, err
	}
	r, err := conn.Single(ctx, "SELECT pg_catalog.pg_current_wal_lsn()", 1)
	if err != nil {
		return 0, err
	}
	return wal.ParseLSN(r.Text(0))
}

// checkpointerKnowsList reports whether the checkpointer has told the sessions to wait for standbys.
func (i *Instance) checkpointerKnowsList(ctx context.Context, conn *query.Conn) (bool, error) {
	if idle, err := i.findsSleeping(ctx, conn, idleCheckpointerSQL); idle || err != nil {
		return idle, err
	}

	// A commit that waits proves it, too, unless the checkpointer is just applying an earlier, empty list. One that
	// sleeps is not doing that, and it reads the present list the next time.
	if sleeps, err := i.findsSleeping(ctx, conn, unnamedWaitSQL); !sleeps {
		return false, err
	}
	return i.findsSleeping(ctx, conn, waitingCommitSQL)
}

// findsSleeping reports whether the query finds a process, and that process sleeps. One that has been woken, but not
// scheduled yet, still shows its wait event.
func (i *Instance) findsSleeping(ctx context.Context, conn *query.Conn, sql string) (bool, error) {
	found, err := conn.Query(ctx, sql)
	if err != nil || len(found) != 1 || len(found[0]) != 1 {
		return false, err
	}
	pid, err := strconv.Atoi(found[0][0].Text(0))
	if err != nil {
		return false, err
	}
	return i.Sleeps(pid)
}
