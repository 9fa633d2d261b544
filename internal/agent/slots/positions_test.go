package slots

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

func TestPositions(t *testing.T) {
	p := positions{timeline: 3, from: map[string]wal.LSN{"pgsqlms_n2": 0x5000060, "pgsqlms_n1": 0x5000028}}
	require.Equal(t, "3 pgsqlms_n1=0/5000028 pgsqlms_n2=0/5000060", p.String())
	read, err := parsePositions(p.String(), query.IsMemberSlot)
	require.NoError(t, err)
	require.Equal(t, p, read)
	for _, text := range []string{"", "x", "3 mine=0/1", "3 pgsqlms_n1", "3 pgsqlms_n1=x"} {
		_, err := parsePositions(text, query.IsMemberSlot)
		require.Error(t, err, text)
	}
}

// A slot advances only with a member's standby that streams this timeline. Of two with the same name, the lower
// position counts.
func TestNeededFrom(t *testing.T) {
	at := func(node, state string, sent, flush wal.LSN) query.Standby {
		return query.Standby{ApplicationName: node, State: state, Sent: &sent, Write: &flush, Flush: &flush}
	}
	require.Equal(t, map[string]wal.LSN{"pgsqlms_b": 150, "pgsqlms_c": 160}, neededFrom([]query.Standby{
		at("b", "streaming", 200, 180), at("b", "streaming", 200, 150), at("c", "catchup", 170, 160),
		at("d", "streaming", 90, 300),
		at("e", "backup", 200, 200), at("outsider", "streaming", 200, 200), {ApplicationName: "f", State: "streaming"},
	}, []string{"a", "b", "c", "d", "e", "f"}, 100))
}
