package query

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/text/pattern"
)

// maxSlotName is the longest name that PostgreSQL takes (NAMEDATALEN).
const maxSlotName = 63

// MemberSlot returns the name of the slot that keeps WAL for a node. If the node's name has characters that a slot's
// cannot, part of its hash is appended to distinguish pg-1 from pg_1.
func MemberSlot(node string) string {
	name := wal.AgentSlotPrefix + node
	if IsSlotName(name) {
		return name
	}
	plain := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' {
			return r
		}
		return '_'
	}, strings.ToLower(name))
	sum := sha256.Sum256([]byte(node))
	mark := "_" + hex.EncodeToString(sum[:4])
	return plain[:min(len(plain), maxSlotName-len(mark))] + mark
}

// IsMemberSlot reports whether name has the form of the agent's slot names.
func IsMemberSlot(name string) bool {
	return strings.HasPrefix(name, wal.AgentSlotPrefix) && IsSlotName(name)
}

// MemberSlots holds the slots that the agent has created on an instance, and the settings needed to manage them.
type MemberSlots struct {
	Limit  string  // max_slot_wal_keep_size, as in 10GB; -1 for none, empty before PostgreSQL 13
	Redo   wal.LSN // from where the instance would replay after a crash: a new slot keeps WAL from there
	Used   string  // primary_slot_name
	ByName map[string]MemberSlotState
	Others map[string]MemberSlotState // the physical slots that are not those of members
}

// MemberSlotState is the state of one of the agent's slots.
type MemberSlotState struct {
	Active  bool
	Lost    bool    // it is invalidated and retains nothing
	Restart wal.LSN // restart_lsn
	Rows    bool    // it has an xmin from hot_standby_feedback, so it also retains dead rows

	// CatalogXmin is catalog_xmin with its epoch: the slot retains dead catalog rows from there on for logical slots on
	// its standby. 0 is none.
	CatalogXmin uint64
}

// Bounded reports whether max_slot_wal_keep_size sets a limit other than zero.
func (m MemberSlots) Bounded() bool { return SlotsBounded(m.Limit) }

// SlotsBounded reports whether a value of max_slot_wal_keep_size is a limit other than zero. The value is empty if the
// setting does not exist.
func SlotsBounded(limit string) bool { return limit != "" && limit != "-1" && limit != "0" }

// SlotStatusSQL selects the wal_status of slot s, or SlotLost if it is invalidated. PostgreSQL 16 and 17 let a standby
// stream by such a slot, which keeps nothing, and show it as unreserved in the meantime (pg_get_replication_slots in
// slotfuncs.c). If there is no invalidation_reason, safe_wal_size decides: a valid slot is unreserved only past the
// limit.
const SlotStatusSQL = `(SELECT CASE
    WHEN j ->> 'invalidation_reason' IS NOT NULL THEN '` + SlotLost + `'
    WHEN j -> 'invalidation_reason' IS NULL AND j ->> 'wal_status' = 'unreserved'
         AND COALESCE((j ->> 'safe_wal_size')::pg_catalog.int8, 1) > 0 THEN '` + SlotLost + `'
    ELSE j ->> 'wal_status' END FROM pg_catalog.to_jsonb(s) AS j)`

const memberSlotsSQL = `
SELECT pg_catalog.current_setting('max_slot_wal_keep_size', true), (pg_catalog.pg_control_checkpoint()).redo_lsn,
       pg_catalog.current_setting('primary_slot_name'),
         pg_catalog.txid_snapshot_xmax(pg_catalog.txid_current_snapshot());
SELECT slot_name, active, ` + SlotStatusSQL + ` = '` + SlotLost + `', restart_lsn, xmin IS NOT NULL,
    COALESCE(catalog_xmin, '0')
FROM pg_catalog.pg_replication_slots s WHERE slot_type = 'physical' AND NOT temporary`

