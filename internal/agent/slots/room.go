package slots

import (
	"slices"

	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/volumes"
)

const (
	megabyte = 1 << 20

	// mostShare bounds the share on a large disk. The slot of an absent standby may keep dead catalog rows, too.
	mostShare = 64 << 30

	// leastReserve is in segments. A start and a promotion write a few, and so do the clients until a checkpoint has
	// removed the WAL of a slot that was given up.
	leastReserve = 8

	// mostReserve is in bytes. With more free space than that, no slot of the user's is ended.
	mostReserve = 1 << 30
)

// room decides how much WAL the slots of a node may keep. It does no I/O.
type room struct {
	query.WALUse
	disk volumes.Space
}

// reserve is the space that no slot may use. PostgreSQL enforces a limit only at checkpoints, between which it writes
// up to max_wal_size. If that is much, a monitor's checkpoint has to do.
func (r room) reserve() uint64 {
	return max(leastReserve*r.Segment, min(r.MaxSize, r.disk.Size/20, mostReserve))
}

// whole is the size up to which pg_wal can grow. It stays the same while only the WAL grows. Even on a full disk, a
// slot may keep the little WAL that a consumer which is not behind still needs.
func (r room) whole() uint64 {
	return max(r.Files+r.disk.Free, 2*r.reserve()) - r.reserve()
}

// share is how much WAL the agent keeps for an absent standby, or for the archive. The other half is for the tables,
// which grow with the WAL, also while no monitor runs.
func (r room) share() uint64 {
	return min(max(r.whole()/2, r.reserve()), mostShare)
}

// limit returns the value for max_slot_wal_keep_size, which holds for all slots. A slot of the user's may use the whole
// room, as on a single server. A connected standby that lags does not lose its slot either: commits may wait for it.
func (r room) limit() uint64 {
	var lag uint64
	for _, slot := range r.Slots {
		isUsers := !query.IsMemberSlot(slot.Name) && !slot.Temporary
		switch {
		case slot.Lost():
		case isUsers:
			return r.whole()
		case slot.Active:
			lag = max(lag, slot.Retained)
		}
	}
	return min(r.share()+lag, r.whole())
}

// kept returns the most WAL that a slot keeps.
func (r room) kept() (most uint64) {
	for _, slot := range r.Slots {
		most = max(most, slot.Retained)
	}
	return most
}

// isLimitOutdated reports whether the limit in force is too far from limit. Each change costs a reload, so the
// tolerance is a quarter of what the slots may still keep.
func (r room) isLimitOutdated() bool {
	want := r.limit()
	tolerance := max((want-min(want, r.kept()))/4, 2*r.Segment)
	return r.Limit == 0 || isFar(r.Limit, want, tolerance)
}

func isFar(a, b, tolerance uint64) bool { return max(a, b)-min(a, b) > tolerance }

// keptBy returns the WAL that one slot keeps.
func (r room) keptBy(name string) uint64 {
	if n := slices.IndexFunc(r.Slots, func(slot query.Slot) bool { return slot.Name == name }); n >= 0 {
		return r.Slots[n].Retained
	}
	return 0
}

// idleSlots returns the agent's valid slots that nobody streams by.
func (r room) idleSlots() (idle []query.Slot) {
	for _, slot := range r.Slots {
		isValid := !slot.Lost() && slot.Restart != 0
		if query.IsMemberSlot(slot.Name) && !slot.Logical && !slot.Active && isValid {
			idle = append(idle, slot)
		}
	}
	return idle
}
