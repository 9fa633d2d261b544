package query

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each node has a slot of its own, whatever it is called.
func TestMemberSlots(t *testing.T) {
	require.Equal(t, "pgsqlms_n1", MemberSlot("n1"))
	long := strings.Repeat("x", 60)
	seen := map[string]string{}
	for _, node := range []string{
		"n1", "N1", "pg-1", "pg_1", "pg.1", "db1.example.com", "ü", long + "-a", long + "-b", long + "a",
	} {
		name := MemberSlot(node)
		require.True(t, IsMemberSlot(name), name)
		require.Empty(t, seen[name], "%s is the slot of %s, too", name, node)
		seen[name] = node
	}
	require.False(t, IsMemberSlot("n1"))
	require.False(t, IsMemberSlot("pgsqlms_N1"))
}

func TestSlotsBounded(t *testing.T) {
	for limit, want := range map[string]bool{"": false, "-1": false, "0": false, "10GB": true, "64MB": true} {
		require.Equal(t, want, SlotsBounded(limit), limit)
	}
}
