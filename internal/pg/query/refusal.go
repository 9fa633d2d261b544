package query

import (
	"errors"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// Cause classifies why a server does not send WAL to a standby. Unlike the server's message, it does not depend on
// lc_messages.
type Cause string

// The causes that callers distinguish.
const (
	CauseOther       Cause = ""
	CauseRemoved     Cause = "removed"      // the requested WAL has been removed
	CauseSlotMissing Cause = "slot missing" // there is no slot of that name
	CauseSlotInUse   Cause = "slot in use"
	CauseSlotDenied  Cause = "slot denied"  // the role may not use slots
	CauseSlotLogical Cause = "slot logical" // no standby can stream by it
	CauseSlotInvalid Cause = "slot invalid" // invalidated, as after being idle for too long (18)
	CauseSlotRemoved Cause = "slot removed" // invalid, since the WAL that it kept is gone
)

// Removed reports whether the WAL that the standby needs is gone.
func (c Cause) Removed() bool { return c == CauseRemoved || c == CauseSlotRemoved }

// OfSlot reports whether the cause is the slot, so that streaming might work without it.
func (c Cause) OfSlot() bool { return strings.HasPrefix(string(c), "slot ") }

// replicationError is a server's error in reply to START_REPLICATION, where SQLSTATEs have specific meanings.
type replicationError struct{ said *pgconn.PgError }

func (e replicationError) Error() string { return e.said.Error() }
func (e replicationError) Unwrap() error { return e.said }

// CauseOf classifies an error by its SQLSTATE. Two causes that share a code are distinguished by the PostgreSQL
// function that raised the error, and an invalidation by its reason's name in pg_replication_slots, which is never
// translated.
func CauseOf(err error) Cause {
	var refused replicationError
	if !errors.As(err, &refused) {
		return CauseOther
	}
	switch said := refused.said; said.Code {
	case codeUndefinedFile: // WalSndSegmentOpen in walsender.c
		return CauseRemoved
	case codeUndefinedObject:
		return CauseSlotMissing
	case CodeNoPrivilege: // CheckSlotPermissions in slot.c
		return CauseSlotDenied
	case codeObjectInUse:
		return CauseSlotInUse
	case CodeNotInState:
		switch {
		case said.Routine == "StartReplication":
			return CauseSlotLogical
		case !strings.HasPrefix(said.Routine, "ReplicationSlot"): // ReplicationSlotAcquire in slot.c
		case strings.Contains(said.Detail, SlotRemoved):
			return CauseSlotRemoved
		default:
			return CauseSlotInvalid
		}
	}
	return CauseOther
}
