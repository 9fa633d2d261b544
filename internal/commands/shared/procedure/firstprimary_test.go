package procedure

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/crm"
)

func TestAPromotionDuringTheWaitIsAFailoverAndAReloadIsNone(t *testing.T) {
	after := commandtest.HealthyCluster(t)
	primary := after.PromotedNode()
	require.NotEmpty(t, primary)
	for pending, same := range map[string]bool{"Monitoring": true, crm.Promoting: false} {
		before := commandtest.HealthyCluster(t)
		commandtest.Change(before.State, primary, func(i *crm.Instance, _ *crm.Node) {
			i.Role, i.Pending = crm.RoleUnpromoted, pending
		})
		var first FirstPrimary
		first.Note(before)
		first.Note(after)
		var checks diagnosis.Findings
		require.Equal(t, same, first.Require(&checks, primary, "look again"), pending)
		require.Equal(t, !same, checks.HasError(), pending)
	}
}
