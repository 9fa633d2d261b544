package pg

import (
	"errors"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// Cause is why a server does not send its WAL to a standby, as far as something follows from it. What the server says is in the
// language of its lc_messages; this is not.
type Cause string

// The causes that are told apart.
const (
	CauseOther       Cause = ""
	CauseRemoved     Cause = "removed"      // the WAL that is asked for is not kept any more
	CauseSlotMissing Cause = "slot missing" // there is no slot of that name
	CauseSlotInUse   Cause = "slot in use"
	CauseSlotDenied  Cause = "slot denied"  // the role may use none
	CauseSlotLogical Cause = "slot logical" // no standby can stream by it
	CauseSlotInvalid Cause = "slot invalid" // as one that was idle for too long (18)
	CauseSlotRemoved Cause = "slot removed" // invalid, since the WAL that it kept is gone
)

// Removed reports whether the WAL is gone which the standby needs.
func (c Cause) Removed() bool { return c == CauseRemoved || c == CauseSlotRemoved }

// OfSlot reports whether the WAL might be sent without the slot.
func (c Cause) OfSlot() bool { return strings.HasPrefix(string(c), "slot ") }

// replicationError is what a server answers to START_REPLICATION. The codes have a meaning of their own there.
type replicationError struct{ said *pgconn.PgError }

func (e replicationError) Error() string { return e.said.Error() }
func (e replicationError) Unwrap() error { return e.said }

// causeOf goes by the code. Two that share one are told apart by the function of PostgreSQL's
// that speaks, and the reason of an invalidation by its name in pg_replication_slots, which is
// never translated.
func causeOf(err error) Cause {
	var refused replicationError
	if !errors.As(err, &refused) {
		return CauseOther
	}
	switch said := refused.said; said.Code {
	case codeUndefinedFile: // WalSndSegmentOpen in walsender.c
		return CauseRemoved
	case codeUndefinedObject:
		return CauseSlotMissing
	case codeNoPrivilege: // CheckSlotPermissions in slot.c
		return CauseSlotDenied
	case codeObjectInUse:
		return CauseSlotInUse
	case codeNotInState:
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
