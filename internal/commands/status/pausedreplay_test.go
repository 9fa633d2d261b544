package status

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/commandtest"
)

// Resuming a replay that PostgreSQL paused for a setting shuts the standby down, so that is not advised.
func TestPausedReplay(t *testing.T) {
	const resume = "pg_wal_replay_resume()\""
	for name, c := range map[string]struct {
		version     string
		there, here int
		silent      bool
		found, todo string
	}{
		"by a person": {"15.6", 100, 100, false, "replay is paused", resume},
		"by a setting": {"15.6", 200, 100, false,
			"replay is paused by PostgreSQL: max_connections=100 is lower than the primary's 200",
			"set max_connections = 200 or more, on n2; then pgsqlms restart n2"},
		"nobody knows": {"15.6", 0, 100, true, "replay is paused", "at least the primary's"},
		"before 14":    {"13.2", 200, 100, false, "replay is paused", resume},
	} {
		f := commandtest.Situation(t, "healthy")
		f.Others = maps.Clone(f.Others)
		primary := f.Others["n1"]
		f.Local.Report.Version, f.Local.Report.Sizes = c.version, map[string]int{"max_connections": c.here}
		primary.Report.Sizes = map[string]int{"max_connections": c.there}
		if c.silent {
			primary.Err = commandtest.ErrConnRefused
		}
		f.Others["n1"] = primary
		f.Local.Report.ReplayPaused = true
		problems := Of(f).Problems
		last := problems[len(problems)-1]
		found, todo := last.Text, last.ToDo
		require.Equal(t, c.found+": it receives WAL and does not apply it", found, name)
		require.Contains(t, todo, c.todo, name)
	}
}
