package switchover

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/operator/operatortest"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/probe"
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
		"archive hangs":  {nil, query.Backlog{Files: 3, Since: time.Minute}, "archiving", true},
		"archive fails":  {nil, query.Backlog{Files: 3, Since: time.Minute, Fails: true}, "archiving", false},
		"fails for long": {nil, query.Backlog{Files: 3, Since: time.Hour, Fails: true}, "archiving", false},
		"silent receiver": {map[string]query.Waits{"n1": {Silent: []query.WALSender{{PID: 7, Name: "pg_receivewal"}}}},
			query.Backlog{}, "receivers", false},
		"query": {map[string]query.Waits{"n2": {Queries: []query.Session{{PID: 7, Name: "report"}}}},
			query.Backlog{}, "queries", false},
		"query elsewhere": {map[string]query.Waits{"n3": {Queries: []query.Session{{PID: 7, Name: "report"}}}},
			query.Backlog{}, "", false},
	} {
		f := operatortest.Situation(t, "healthy")
		f.Waits = map[string]probe.Result[query.Waits]{}
		for node, w := range c.waits {
			f.Waits[node] = probe.Answered(w)
		}
		primary := f.Others["n1"]
		primary.Report.Backlog = probe.Answered(c.backlog)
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

// As a standby the old primary removes the WAL that it has not archived, so the target must have all of it.
func TestSwitchoverLeavesNoGapInTheArchive(t *testing.T) {
	const older, oldest, later = "000000020000000000000016", "000000020000000000000017", "000000020000000000000018"
	fails := query.Backlog{Files: 9, Since: time.Hour, Fails: true, Oldest: oldest}
	for name, c := range map[string]struct {
		backlog       query.Backlog
		target, other string // their oldest segments
		refused       bool
	}{
		"the target has removed it":       {fails, later, older, true},
		"its timeline does not count":     {fails, "000000010000000000000018", older, true},
		"the target has it":               {fails, oldest, older, false},
		"only another one has removed it": {fails, older, later, false},
		"the target archives by itself":   {fails, "", later, false},
		"no segment waits": {query.Backlog{Files: 1, Since: time.Hour, Fails: true}, later,
			later, false},
		"the shutdown gets it all archived": {query.Backlog{Files: 2, Since: time.Second, Oldest: oldest}, later,
			later, false},
	} {
		f := operatortest.Situation(t, "healthy")
		f.Waits = map[string]probe.Result[query.Waits]{
			"n2": probe.Answered(query.Waits{KeepsFrom: probe.Answered(c.target)}),
			"n3": probe.Answered(query.Waits{KeepsFrom: probe.Answered(c.other)}),
		}
		primary := f.Others["n1"]
		primary.Report.Backlog = probe.Answered(c.backlog)
		f.Others["n1"] = primary
		p := NewPlan(f, "n2")
		require.Equal(t, c.refused, p.Refused, name)
		for _, one := range p.Checks {
			if one.Level == diagnosis.LevelError {
				require.Contains(t, one.Found, oldest, name)
				require.Contains(t, one.ToDo, "to switch over anyway: crm_resource", name)
			}
		}
	}
}
