package restart

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/status"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/pg/query"
)

// A switchover and a restart name each failed probe, and are refused if it guards them.
func TestEveryProbeOfAGuard(t *testing.T) {
	refuses := []string{"StateErr", "LiveCIBErr", "Others[n1].Err", "Start",
		"Readiness.Published", "Readiness.OwnErr"}
	for path, f := range commandtest.WithEachProbeFailed(t, func(t *testing.T) Facts {
		f := restartable(t)
		commandtest.WithWaits(&f.Survey)
		return f
	}) {
		if commandtest.NotNeeded[path] != "" {
			continue
		}
		if path == "Installed" {
			assert.True(t, f.ProgramsDiffer(), "the command waits for the agents instead")
			continue
		}
		if path == "Versions" || path == "Next" {
			assert.True(t, planRestart(f, restartOptions{pending: true}).Refused, path)
			continue
		}
		move, restart := switchover.NewPlan(f.Survey, "n3"), planRestart(f, restartOptions{})
		if !strings.HasPrefix(path, "Waits[n2]") && !strings.HasPrefix(path, "Configurations[n2]") {
			// which has no part in it
			assert.NotEmpty(t, commandtest.NotOK(move.Checks), path)
		}
		assert.Equal(t, slices.Contains(refuses, path) || path == "Readiness.Locales[n3]", move.Refused, path)
		assert.Equal(t, slices.Contains(refuses, path), restart.Refused, path)
	}
}

// A restart of one standby asks the primary whether commits wait for it.
func TestRestartOfAStandbyNeedsThePrimarysAnswer(t *testing.T) {
	for name, change := range map[string]func(*Facts){
		"refused": func(f *Facts) { f.Others["n1"] = commandtest.NoAnswer(commandtest.ErrPgHba) },
		"blind": func(f *Facts) {
			commandtest.ChangeReport(&f.Survey, "n1", func(r *query.Report) {
				r.UnprivilegedRole, r.Standbys = "replicator", nil
			})
		},
	} {
		f := restartable(t)
		require.False(t, planRestart(f, restartOptions{nodes: []string{"n2"}}).Refused)
		change(&f)
		require.True(t, planRestart(f, restartOptions{nodes: []string{"n2"}}).Refused, name)
		if name == "refused" {
			r := restarter{v: View{restartPlan: restartPlan{From: "n1"}}}
			require.ErrorContains(t, r.obstacle(f.Survey, &instanceRestart{Node: "n2"}), "does not answer",
				"it is asked again before each restart")
		}
		require.NotContains(t, status.PrometheusText(diagnosis.Of(f.Survey), status.Of(f.Survey), "v1"),
			"pgsqlms_writable", name)
	}
}
