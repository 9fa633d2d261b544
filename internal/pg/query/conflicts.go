package query

import (
	"context"
	"slices"
	"strconv"
	"time"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/sys/runner"
)

// PostgreSQL does not show which session a standby's replay waits for: pg_blocking_pids() is empty for the startup
// process, nothing lists the holders of a buffer pin, and a session between two statements has no backend_xmin. But
// only a transaction holds a lock, a pin or a snapshot. So every session with an open transaction counts as a reader.
//
// These queries call the functions behind the views, which read pg_authid and pg_database: replay may wait for a lock
// on those.

const (
	startupSQL = `SELECT FROM pg_catalog.pg_stat_get_activity(NULL) WHERE backend_type = 'startup'`

	// conflictSQL tells whether replay has a recovery conflict. PostgreSQL 12 shows none with a snapshot. The type of
	// the wait for a buffer pin is Buffer from PostgreSQL 19 on.
	conflictSQL = `EXISTS (` + startupSQL + ` AND (wait_event_type IN ('Lock', 'BufferPin')
	OR wait_event IN ('RecoveryConflictSnapshot', 'RecoveryConflictTablespace', 'BufferCleanup')))`

	barrierSQL = `EXISTS (` + startupSQL + ` AND wait_event = 'ProcSignalBarrier')`

	// restsSQL tells whether replay has nothing to do: it has ended, has run out of WAL, is paused, or waits for its
	// delay.
	restsSQL = `NOT EXISTS (` + startupSQL + ` AND COALESCE(wait_event, '') NOT IN (
	` + outOfWALEvents + `, 'RecoveryPause', 'RecoveryApplyDelay'))`

	// readerSQL is the condition for a reader. Each transaction locks its virtual ID, whatever track_activities says.
	// This program's own transactions are single statements.
	readerSQL = `datid IS NOT NULL AND pid <> pg_catalog.pg_backend_pid()
	AND application_name IS DISTINCT FROM '` + conninfo.ApplicationName + `'
	AND pid IN (SELECT pid FROM pg_catalog.pg_lock_status() WHERE locktype = 'virtualxid')`
)

// Replay is what a standby's startup process does at one moment.
type Replay struct {
	Conflict bool // it waits for a reader
	Rests    bool // it has nothing to do

	// Barrier means that it waits until every other process has answered a signal. It does so to replay DROP DATABASE
	// and, from PostgreSQL 19 on, at the end of each promotion. A process cannot answer while it waits for its client
	// to read, or for archive_command.
	Barrier bool
}

// Replay queries what the startup process does.
func (c *Conn) Replay(ctx context.Context) (Replay, error) {
	r, err := c.Single(ctx, "SELECT "+conflictSQL+", "+barrierSQL+", "+restsSQL, 3)
	return Replay{Conflict: r.Bool(0), Barrier: r.Bool(1), Rests: r.Bool(2)}, err
}

// EndReaders terminates what that replay waits for, and returns the process IDs: all readers, or at a barrier the
// processes whose clients do not read. A cancellation would not do, because an idle transaction has nothing to cancel.
func (c *Conn) EndReaders(ctx context.Context, replay Replay) (pids []int, err error) {
	which := readerSQL
	if replay.Barrier {
		which = "wait_event = 'ClientWrite'"
	}
	tables, err := c.Query(ctx,
		"SELECT pid, pg_catalog.pg_terminate_backend(pid) FROM pg_catalog.pg_stat_get_activity(NULL) WHERE "+which)
	if err != nil || len(tables) != 1 {
		return nil, err
	}
	for _, r := range tables[0] {
		if pid, err := strconv.Atoi(r.Text(0)); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids, nil
}

// Session is a reader on a standby.
type Session struct {
	PID     int
	User    string
	Name    string        // application_name
	Address string        // empty for a Unix socket
	Since   time.Duration // the age of its transaction
}

const blockingReadersSQL = `
SELECT pid, pg_catalog.pg_get_userbyid(usesysid), application_name, pg_catalog.host(client_addr),
       extract(epoch FROM pg_catalog.clock_timestamp() - xact_start)
FROM pg_catalog.pg_stat_get_activity(NULL) WHERE ` + conflictSQL + ` AND ` + readerSQL + ` ORDER BY xact_start`

// blockingReaders returns the readers, the oldest first, if replay waits for one of them.
func (c *Conn) blockingReaders(ctx context.Context) (all []Session, err error) {
	tables, err := c.Query(ctx, blockingReadersSQL)
	if err != nil || len(tables) != 1 {
		return nil, err
	}
	for _, r := range tables[0] {
		s := Session{User: r.Text(1), Name: r.Text(2), Address: r.Text(3)}
		if s.PID, err = strconv.Atoi(r.Text(0)); err != nil {
			return nil, err
		}
		if d := duration(r, 4); d != nil {
			s.Since = *d
		}
		all = append(all, s)
	}
	return all, nil
}

// oldestWaitSQL identifies the commit that has waited longest for a standby.
const oldestWaitSQL = `
SELECT pg_catalog.min(COALESCE(query_start, backend_start)), pg_catalog.pg_current_wal_flush_lsn()
FROM pg_catalog.pg_stat_activity WHERE wait_event = 'SyncRep'`

// replayPatience is how long a commit must wait before CommitsAwaitReplay counts it.
const replayPatience = 500 * time.Millisecond

// CommitsAwaitReplay reports whether a commit on this primary waits for the replay of a synchronous standby, as it does
// with synchronous_commit = remote_apply: the standby has flushed the commit, and the wait lasts. A role without
// pg_read_all_stats sees no such commit.
func (c *Conn) CommitsAwaitReplay(ctx context.Context, standby string) (bool, error) {
	before, err := c.Single(ctx, oldestWaitSQL, 2)
	if err != nil || before.null(0) {
		return false, err
	}
	end, err := before.LSN(1)
	if err != nil {
		return false, err
	}
	if err := runner.Pause(ctx, replayPatience); err != nil {
		return false, err
	}
	status, err := c.Status(ctx)
	hasFlushed := func(s Standby) bool {
		return s.ApplicationName == standby && (s.SyncState == "sync" || s.SyncState == "quorum") &&
			orZero(s.Flush) >= orZero(end)
	}
	if err != nil || !slices.ContainsFunc(status.Standbys, hasFlushed) {
		return false, err
	}
	after, err := c.Single(ctx, oldestWaitSQL, 2)
	return err == nil && after.Text(0) == before.Text(0), err
}
