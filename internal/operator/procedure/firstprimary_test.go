package procedure

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/operator/operatortest"
)

func TestAPromotionDuringTheWaitIsAFailoverAndAReloadIsNone(t *testing.T) {
	after := operatortest.HealthyCluster(t)
	primary := after.PromotedNode()
	require.NotEmpty(t, primary)
	for pending, same := range map[string]bool{"Monitoring": true, crm.Promoting: false} {
		before := operatortest.HealthyCluster(t)
		operatortest.Change(before.State, primary, func(i *crm.Instance, _ *crm.Node) {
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
