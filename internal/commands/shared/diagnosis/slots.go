package diagnosis

import (
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/query"
	"pgsqlms/metadata"
)

var slotConditions = []Condition{
	{Code: "slots-refused", Check: "kept WAL", Level: LevelWarning, Shown: InStatus | InCheck,
		Meaning: "`slots=true` is set, but the agent makes no slots, because nothing limits the WAL that they would " +
			"keep",
		Remedy: "Set `max_slot_wal_keep_size`, which needs PostgreSQL 13 or newer",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			asked := d.ManagesSlots() && d.Resource.Params[metadata.Slots] != "" // the default yields to PostgreSQL
			if !asked || !v.hasAnswered() || query.SlotsBounded(v.report.SlotLimit) {
				return nil
			}
			const expected = "a limit: without one, a standby that stays away fills the disk"
			if v.report.SlotLimit == "" {
				return Report(
					"the parameter slots is true, and no replication slot is made: this version of PostgreSQL has no "+
						query.SlotLimitSetting, expected,
					DeleteParameter(d.Resource, metadata.Slots)+"; or upgrade to PostgreSQL 13 or newer")
			}
			return Report("the parameter slots is true, and no replication slot is made: "+query.SlotLimitSetting+"="+
				v.report.SlotLimit, expected,
				Psql(d.Resource, v.Name, "alter system set "+query.SlotLimitSetting+" = '10GB'")+"; then "+
					Psql(d.Resource, v.Name, "select pg_reload_conf()"))
		}},
	{Code: "slot-invalidated", Check: "kept WAL", Level: LevelError, Shown: InStatus,
		Meaning: "A replication slot of yours is lost, so its consumer cannot go on",
		Remedy:  "Drop the slot, and have its consumer start over",
		OfNode:  usersLostSlots},
}

// usersLostSlots reports the lost slots whose consumers cannot go on. The agent re-creates its own, and on a standby
// it or PostgreSQL re-creates the copies of the primary's.
func usersLostSlots(d *Diagnosis, v *Node) (found []Case) {
	if !v.hasAnswered() {
		return nil
	}
	for _, slot := range v.report.Slots {
		isCopy := v.report.InRecovery && (slot.Synced || d.IsPermanentSlot(slot.Name) || isLeftBehind(d, v, slot))
		if !slot.Lost() || d.IsManagedSlot(slot.Name) || isCopy {
			continue
		}
		toDo := "pgsqlms check, which says how to re-create it"
		if slot.Logical {
			toDo = DropSlot(d.Resource, v.Name, slot.Name) + "; then have its consumer start over"
		}
		found = append(found, Report("slot "+slot.Name+" is lost"+ReasonOfSlot(slot)+": its consumer cannot go on",
			"a slot that has the WAL which its consumer lacks", toDo)...)
	}
	return found
}

// ManagesSlots reports whether the agent creates and drops slots for the nodes.
func (d *Diagnosis) ManagesSlots() bool { return survey.Parameters(d.Resource).Slots }

// IsManagedSlot reports whether the agent manages the slot.
func (d *Diagnosis) IsManagedSlot(slot string) bool {
	return d.ManagesSlots() && query.IsMemberSlot(slot)
}

// ReasonOfSlot returns PostgreSQL's reason for invalidating a slot, in parentheses, or "" if it gives none.
func ReasonOfSlot(slot query.Slot) string {
	if slot.Reason == "" {
		return ""
	}
	return " (" + slot.Reason + ")"
}
