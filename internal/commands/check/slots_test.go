package check

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/pg/query"
)

// findingCodes returns the code and node of each finding of a check.
func findingCodes(f Facts) (found []string) {
	for _, one := range Diagnose(f).Select(func(one diagnosis.Case) bool { return one.Shown&diagnosis.InCheck != 0 }) {
		found = append(found, string(one.Code)+" "+one.Node)
	}
	return found
}

// Slots that the agent manages with slots=true are reported only when they come near the limit.
func TestCheckLeavesTheAgentsSlotsAlone(t *testing.T) {
	set := func(param string, retained uint64) Facts {
		f := wellSetUp(t)
		f.Resource.Params["slots"] = param
		f.Local.Report.SlotLimit = "1GB"
		for node, other := range f.Others {
			other.Report.SlotLimit = "1GB"
			f.Others[node] = other
		}
		f.Checkups["n3"].Settings["primary_slot_name"] = "pgsqlms_n3"
		withSlot(&f, "n1", query.Slot{Name: "pgsqlms_n3", Active: true})
		withSlot(&f, "n2", query.Slot{Name: "pgsqlms_n3", Retained: retained})
		return f
	}
	before := findingCodes(wellSetUp(t))
	assert.Equal(t, before, findingCodes(set("true", 16<<20)))
	assert.Subset(t, findingCodes(set("true", 600<<20)), []string{"slot-behind n2"})
	assert.Subset(t, findingCodes(set("false", 16<<20)), []string{"slot-unused n2"})

	f := set("true", 0)
	f.Local.Report.SlotLimit = "-1"
	assert.Subset(t, findingCodes(f), []string{"slots-refused n2"})
}

// PostgreSQL 16 and 17 let a standby stream by a slot that keeps nothing. That standby needs no rejoin.
func TestCheckOfALostSlotInUse(t *testing.T) {
	for name, todo := range map[string]string{
		"pgsqlms_n3": "the agent re-creates it", "by_hand": "pg_drop_replication_slot('by_hand')",
	} {
		f := wellSetUp(t)
		f.Resource.Params["slots"] = "true"
		withSlot(&f, "n1", query.Slot{Name: name, Active: true, Status: query.SlotLost, Reason: query.SlotRemoved})
		found := Diagnose(f).Select(func(one diagnosis.Case) bool { return one.Code == "slot-lost-in-use" })
		require.Len(t, found, 1, name)
		assert.Contains(t, found[0].ToDo, todo)
		assert.NotContains(t, findingCodes(f), "slot-lost n1")
	}
}

// PostgreSQL 17 copies a logical slot to a standby that has all it needs for that.
func TestCheckOfFailoverSlots(t *testing.T) {
	set := func(change func(*Facts)) []string {
		f := wellSetUp(t)
		f.Database = "postgres"
		slots := map[string]string{"n1": "n2, n3", "n2": "n1, n3", "n3": `n1,"n2"`}
		for node, c := range f.Checkups {
			c.Settings["server_version"], c.Settings["primary_slot_name"] = "17.2 (Debian)", node
			c.Settings["sync_replication_slots"], c.Settings["hot_standby_feedback"] = "on", "on"
			c.Settings["synchronized_standby_slots"] = slots[node]
			for _, other := range []string{"n1", "n2", "n3"} {
				if other != node {
					withSlot(&f, node, query.Slot{Name: other, Active: true})
				}
			}
		}
		withSlot(&f, "n1", query.Slot{Name: "cdc", Logical: true, Failover: true, Active: true})
		before := findingCodes(f)
		change(&f)
		return slices.DeleteFunc(findingCodes(f), func(one string) bool { return slices.Contains(before, one) })
	}
	assert.Empty(t, set(func(*Facts) {}))
	for code, change := range map[string]func(*Facts){
		"logical-slot-not-copied n1": func(f *Facts) {
			withSlot(f, "n1", query.Slot{Name: "other", Logical: true, Active: true})
		},
		"logical-slots-without-sync_replication_slots n2": func(f *Facts) {
			f.Checkups["n2"].Settings["sync_replication_slots"] = "off"
		},
		"logical-slots-without-hot_standby_feedback n3": func(f *Facts) {
			f.Checkups["n3"].Settings["hot_standby_feedback"] = "off"
		},
		"logical-slots-without-dbname n2": func(f *Facts) { f.Database = "" },
		"logical-slots-ahead n1": func(f *Facts) {
			f.Checkups["n1"].Settings["synchronized_standby_slots"] = "n2"
		},
		"logical-slots-held-up n1": func(f *Facts) {
			f.Checkups["n1"].Settings["synchronized_standby_slots"] = "n2, N3, gone"
		},
		"logical-slots-wait-for-own n2": func(f *Facts) {
			f.Checkups["n2"].Settings["synchronized_standby_slots"] = "n1, n2, n3"
		},
		"logical-slot-in-the-way n3": func(f *Facts) {
			withSlot(f, "n3", query.Slot{Name: "cdc", Logical: true})
		},
	} {
		assert.Equal(t, []string{code}, set(change))
	}
	away := func(named string) func(*Facts) {
		return func(f *Facts) {
			c := f.Checkups["n1"]
			c.Slots[slices.IndexFunc(c.Slots, func(s query.Slot) bool { return s.Name == "n3" })].Active = false
			c.Settings["synchronized_standby_slots"] = named
		}
	}
	assert.Equal(t, []string{"logical-slots-held-up n1"}, set(away("n2, n3")))
	assert.Empty(t, set(away("n2")), "a slot that would hold the consumers up is not asked for")
	assert.Contains(t, set(func(f *Facts) {
		f.Checkups["n3"].Settings["primary_slot_name"] = ""
	}), "logical-slots-without-physical n3")
}
