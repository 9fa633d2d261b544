package diagnosis_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// hasSlots gives the instance of n1 or n3 these slots.
func (f *cluster) hasSlots(node string, slots ...query.Slot) {
	answer := f.Others[node]
	answer.Report.Slots = slots
	f.Others[node] = answer
}

// runs gives the instances of n1 and n3 a version.
func (f *cluster) runs(version string) {
	for node, answer := range f.Others {
		answer.Report.Version = version
		f.Others[node] = answer
	}
}

func TestSlotsLostByASwitchover(t *testing.T) {
	slot := query.Slot{Name: "cdc", Logical: true, Failover: true}
	for name, c := range map[string]struct {
		version          string
		primary, standby query.Slot
		want             diagnosis.SlotLoss
	}{
		"before 17":           {"16.4", query.Slot{Name: "cdc", Logical: true}, query.Slot{}, diagnosis.LossVersion},
		"without failover":    {"17.2", query.Slot{Name: "cdc", Logical: true}, query.Slot{}, diagnosis.LossNoFailover},
		"another slot's copy": {"17.2", slot, query.Slot{Name: "other", Synced: true}, diagnosis.LossNoCopy},
		"a slot in the way":   {"17.2", slot, slot, diagnosis.LossNoCopy},
		"an invalid copy": {"17.2", slot, query.Slot{Name: "cdc", Synced: true, Status: query.SlotLost},
			diagnosis.LossNoCopy},
		"a temporary copy": {"17.2", slot, query.Slot{Name: "cdc", Synced: true, Temporary: true},
			diagnosis.LossNotReady},
		"a copy":           {"17.2", slot, query.Slot{Name: "cdc", Synced: true}, ""},
		"a physical slot":  {"15.6", query.Slot{Name: "cdc"}, query.Slot{}, ""},
		"a temporary slot": {"15.6", query.Slot{Name: "cdc", Logical: true, Temporary: true}, query.Slot{}, ""},
		"an invalid slot": {"15.6", query.Slot{Name: "cdc", Logical: true, Status: query.SlotLost},
			query.Slot{}, ""},
	} {
		f := healthy(t)
		f.runs(c.version)
		f.hasSlots("n1", c.primary)
		f.hasSlots("n3", c.standby)
		var want diagnosis.LostSlots
		if c.want != "" {
			want = diagnosis.LostSlots{{"cdc", "n3", c.want}}
		}
		assert.Equal(t, want, diagnosis.Of(f.Survey).SlotsLostBy("n1", "n3"), name)
	}

	f := healthy(t)
	f.runs("17.2")
	f.hasSlots("n1", slot)
	f.Others["n3"] = survey.Answer{Err: survey.ErrNotAsked}
	assert.Equal(t, diagnosis.LostSlots{{"cdc", "n3", diagnosis.LossUnknown}},
		diagnosis.Of(f.Survey).SlotsLostBy("n1", "n3"))
}

func TestSlotLeftBehind(t *testing.T) {
	const fork = 0x1000000
	for name, c := range map[string]struct {
		version, former string
		slot            query.Slot
		want            bool
	}{
		"before 16":                 {"15.6", "n2", query.Slot{Logical: true, Confirmed: fork}, true},
		"a physical slot":           {"15.6", "n3", query.Slot{}, false},
		"on the former primary":     {"16.4", "n3", query.Slot{Logical: true, Confirmed: fork}, true},
		"made or read there since":  {"16.4", "n3", query.Slot{Logical: true, Confirmed: fork + 1}, false},
		"in use":                    {"16.4", "n3", query.Slot{Logical: true, Confirmed: fork, Active: true}, false},
		"on another standby":        {"16.4", "n2", query.Slot{Logical: true, Confirmed: fork}, false},
		"only a primary makes such": {"17.2", "n2", query.Slot{Logical: true, Failover: true}, true},
		"a copy":                    {"17.2", "n3", query.Slot{Logical: true, Failover: true, Synced: true}, false},
	} {
		f := healthy(t)
		record := election.Record{
			Serial: 2, Node: "n1", History: wal.History{
				Timeline: 2, Ancestors: []wal.Ancestor{{Timeline: 1, End: fork}},
			},
			Past: []election.Promotion{{Timeline: 2, From: c.former, To: "n1"}},
		}
		f.CIB.Properties[crm.PropertyName(f.Resource.Name)] = record.String()
		f.runs(c.version)
		f.hasSlots("n3", c.slot)
		assert.Equal(t, c.want, diagnosis.Of(f.Survey).Has(diagnosis.SlotLeftBehind), name)
	}
}

func TestStatusNamesTheSlotsThatAFailoverLoses(t *testing.T) {
	plain := query.Slot{Name: "cdc", Logical: true}
	copied := query.Slot{Name: "cdc", Logical: true, Failover: true, Synced: true}
	for name, c := range map[string]struct {
		version          string
		primary, standby query.Slot
		want             []diagnosis.Code
	}{
		"before 17":        {"16.4", plain, query.Slot{}, []diagnosis.Code{"logical-slot-unprotected"}},
		"without failover": {"17.2", plain, query.Slot{}, []diagnosis.Code{"logical-slot-at-risk"}},
		"a table's copy":   {"17.2", query.Slot{Name: "pg_1_sync_2_3", Logical: true}, query.Slot{}, nil},
		"one copy":         {"17.2", copied, query.Slot{}, []diagnosis.Code{"logical-slot-at-risk"}},
		"two copies":       {"17.2", copied, copied, nil},
	} {
		f := healthy(t)
		f.runs(c.version)
		f.hasSlots("n1", c.primary)
		f.hasSlots("n3", c.standby)
		f.Local.Report.Slots = []query.Slot{copied}
		var codes []diagnosis.Code
		for _, one := range diagnosis.Of(f.Survey).Causes() {
			codes = append(codes, one.Code)
			assert.Equal(t, diagnosis.LevelWarning, one.Level, name)
			assert.Contains(t, one.Found, "logical slot cdc", name)
		}
		assert.Equal(t, c.want, codes, name)
	}
}
