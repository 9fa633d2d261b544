package query

import (
	"context"
	"fmt"
	"strconv"

	"pgsqlms/internal/pg/wal"
)

// WALEnds holds the WAL positions that SQL reports.
type WALEnds struct {
	System          string
	InRecovery      bool
	Current         wal.Position // of a primary
	Receive, Replay wal.LSN      // of a standby, zero if unknown
	Complete        bool         // replay has come to the end of what was there at the start
	Known           wal.LSN      // where the primary last said its WAL ends, zero if unknown
	Receiver        wal.Timeline // of a running WAL receiver, else zero
	Control         wal.Position // the checkpoint or the minimum recovery point, whichever is later; may lag behind
	SegmentBytes    uint64
}

// outOfWALEvents are the wait events of a startup process that has exhausted all WAL sources: the first two since
// PostgreSQL 13, and the last two in 12.
const outOfWALEvents = `'RecoveryRetrieveRetryInterval', 'RecoveryWalStream', 'RecoveryWalAll'`

// walEndsSQL is the query for walEnds. It checks the startup process only if nothing was received. Each function for
// pg_control is called once, so that a timeline and its LSN belong together.
const walEndsSQL = `
WITH role AS (SELECT pg_catalog.pg_is_in_recovery() AS standby),
received AS (SELECT CASE WHEN standby THEN pg_catalog.pg_last_wal_receive_lsn() END AS lsn FROM role)
SELECT role.standby,
       CASE WHEN NOT role.standby THEN pg_catalog.pg_current_wal_flush_lsn() END,
       CASE WHEN NOT role.standby THEN pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_flush_lsn()) END,
       received.lsn,
       received.lsn IS NOT NULL OR (role.standby AND EXISTS (
           SELECT FROM pg_catalog.pg_stat_activity WHERE backend_type = 'startup'
           AND wait_event IN (` + outOfWALEvents + `))),
       CASE WHEN role.standby THEN pg_catalog.pg_last_wal_replay_lsn() END,
       receiver.latest_end_lsn,
       receiver.received_tli,
       GREATEST(checkpoint.timeline_id, recovery.min_recovery_end_timeline),
       (pg_catalog.pg_control_init()).bytes_per_wal_segment,
       GREATEST(checkpoint.checkpoint_lsn, recovery.min_recovery_end_lsn),
       (pg_catalog.pg_control_system()).system_identifier
FROM role CROSS JOIN received
CROSS JOIN pg_catalog.pg_control_checkpoint() AS checkpoint CROSS JOIN pg_catalog.pg_control_recovery() AS recovery
LEFT JOIN ` + connectedReceiverSQL + ` ON role.standby`

func (c *Conn) WALEnds(ctx context.Context) (w WALEnds, err error) {
	r, err := c.Single(ctx, walEndsSQL, 12)
	if err != nil {
		return WALEnds{}, err
	}
	w.InRecovery, w.System = r.Bool(0), r.Text(11)
	if !w.InRecovery {
		w.Current, err = currentPosition(r)
		return w, err
	}
	return w, w.readStandby(r)
}

func (w *WALEnds) readStandby(r Row) error {
	w.Complete = r.Bool(4)
	for n, field := range map[int]*wal.LSN{3: &w.Receive, 5: &w.Replay, 6: &w.Known, 10: &w.Control.LSN} {
		lsn, err := r.LSN(n)
		if err != nil {
			return err
		}
		*field = orZero(lsn)
	}
	for n, field := range map[int]*wal.Timeline{7: &w.Receiver, 8: &w.Control.Timeline} {
		timeline, err := r.Timeline(n)
		if err != nil {
			return err
		}
		*field = timeline
	}
	var err error
	w.SegmentBytes, err = strconv.ParseUint(r.Text(9), 10, 64)
	return err
}

func orZero(l *wal.LSN) wal.LSN {
	if l == nil {
		return 0
	}
	return *l
}

// Identify returns the system identifier, the timeline and the LSN from IDENTIFY_SYSTEM.
func (c *Conn) Identify(ctx context.Context) (system string, end wal.Position, err error) {
	r, err := c.Single(ctx, "IDENTIFY_SYSTEM", 3)
	if err != nil {
		return "", wal.Position{}, err
	}
	end, err = positionOf(r)
	return r.Text(0), end, err
}

// positionOf reads timeline and LSN of an answer to IDENTIFY_SYSTEM.
func positionOf(r Row) (wal.Position, error) {
	timeline, err := wal.ParseTimeline(r.Text(1))
	if err != nil {
		return wal.Position{}, fmt.Errorf("IDENTIFY_SYSTEM: %w", err)
	}
	lsn, err := wal.ParseLSN(r.Text(2))
	if err != nil {
		return wal.Position{}, fmt.Errorf("IDENTIFY_SYSTEM: %w", err)
	}
	return wal.Position{Timeline: timeline, LSN: lsn}, nil
}
