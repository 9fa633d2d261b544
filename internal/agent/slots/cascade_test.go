package slots_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

func TestAnOldPositionBringsNoLostSlotBack(t *testing.T) {
	a, _ := agenttest.New(map[string]string{
		"a cascade-pgsqld": "1 pgsqlms_a=0/100", "c cascade-pgsqld": "1 pgsqlms_c=0/300",
	})
	a.Remember(func(m *assembly.ActionState) { m.Nodes = []string{"a", "b", "c"} })
	lost := map[string]query.MemberSlotState{"pgsqlms_a": {Lost: true}, "pgsqlms_c": {Lost: true}}
	found, err := a.Slots.Cascading(t.Context(), query.MemberSlots{ByName: lost, Redo: 0x200})
	require.NoError(t, err)
	assert.Equal(t, map[string]wal.LSN{"pgsqlms_c": 0x300}, found)
}
