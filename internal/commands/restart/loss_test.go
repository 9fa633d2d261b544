package restart

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/unlogged"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
)

// withSlot gives the primary a failover slot, of which these standbys have a copy.
func withSlot(f *Facts, copies ...string) {
	commandtest.ChangeReport(&f.Survey, "n1", func(r *query.Report) {
		r.Version, r.Slots = "17.6", []query.Slot{{Name: "cdc", Logical: true, Failover: true}}
	})
	for _, node := range copies {
		commandtest.ChangeReport(&f.Survey, node, func(r *query.Report) {
			r.Slots = []query.Slot{{Name: "cdc", Logical: true, Synced: true}}
		})
	}
}

func TestThePrimaryRestartsInPlaceIfASwitchoverLosesData(t *testing.T) {
	for loss, change := range map[string]func(*Facts){
		"":                     func(f *Facts) { withSlot(f, "n2", "n3") },
		"the logical slot cdc": func(f *Facts) { withSlot(f) },
		`the contents of the unlogged "app.public.import"`: func(f *Facts) {
			f.Unlogged = maybe.Answered(commandtest.UnloggedTables("import"))
		},
		"the rows of any unlogged tables, which could not be listed": func(f *Facts) {
			f.Unlogged = maybe.Failed[unlogged.List](commandtest.ErrSlow)
		},
	} {
		f := restartable(t)
		change(&f)
		plan := planRestart(f, restartOptions{})
		require.False(t, plan.Refused, plan.Checks)
		last := plan.Instances[len(plan.Instances)-1]
		require.True(t, last.Primary)
		assert.Equal(t, loss != "", last.InPlace, loss)
		assert.Equal(t, loss != "", plan.Target == "", loss)
		assert.Contains(t, inOneLine(View{restartPlan: plan}.PlanText(console.Style{})), loss)
		assert.Equal(t, loss, switchover.NewPlan(f.Survey, "").Loss)
	}
}

func TestOnlyAnAgentThatCannotRestartInPlaceIsWarnedOf(t *testing.T) {
	for version, warns := range map[string]bool{"": true, "1.0.0": false} {
		f := restartable(t)
		withSlot(&f)
		commandtest.AnswerOf(t, f.Versions)["n1"] = version
		text := inOneLine(View{restartPlan: planRestart(f, restartOptions{})}.PlanText(console.Style{}))
		assert.Equal(t, warns, strings.Contains(text, "install pgsqlms on n1"), version)
	}
}

func TestASwitchoverNamesLostSlots(t *testing.T) {
	f := restartable(t)
	before := switchover.NewPlan(f.Survey, "n3")
	withSlot(&f, "n2")
	assert.Empty(t, switchover.NewPlan(f.Survey, "n2").Loss)
	move := switchover.NewPlan(f.Survey, "n3")
	require.False(t, move.Refused)
	assert.Equal(t, diagnosis.LostSlots{{Slot: "cdc", Target: "n3", Reason: "no copy"}}, move.LostSlots)
	assert.Contains(t, inOneLine(switchover.View{Plan: move}.PlanText(console.Style{})),
		"logical slot cdc is lost when n3")
	assert.Contains(t, move.ChangedFrom(before), "more logical slots would be lost: cdc")
	assert.Empty(t, move.ChangedFrom(move))

	delete(f.Others, "n1")
	assert.Contains(t, switchover.NewPlan(f.Survey, "n2").Loss, "has not answered")
}
