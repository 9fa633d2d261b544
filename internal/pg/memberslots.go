package pg

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/bits"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"

	"pgsqlms/internal/pattern"
	"pgsqlms/internal/wal"
)

// memberSlotPrefix begins the names of the slots that the agent makes for the cluster's nodes, and tells them from all others.
const memberSlotPrefix = "pgsqlms_"

// maxSlotName is the longest name that PostgreSQL takes (NAMEDATALEN).
const maxSlotName = 63

// MemberSlot returns the name of the slot that keeps WAL for a node. A node's name may have letters that a slot's may not: then
// a part of its hash tells pg-1 from pg_1.
func MemberSlot(node string) string {
	name := memberSlotPrefix + node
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

// IsMemberSlot reports whether the agent gives such names.
func IsMemberSlot(name string) bool {
	return strings.HasPrefix(name, memberSlotPrefix) && IsSlotName(name)
}

// MemberSlots are the slots that the agent has made on an instance, and what it needs to know to look after them.
type MemberSlots struct {
	Limit  string  // max_slot_wal_keep_size, as in 10GB; -1 for none, empty before PostgreSQL 13
	Redo   wal.LSN // from where the instance would replay after a crash: a new slot keeps WAL from there
	Used   string  // primary_slot_name
	ByName map[string]MemberSlotState
}

// MemberSlotState is one of them.
type MemberSlotState struct {
	Active  bool
	Lost    bool    // it keeps nothing any more
	Restart wal.LSN // from where it keeps WAL
	Rows    bool    // it keeps dead rows for queries on its standby, too, as hot_standby_feedback asks

	// CatalogXmin is the transaction, with its epoch, from which it keeps dead rows of the catalogs for logical slots on its
	// standby; 0 for none.
	CatalogXmin uint64
}

// Bounded reports whether there is a limit to what slots keep, and they keep anything.
func (m MemberSlots) Bounded() bool { return SlotsBounded(m.Limit) }

// SlotsBounded judges a value of max_slot_wal_keep_size, empty if there is no such setting.
func SlotsBounded(limit string) bool { return limit != "" && limit != "-1" && limit != "0" }

// slotStatusSQL is the wal_status of the slot s, and SlotLost for each one that has been invalidated. PostgreSQL 16 and 17 let
// a standby stream by such a slot, which keeps nothing, and show it as unreserved in the meantime (pg_get_replication_slots in
// slotfuncs.c). If there is no invalidation_reason, safe_wal_size tells: a valid slot is unreserved only past the limit.
const slotStatusSQL = `(SELECT CASE
    WHEN j ->> 'invalidation_reason' IS NOT NULL THEN '` + SlotLost + `'
    WHEN j -> 'invalidation_reason' IS NULL AND j ->> 'wal_status' = 'unreserved'
         AND COALESCE((j ->> 'safe_wal_size')::pg_catalog.int8, 1) > 0 THEN '` + SlotLost + `'
    ELSE j ->> 'wal_status' END FROM pg_catalog.to_jsonb(s) AS j)`

const memberSlotsSQL = `
SELECT pg_catalog.current_setting('max_slot_wal_keep_size', true), (pg_catalog.pg_control_checkpoint()).redo_lsn,
       pg_catalog.current_setting('primary_slot_name'), pg_catalog.txid_snapshot_xmax(pg_catalog.txid_current_snapshot());
SELECT slot_name, active, ` + slotStatusSQL + ` = '` + SlotLost + `', restart_lsn, xmin IS NOT NULL, COALESCE(catalog_xmin, '0')
FROM pg_catalog.pg_replication_slots s WHERE slot_type = 'physical' AND NOT temporary`

// MemberSlots asks for them in one round trip.
func (c *Conn) MemberSlots(ctx context.Context) (m MemberSlots, err error) {
	tables, err := c.query(ctx, memberSlotsSQL)
	if err != nil {
		return m, err
	}
	r, err := only(tables[0], 4)
	if err != nil {
		return m, err
	}
	redo, err := r.lsn(1)
	if err != nil {
		return m, err
	}
	next, err := strconv.ParseUint(r.text(3), 10, 64)
	if err != nil {
		return m, fmt.Errorf("the next transaction ID: %w", err)
	}
	m = MemberSlots{Limit: r.text(0), Redo: orZero(redo), Used: r.text(2), ByName: map[string]MemberSlotState{}}
	for _, r := range tables[1] {
		if !IsMemberSlot(r.text(0)) {
			continue
		}
		restart, err := r.lsn(3)
		if err != nil {
			return m, err
		}
		catalog, err := strconv.ParseUint(r.text(5), 10, 32)
		if err != nil {
			return m, fmt.Errorf("catalog_xmin: %w", err)
		}
		m.ByName[r.text(0)] = MemberSlotState{
			Active: r.bool(1), Lost: r.bool(2), Restart: orZero(restart), Rows: r.bool(4), CatalogXmin: withEpoch(catalog, next),
		}
	}
	return m, nil
}

// withEpoch gives a transaction ID of 32 bits the epoch in which it is nearest to another one, which has its epoch. 0 is none.
func withEpoch(xid, near uint64) uint64 {
	const epoch = 1 << 32
	if xid == 0 {
		return 0
	}
	return near + (xid-near+epoch/2)%epoch - epoch/2
}

// MakeSlot makes a physical slot that keeps WAL from the instance's last checkpoint on.
func (c *Conn) MakeSlot(ctx context.Context, name string) error {
	_, err := c.query(ctx, "SELECT pg_catalog.pg_create_physical_replication_slot("+literal(name)+", true)")
	return err
}

// DropSlot drops a slot that nobody uses.
func (c *Conn) DropSlot(ctx context.Context, name string) error {
	_, err := c.query(ctx, "SELECT pg_catalog.pg_drop_replication_slot("+literal(name)+")")
	return err
}

// AdvanceSlot lets go of the WAL before a place. PostgreSQL takes no place beyond what the instance itself has replayed.
func (c *Conn) AdvanceSlot(ctx context.Context, name string, to wal.LSN) error {
	_, err := c.query(ctx, "SELECT pg_catalog.pg_replication_slot_advance("+literal(name)+", "+literal(to.String())+")")
	return err
}

// idleFeedback returns what a standby without a query says: no time, no xmin, then catalog_xmin and its epoch (PostgreSQL,
// "Streaming Replication Protocol", Hot standby feedback message).
func idleFeedback(catalogXmin uint64) []byte {
	message := append([]byte{'h'}, make([]byte, 8+4+4)...)
	return binary.BigEndian.AppendUint64(message, bits.RotateLeft64(catalogXmin, 32))
}

// ReleaseRows has a slot that nobody uses keep no dead rows but those of the catalogs from a transaction on; with 0 none.
// PostgreSQL has no function for that, and takes a standby's word.
func (i *Instance) ReleaseRows(ctx context.Context, slot string, catalogXmin uint64) error {
	c, err := i.connect(ctx, map[string]string{"replication": "database"})
	if err != nil {
		return err
	}
	defer c.Close()
	at, err := c.identify(ctx)
	if err != nil {
		return err
	}
	if err := c.startReplication(ctx, slot, at, at); err != nil {
		return err
	}
	c.conn.Frontend().Send(&pgproto3.CopyData{Data: idleFeedback(catalogXmin)})
	return c.terminate(ctx)
}

// literal returns a text in SQL, for a session with standard_conforming_strings.
func literal(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// slotName is what PostgreSQL takes for the name of a slot, and of its directory
// (ReplicationSlotValidateName in slot.c). While it makes one it has another name for it.
var slotName = pattern.New(`^[a-z0-9_]{1,63}$`)

// IsSlotName reports whether a slot can have the name.
func IsSlotName(name string) bool { return slotName.MatchString(name) }
