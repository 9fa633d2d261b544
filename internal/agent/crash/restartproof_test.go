package crash_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/crash"
	"pgsqlms/internal/crm"
)

func TestEveryStandbyThatRunsIsAsked(t *testing.T) {
	s := agenttest.PromotedOn("b")
	s.Instances[0].Failed = true
	s.Instances = append(s.Instances,
		crm.Instance{Resource: "pgsqld", Node: "d", Role: crm.RoleStopped, Pending: crm.Starting},
		crm.Instance{Resource: "pgsqld", Node: "e", Role: crm.RoleStopped},
		crm.Instance{Resource: "address", Node: "f", Role: crm.RoleStarted})
	assert.Equal(t, []string{"a", "c", "d"}, crash.RunningStandbys(s, "pgsqld", "b"))
}
