package commands

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/check"
	"pgsqlms/internal/commands/explain"
	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/status"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/crm"
)

// No command ignores what another one reports as a problem, because all use the same findings.
func TestCommandsAgree(t *testing.T) {
	all := commandtest.Situations(t)
	for name, change := range map[string]func(*survey.Survey){
		"maintenance of one": func(f *survey.Survey) {
			commandtest.Change(f.State, "n3", func(_ *crm.Instance, n *crm.Node) { n.Maintenance = true })
		},
		"blocked": func(f *survey.Survey) {
			commandtest.Change(f.State, "n3", func(i *crm.Instance, _ *crm.Node) { i.Blocked = true })
		},
		"unmanaged": func(f *survey.Survey) {
			commandtest.Change(f.State, "n1", func(i *crm.Instance, _ *crm.Node) { i.Managed = false })
		},
		"no quorum":  func(f *survey.Survey) { f.State.Quorum = false },
		"no fencing": func(f *survey.Survey) { f.CIB.Properties["stonith-enabled"] = "false" },
		"banned role": func(f *survey.Survey) {
			f.CIB.Locations = []crm.Location{{ID: "x", Resource: "pgsqld-clone", Node: "n3", Role: crm.RolePromoted,
				Score: -crm.Infinity}}
		},
	} {
		f := commandtest.Situation(t, "healthy")
		change(&f)
		all[name] = f
	}
	stopped := map[bool]int{}
	for name, f := range all {
		d := diagnosis.Of(f)
		wrong := d.Select(func(one diagnosis.Case) bool {
			return one.Level == diagnosis.LevelError && one.Shown&diagnosis.InStatus != 0
		})
		require.Equal(t, len(wrong) == 0 && len(status.Of(f).Unknown) == 0, status.Of(f).Well, name)
		checked := check.ViewOf(check.Facts{Survey: f}).Findings
		require.Equal(t, status.Of(f).Well, slices.ContainsFunc(checked, func(one diagnosis.Finding) bool {
			return one.Check == "status" && one.Level == diagnosis.LevelOK
		}), name)
		for _, target := range []string{"n2", "n3"} {
			plan := switchover.NewPlan(f, target)
			in := d.Select(func(one diagnosis.Case) bool { return one.StopsSwitchover(plan.From, target) })
			stopped[len(in) > 0]++
			if len(in) > 0 && plan.From != target {
				require.True(t, plan.Refused, "%s: %s is no target, as %v", name, target, in)
			}
			said := explain.ViewOf(explain.Facts{Survey: f}, target, 0)
			if against := d.PromotionBlockers(target); f.StateErr == nil && said.Primary != target {
				require.Equal(t, len(against) == 0 && said.Primary != "", said.Nodes[0].Could, "%s: %s: %v", name,
					target, against)
				require.Equal(t, len(against) > 0, len(said.Nodes[0].Because) > 0, "%s: %s", name, target)
			}
		}
		if in := d.Select(func(one diagnosis.Case) bool { return one.StopsRejoin(f.Node) }); len(in) > 0 {
			require.True(t, assess.Of(assess.Facts{Survey: f}, assess.Options{}).Refused, "%s: %v", name, in)
		}
	}
	require.NotZero(t, stopped[true])
	require.NotZero(t, stopped[false])
}
