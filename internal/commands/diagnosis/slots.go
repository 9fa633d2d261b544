package diagnosis

import (
	"pgsqlms/internal/commands/survey"
	"pgsqlms/internal/pg/query"
	"pgsqlms/metadata"
)

var slotConditions = []Condition{
	{Code: "slots-refused", Check: "kept WAL", Level: LevelWarning, Shown: InStatus | InCheck,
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
