package switchover

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/maybe"
)

// Archivers, receivers and queries that would delay a switchover are named beforehand. An archiver that has hung for
// long refuses it.
func TestSwitchoverNamesWhoHoldsItUp(t *testing.T) {
	for name, c := range map[string]struct {
		waits   map[string]query.Waits
		backlog query.Backlog // of n1, the primary
		check   string        // empty for nothing to say
		refused bool
	}{
		"nothing":        {nil, query.Backlog{}, "", false},
		"just switched":  {nil, query.Backlog{Files: 1, Since: time.Second}, "", false},
		"archive hangs":  {nil, query.Backlog{Files: 3, Since: time.Minute}, "archiving", false},
		"archive fails":  {nil, query.Backlog{Files: 3, Since: time.Minute, Fails: true}, "archiving", false},
		"fails for long": {nil, query.Backlog{Files: 3, Since: time.Hour, Fails: true}, "archiving", false},
		"silent receiver": {map[string]query.Waits{"n1": {Silent: []query.WALSender{{PID: 7, Name: "pg_receivewal"}}}},
			query.Backlog{}, "receivers", false},
		"query": {map[string]query.Waits{"n2": {Queries: []query.Session{{PID: 7, Name: "report"}}}},
			query.Backlog{}, "queries", false},
		"query elsewhere": {map[string]query.Waits{"n3": {Queries: []query.Session{{PID: 7, Name: "report"}}}},
			query.Backlog{}, "", false},
	} {
		f := commandtest.Situation(t, "healthy")
		f.Waits = map[string]maybe.Result[query.Waits]{}
		for node, w := range c.waits {
			f.Waits[node] = maybe.Answered(w)
		}
		primary := f.Others["n1"]
		primary.Report.Backlog = maybe.Answered(c.backlog)
		f.Others["n1"] = primary
		p := NewPlan(f, "n2")
		require.Equal(t, c.refused, p.Refused, name)
		var found []string
		for _, one := range p.Checks {
			if one.Level != diagnosis.LevelOK &&
				(one.Check == "archiving" || one.Check == "receivers" || one.Check == "queries") {
				require.NotEmpty(t, one.ToDo, name)
				found = append(found, one.Check)
			}
		}
		if c.check == "" {
			require.Empty(t, found, name)
		} else {
			require.Equal(t, []string{c.check}, found, name)
		}
	}
}

// The old primary archives later what the target lacks. It cannot call an archive_library, though.
func TestSwitchoverLeavesNoGapInTheArchive(t *testing.T) {
	const oldest, end = "000000020000000000000017", 0x18000000
	command := query.Backlog{Files: 9, Since: time.Hour, Fails: true, Oldest: oldest, OldestEnd: end}
	library, keepsUp := command, query.Backlog{Files: 2, Since: time.Second, Oldest: oldest, Library: true}
	library.Library = true
	keeps, lacks := query.Slot{Restart: end - 1}, query.Slot{Restart: end}
	for name, c := range map[string]struct {
		backlog         query.Backlog
		target, other   query.Slot
		refused, atRisk bool
	}{
		"archive_command":            {command, lacks, lacks, false, true},
		"the target lacks it":        {library, lacks, keeps, true, false},
		"the target keeps it":        {library, keeps, lacks, false, false},
		"its slot is lost":           {library, query.Slot{Restart: end - 1, Status: query.SlotLost}, lacks, true, true},
		"its slot is past the limit": {library, query.Slot{Restart: end - 1, Status: "unreserved"}, lacks, true, true},
		"the archiver keeps up":      {keepsUp, lacks, lacks, false, false},
	} {
		f := commandtest.Situation(t, "healthy")
		primary, other := f.Others["n1"], f.Others["n3"]
		c.target.Name, c.other.Name = query.ArchiveSlot, query.ArchiveSlot
		primary.Report.Backlog = maybe.Answered(c.backlog)
		f.Local.Report.Slots, other.Report.Slots = []query.Slot{c.target}, []query.Slot{c.other}
		f.Others["n1"], f.Others["n3"] = primary, other
		p := NewPlan(f, "n2")
		require.Equal(t, c.refused, p.Refused, name)
		atRisk := false
		for _, one := range p.Checks {
			atRisk = atRisk || strings.Contains(one.Found, "no standby is known to keep it")
			if one.Level == diagnosis.LevelError {
				require.Contains(t, one.Found, oldest, name)
				require.Contains(t, one.ToDo, "to switch over anyway: crm_resource", name)
			}
		}
		require.Equal(t, c.atRisk, atRisk, name)
	}
}
