package query

import (
	"context"

	"pgsqlms/internal/pg/datadir"
)

// A promotion waits until nothing copies logical slots from the primary any more (ShutDownSlotSync in slotsync.c). Up
// to 17.9 and 18.3 it does not interrupt a process that waits for the primary, which never answers if it failed without
// closing the connection.

// On a standby, only pg_sync_replication_slots() has a session wait for this event.
const endSlotSyncSessionsSQL = `
SELECT pg_catalog.pg_terminate_backend(pid) FROM pg_catalog.pg_stat_activity
WHERE backend_type = 'client backend' AND wait_event = 'LibpqwalreceiverReceive'
  AND EXISTS (SELECT FROM pg_catalog.pg_stat_activity WHERE backend_type = 'startup'
    AND wait_event = 'ReplicationSlotsyncShutdown')`

// EndSlotSyncSessions terminates sessions running pg_sync_replication_slots() while a promotion waits for them, and
// reports whether there were any.
func (c *Conn) EndSlotSyncSessions(ctx context.Context) (bool, error) {
	if datadir.Major(c.PgConn.ParameterStatus("server_version")) < SlotSyncMajor {
		return false, nil
	}
	tables, err := c.Query(ctx, endSlotSyncSessionsSQL)
	return err == nil && len(tables) == 1 && len(tables[0]) > 0, err
}

const endSlotSenderSQL = `
SELECT pg_catalog.pg_terminate_backend(r.pid)
FROM pg_catalog.pg_replication_slots AS s JOIN pg_catalog.pg_stat_replication AS r ON r.pid = s.active_pid
WHERE r.state = 'streaming' AND s.slot_name = `

// SetSlotFailover gives a logical slot failover=true. It needs a replication connection to a database, because SQL has
// no such command.
//
// PostgreSQL alters a slot only when it is released (ReplicationSlotAlter in slot.c), so a WAL sender that streams by
// it is terminated first. The command then waits for the slot, and so gets it before the consumer has reconnected.
func (c *Conn) SetSlotFailover(ctx context.Context, slot string) error {
	if _, err := c.Query(ctx, endSlotSenderSQL+Literal(slot)); err != nil {
		return err
	}
	_, err := c.Query(ctx, "ALTER_REPLICATION_SLOT "+quotedName(slot)+" (FAILOVER)")
	return err
}

// SlotSyncMajor is the first version that copies logical slots to the standbys.
const SlotSyncMajor = 17

// From PostgreSQL 19 on, a logical slot raises effective_wal_level, and needs no wal_level=logical.
const mayCopySlotsSQL = `pg_catalog.current_setting('sync_replication_slots', true) IS NOT NULL AND 'logical' IN
    (pg_catalog.current_setting('wal_level'), pg_catalog.current_setting('effective_wal_level', true))`
