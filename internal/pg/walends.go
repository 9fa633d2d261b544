package pg

import (
	"context"
	"fmt"
	"strconv"

	"pgsqlms/internal/wal"
)

// walEnds holds the WAL positions that SQL reports.
type walEnds struct {
	system          string
	inRecovery      bool
	current         wal.Position // of a primary
	receive, replay wal.LSN      // of a standby, zero if unknown
	complete        bool         // replay has come to the end of what was there at the start
	known           wal.LSN      // where the primary last said its WAL ends, zero if unknown
	receiver        wal.Timeline // of a running WAL receiver, else zero
	control         wal.Position // the checkpoint or the minimum recovery point, whichever is later; may lag behind
	segmentBytes    uint64
}

// walEndsSQL is the query for walEnds. It checks the startup process only if nothing was received. Its wait events with all WAL
// sources exhausted are RecoveryWalStream and RecoveryWalAll in PostgreSQL 12, and RecoveryRetrieveRetryInterval and
// RecoveryWalStream since 13. Each function for pg_control is called once, so that a timeline and its LSN belong together.
const walEndsSQL = `
WITH role AS (SELECT pg_catalog.pg_is_in_recovery() AS standby),
received AS (SELECT CASE WHEN standby THEN pg_catalog.pg_last_wal_receive_lsn() END AS lsn FROM role)
SELECT role.standby,
       CASE WHEN NOT role.standby THEN pg_catalog.pg_current_wal_flush_lsn() END,
       CASE WHEN NOT role.standby THEN pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_flush_lsn()) END,
       received.lsn,
       received.lsn IS NOT NULL OR (role.standby AND EXISTS (
           SELECT FROM pg_catalog.pg_stat_activity WHERE backend_type = 'startup'
           AND wait_event IN ('RecoveryRetrieveRetryInterval', 'RecoveryWalStream', 'RecoveryWalAll'))),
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

func (c *Conn) walEnds(ctx context.Context) (w walEnds, err error) {
	r, err := c.single(ctx, walEndsSQL, 12)
	if err != nil {
		return walEnds{}, err
	}
	w.inRecovery, w.system = r.bool(0), r.text(11)
	if !w.inRecovery {
		w.current, err = currentPosition(r)
		return w, err
	}
	return w, w.readStandby(r)
}

func (w *walEnds) readStandby(r row) error {
	w.complete = r.bool(4)
	for n, field := range map[int]*wal.LSN{3: &w.receive, 5: &w.replay, 6: &w.known, 10: &w.control.LSN} {
		lsn, err := r.lsn(n)
		if err != nil {
			return err
		}
		*field = orZero(lsn)
	}
	for n, field := range map[int]*wal.Timeline{7: &w.receiver, 8: &w.control.Timeline} {
		timeline, err := r.timeline(n)
		if err != nil {
			return err
		}
		*field = timeline
	}
	var err error
	w.segmentBytes, err = strconv.ParseUint(r.text(9), 10, 64)
	return err
}

func orZero(l *wal.LSN) wal.LSN {
	if l == nil {
		return 0
	}
	return *l
}

// identify returns the system identifier, the timeline and the LSN from IDENTIFY_SYSTEM.
func (c *Conn) identify(ctx context.Context) (system string, end wal.Position, err error) {
	r, err := c.single(ctx, "IDENTIFY_SYSTEM", 3)
	if err != nil {
		return "", wal.Position{}, err
	}
	end, err = positionOf(r)
	return r.text(0), end, err
}

// positionOf reads timeline and LSN of an answer to IDENTIFY_SYSTEM.
func positionOf(r row) (wal.Position, error) {
	timeline, err := wal.ParseTimeline(r.text(1))
	if err != nil {
		return wal.Position{}, fmt.Errorf("IDENTIFY_SYSTEM: %w", err)
	}
	lsn, err := wal.ParseLSN(r.text(2))
	if err != nil {
		return wal.Position{}, fmt.Errorf("IDENTIFY_SYSTEM: %w", err)
	}
	return wal.Position{Timeline: timeline, LSN: lsn}, nil
}
