package restart

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/maybe"
)

func TestNoRestartInPlaceIfTheFirstCommitsMightNotWait(t *testing.T) {
	const list = "ANY 1 (n2, n3)"
	for name, c := range map[string]struct {
		runs, installed, list string
		inPlace               bool
		want                  diagnosis.Level
	}{
		"an old release":           {"15.12", "", list, true, diagnosis.LevelError},
		"the first corrected one":  {"15.13", "", list, true, ""},
		"a corrected one is ready": {"15.12", "15.13", list, true, ""},
		"an old one is ready":      {"15.13", "15.12", list, true, diagnosis.LevelError},
		"a switchover":             {"15.12", "", list, false, ""},
		"asynchronous replication": {"15.12", "", "", true, ""},
		"no correction exists":     {"12.22", "", list, true, diagnosis.LevelWarning},
	} {
		f := restartable(t)
		commandtest.ChangeReport(&f.Survey, "n1", func(r *query.Report) {
			r.Version, r.SynchronousStandbyNames = c.runs, c.list
		})
		publishNextStart(&f, "n1", pg.NextStart{Version: c.installed})
		if c.inPlace {
			f.Unlogged = maybe.Answered(commandtest.UnloggedTables("import"))
		}
		assert.Equal(t, c.want, releaseFinding(f).Level, name)
	}
}

func TestLoweringASettingOnAnOldRelease(t *testing.T) {
	f := restartable(t)
	commandtest.ChangeReport(&f.Survey, "n1", func(r *query.Report) {
		r.Version, r.SynchronousStandbyNames = "13.16", "ANY 1 (n2, n3)"
	})
	for _, node := range []string{"n1", "n2", "n3"} {
		pendingOn(&f, node, map[string]int{"max_connections": 50}, "max_connections")
	}
	assert.Equal(t, "13.21 or later", releaseFinding(f).Expected)
	assert.Contains(t, releaseFinding(f).ToDo, "set the lowered settings back")

	commandtest.BanRole(&f.Survey, "n2", "n3")
	assert.Zero(t, releaseFinding(f), "no failover can lose the first commits")
}

func releaseFinding(f Facts) diagnosis.Finding {
	for _, one := range planRestart(f, restartOptions{}).Checks {
		if one.Check == releaseCheck {
			return one
		}
	}
	return diagnosis.Finding{}
}
