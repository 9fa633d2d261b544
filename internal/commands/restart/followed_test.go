package restart

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
)

func TestNoSwitchoverUndoesAPendingSetting(t *testing.T) {
	for standbys, isRefused := range map[settings.Setting]bool{
		{Value: "off", Default: true}: true, {Value: "on", Pending: true}: false,
	} {
		f := restartable(t)
		f.Configurations = map[string]maybe.Result[settings.Snapshot]{}
		for node, s := range map[string]settings.Setting{
			"n1": {Value: "on", Pending: true}, "n2": standbys, "n3": standbys,
		} {
			f.Configurations[node] = maybe.Answered(settings.Snapshot{
				Settings: map[string]settings.Setting{"archive_mode": s}, Rules: maybe.Answered([]settings.Rule{}),
			})
		}
		plan := planRestart(f, restartOptions{})
		assert.Equal(t, isRefused, f.awaitsFollowers())
		assert.Equal(t, isRefused, plan.Refused, View{restartPlan: plan}.PlanText(console.Style{}))
	}
}
