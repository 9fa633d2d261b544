package journal

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/wal"
)

func repairOf(node string, hour int) Entry {
	return Entry{
		Time: time.Date(2026, 11, 21, hour, 0, 0, 123456789, time.UTC), Node: node, Action: RepairAction,
		Repair: &Repair{Way: "rewind", Ended: true, Streams: true},
	}
}

func withNotes(resource string, repairs ...Entry) crm.CIB {
	cib := crm.CIB{Properties: map[string]string{}}
	for _, e := range repairs {
		cib.Properties[crm.RepairsProperty(resource, e.Node)] = RepairNotes(repairs, e.Node)
	}
	return cib
}

func TestRepairNotesAreReadAsWritten(t *testing.T) {
	done, failed := repairOf("n1", 1), repairOf("n1", 2)
	done.Diverged, done.Repair.Kept = &Divergence{Left: wal.Position{Timeline: 2, LSN: 0x1742228}, Bytes: 162472},
		"/my data;%2F+/ä"
	failed.Repair.Streams, failed.Text = false, `found "a=b" & 'c'; <no>`+"\n"
	require.Equal(t, []Entry{done, failed}, KnownRepairs(withNotes("db", done, failed), "db", nil))
	require.Regexp(t, `^[\w ./:#%+=;-]+$`, RepairNotes([]Entry{done, failed}, "n1"))
}

func TestRepairsAreKnownOnce(t *testing.T) {
	mine, other, unnoted := repairOf("n1", 1), repairOf("n2", 1), repairOf("n1", 2)
	mine.Text = strings.Repeat("x", 5*notedReason)
	cib := withNotes("db", mine, other)
	require.Less(t, len(cib.Properties[crm.RepairsProperty("db", "n1")]), 2*notedReason)
	require.Equal(t, []Entry{mine, other, unnoted}, KnownRepairs(cib, "db", []Entry{mine, unnoted}))
}

func TestOnlyTheLastRepairsAreNoted(t *testing.T) {
	var all []Entry
	for hour := range notedRepairs + 2 {
		all = append(all, repairOf("n1", hour))
	}
	require.Equal(t, all[2:], KnownRepairs(withNotes("db", all...), "db", nil))
}

func TestOtherNotesArePassedOver(t *testing.T) {
	e := repairOf("n1", 1)
	require.Empty(t, KnownRepairs(withNotes("db-on-ssd", e), "db", nil))
	cib := withNotes("db", e)
	cib.Properties[crm.RepairsProperty("db", "n1")] += " later=field; node=n1 time=never; %zz;"
	require.Equal(t, []Entry{e}, KnownRepairs(cib, "db", nil))
}

func TestRepairNotesAreNoRecord(t *testing.T) {
	require.False(t, strings.HasPrefix(crm.RepairsProperty("db", "n1"), crm.PropertyName("")),
		"a resource could have the rest as its name")
}
