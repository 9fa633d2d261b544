package election

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
)

func TestForecast(t *testing.T) {
	r, err := ParseRecord("serial=1 timeline=2 node=a from=1@0/100 sync=a:1:b,c")
	require.NoError(t, err)
	assert.Equal(t, WouldProve, r.Forecast(true, names("b", "c"), nil))
	assert.Equal(t, WouldFetch, r.Forecast(true, names("b"), names("c")))
	assert.Equal(t, WouldWait, r.Forecast(true, names("b"), nil))
	assert.Equal(t, WouldGuess, r.Forecast(false, names("b", "c"), nil))
	assert.Equal(t, WouldGuess, (*Record)(nil).Forecast(true, names("b", "c"), nil))
}

func TestALoweredCommitSettingElectsWithoutAProof(t *testing.T) {
	const text = "serial=1 timeline=1 node=a sync=a:1:b,c"
	for label, proved := range map[string]bool{"": true, " lowered=off": false} {
		r := recordOf(t, text+label)
		require.Equal(t, text+label, r.String())
		vote := func(node string) Vote {
			return Vote{Node: node, Serial: 1, History: r.History, Position: wal.Position{Timeline: 1, LSN: 100}}
		}
		o := Decide(Question{Candidate: vote("b"), Others: []Vote{vote("c")}, Record: r, Guard: true})
		assert.Equal(t, "b", o.Winner)
		assert.Equal(t, proved, o.Settled)
		assert.Equal(t, proved, strings.Contains(o.String(), "every acknowledged commit is there"), o.String())
		assert.Equal(t, proved, r.Forecast(true, names("b", "c"), nil) == WouldProve)
		assert.Equal(t, WouldWait, r.Forecast(true, names("b"), nil))
		assert.Equal(t, r.Lowered, r.Promoted("b", r.History.After(2, 100), r.Sync[0]).Lowered)
	}
}
