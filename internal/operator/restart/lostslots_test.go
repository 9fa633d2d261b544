package restart

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/console"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/operator/operatortest"
	"pgsqlms/internal/operator/switchover"
	"pgsqlms/internal/pg/query"
)

func TestPlansNameLostSlots(t *testing.T) {
	f := restartable(t)
	before, restartBefore := switchover.NewPlan(f.Survey, "n3"), planRestart(f, restartOptions{})
	copied := restartBefore.Target
	other := map[string]string{"n2": "n3", "n3": "n2"}[copied]
	operatortest.ChangeReport(&f.Survey, "n1", func(r *query.Report) {
		r.Version, r.Slots = "17.2", []query.Slot{{Name: "cdc", Logical: true, Failover: true}}
	})
	operatortest.ChangeReport(&f.Survey, copied, func(r *query.Report) {
		r.Slots = []query.Slot{{Name: "cdc", Logical: true, Synced: true}}
	})
	lost, warning := diagnosis.LostSlots{{Slot: "cdc", Target: other, Reason: "no copy"}},
		"logical slot cdc is lost when "+other

	assert.Empty(t, switchover.NewPlan(f.Survey, copied).LostSlots)
	move := switchover.NewPlan(f.Survey, other)
	require.False(t, move.Refused)
	assert.Equal(t, lost, move.LostSlots)
	assert.Contains(t, strings.Join(strings.Fields(switchover.View{Plan: move}.PlanText(console.Style{})), " "),
		warning)
	assert.Contains(t, move.ChangedFrom(before), "more logical slots would be lost: cdc")
	assert.Empty(t, move.ChangedFrom(move))

	restart := planRestart(f, restartOptions{}) // either standby may be its target in the end
	assert.Equal(t, lost, restart.LostSlots)
	assert.True(t, slices.Contains(restart.Checks, lost[0].Finding()))
	assert.Contains(t, restart.changedFrom(restartBefore), "more logical slots would be lost: cdc")
	assert.Empty(t, planRestart(f, restartOptions{nodes: []string{other}}).LostSlots, "the primary stays")
}