// MemberSlots queries the agent's slots in one round trip.
func (c *Conn) MemberSlots(ctx context.Context) (m MemberSlots, err error) {
	tables, err := c.Query(ctx, memberSlotsSQL)
	if err != nil {
		return m, err
	}
	r, err := only(tables[0], 4)
	if err != nil {
		return m, err
	}
	redo, err := r.LSN(1)
	if err != nil {
		return m, err
	}
	next, err := strconv.ParseUint(r.Text(3), 10, 64)
	if err != nil {
		return m, fmt.Errorf("the next transaction ID: %w", err)
	}
	m = MemberSlots{Limit: r.Text(0), Redo: orZero(redo), Used: r.Text(2), ByName: map[string]MemberSlotState{}}
	m.Others = map[string]MemberSlotState{}
	for _, r := range tables[1] {
		into := m.Others
		if IsMemberSlot(r.Text(0)) && r.Text(0) != ArchiveSlot {
			into = m.ByName
		}
		restart, err := r.LSN(3)
		if err != nil {
			return m, err
		}
		catalog, err := strconv.ParseUint(r.Text(5), 10, 32)
		if err != nil {
			return m, fmt.Errorf("catalog_xmin: %w", err)
		}
		into[r.Text(0)] = MemberSlotState{
			Active: r.Bool(1), Lost: r.Bool(2), Restart: orZero(restart), Rows: r.Bool(4),
			CatalogXmin: WithEpoch(catalog, next),
		}
	}
	return m, nil
}

// WithEpoch adds to a 32-bit transaction ID the epoch that puts it nearest to near, which includes its epoch. 0 stays
// 0.
func WithEpoch(xid, near uint64) uint64 {
	const epoch = 1 << 32
	if xid == 0 {
		return 0
	}
	return near + (xid-near+epoch/2)%epoch - epoch/2
}

// MakeSlot creates a physical slot that retains WAL from the instance's last checkpoint on.
func (c *Conn) MakeSlot(ctx context.Context, name string) error {
	_, err := c.Query(ctx, "SELECT pg_catalog.pg_create_physical_replication_slot("+Literal(name)+", true)")
	return err
}

// MakeSlotUpTo is MakeSlot, but creates nothing if the slot would begin past limit. A checkpoint can move that
// beginning at any moment, so a temporary slot is created first, and then copied. That needs two free slots.
func (c *Conn) MakeSlotUpTo(ctx context.Context, name string, limit wal.LSN) (made bool, err error) {
	const trial = "'new_" + wal.AgentSlotPrefix + "' || pg_catalog.pg_backend_pid()"
	tables, err := c.Query(ctx, "SELECT pg_catalog.pg_copy_physical_replication_slot(slot_name, "+
		Literal(name)+", false)"+
		" FROM pg_catalog.pg_create_physical_replication_slot("+trial+", true, true) WHERE lsn <= "+
		Literal(limit.String())+
		"; SELECT pg_catalog.pg_drop_replication_slot("+trial+")")
	return err == nil && len(tables[0]) > 0, err
}

// DropSlot drops a slot that nobody uses.
func (c *Conn) DropSlot(ctx context.Context, name string) error {
	_, err := c.Query(ctx, "SELECT pg_catalog.pg_drop_replication_slot("+Literal(name)+")")
	return err
}

// AdvanceSlot advances a slot, releasing the WAL before to. PostgreSQL does not advance it beyond what the instance has
// replayed.
func (c *Conn) AdvanceSlot(ctx context.Context, name string, to wal.LSN) error {
	_, err := c.Query(ctx, "SELECT pg_catalog.pg_replication_slot_advance("+Literal(name)+", "+Literal(to.String())+")")
	return err
}

// slotName matches valid names of slots and their directories (ReplicationSlotValidateName in slot.c). A slot being
// created has a temporary name that does not match.
var slotName = pattern.New(`^[a-z0-9_]{1,63}$`)

// IsSlotName reports whether name is a valid slot name.
func IsSlotName(name string) bool { return slotName.MatchString(name) }
