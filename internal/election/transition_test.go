package election

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
)

func TestOnlyAPrimaryIsRecovered(t *testing.T) {
	r, err := ParseRecord("serial=2 timeline=2 node=a from=1@0/200 sync=a:1:b,c")
	require.NoError(t, err)
	unrecorded := wal.History{Timeline: 3, Ancestors: append(r.History.Ancestors[:1:1], r.History.Ancestors[0])}
	unrecorded.Ancestors[1].Timeline, unrecorded.Ancestors[1].End = 2, 0x300
	for name, c := range map[string]struct {
		record    *Record
		candidate Vote
		kind      Kind
		old       string
	}{
		"the record's primary":            {&r, Vote{Node: "a", History: r.History}, Recovery, "a"},
		"its standby":                     {&r, Vote{Node: "b", History: r.History}, Failover, "a"},
		"a primary that the record lacks": {&r, Vote{Node: "b", History: unrecorded}, Recovery, "b"},
		"no record":                       {nil, Vote{Node: "b", History: r.History}, Recovery, "b"},
	} {
		got := Transition{Kind: Recovery, OldPrimary: c.candidate.Node}.ByRecord(c.record, c.candidate)
		assert.Equal(t, Transition{Kind: c.kind, OldPrimary: c.old}, got, name)
	}
}
